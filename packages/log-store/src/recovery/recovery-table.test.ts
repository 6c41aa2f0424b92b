import { expect, test } from 'vitest'
import type { VoteSlot } from '../files/vote-slot.ts'
import { testBase } from '../testing/test-log.ts'
import { judgeUncertainEnd } from './recovery-table.ts'

test('an uncertain end can be stored, however many journal records seem to be lost', () => {
  const slot = { term: 1, uncertainIndex: 0, uncertainTerm: 0 } as VoteSlot
  expect(judgeUncertainEnd(slot, testBase(), undefined, 2 ** 60)).toEqual({ index: Number.MAX_SAFE_INTEGER, term: 1 })
})
