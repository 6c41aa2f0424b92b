/**
 * Sets the modes of a test file before it is loaded. In a file with the tag `secure`, clusters of the testkit use TLS
 * and tokens. `SECURE=1` and `SECURE=0` choose one mode for all files, and `SECURE=other` inverts the mode of each.
 * Processes keep V8's top-tier compiler in a file with the tag `turbofan`, and with `TEST_ALL=1`.
 */
import { readFileSync } from 'node:fs'
import { expect } from 'vitest'
import { isExhaustive } from '../../../packages/log-store/src/testing/sample.ts'

const lines = readFileSync(expect.getState().testPath!, 'utf8').split(/\r?\n/)
const hasTag = (tag: string): boolean => lines.includes(`// @module-tag ${tag}`)

const { SECURE } = process.env
if (SECURE === undefined || SECURE === 'other')
  process.env.SECURE = hasTag('secure') === (SECURE === undefined) ? '1' : '0'

if (!hasTag('turbofan') && !isExhaustive()) await import('./without-turbofan.mjs')
