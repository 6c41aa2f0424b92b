// @module-tag slow
import { readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { testSeed } from '../../packages/log-store/src/testing/sample.ts'
import { FAILED_FOLDER, fuzz, TARGETS } from './fuzz.ts'

test('the parsers withstand the inputs that once failed, and a fixed number of mutated ones', async () => {
  const targets = Object.keys(TARGETS)
  for (const file of readdirSync(FAILED_FOLDER)) expect(targets).toContain(file.split('.')[0])
  const fault = await fuzz({ targets, seed: testSeed() }, 'ignore')
  if (fault !== undefined) expect.fail(fault)
})
