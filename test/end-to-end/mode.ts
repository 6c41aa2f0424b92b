/**
 * Sets the security mode of a test file before it is loaded. In a file with the tag `secure`, clusters of the testkit use TLS
 * and tokens. `SECURE=1` and `SECURE=0` choose one mode for all files, and `SECURE=other` inverts the mode of each.
 */
import { readFileSync } from 'node:fs'
import { expect } from 'vitest'

const { SECURE } = process.env
if (SECURE === undefined || SECURE === 'other') {
  const isTagged = /^\/\/ @module-tag secure$/m.test(readFileSync(expect.getState().testPath!, 'utf8'))
  process.env.SECURE = isTagged === (SECURE === undefined) ? '1' : '0'
}
