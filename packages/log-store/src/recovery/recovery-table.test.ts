import { expect, test } from 'vitest'
import type { VoteSlot } from '../files/vote-slot.ts'
import { testBase } from '../testing/test-log.ts'
import { judgeLoss } from './recovery-table.ts'

test('an uncertain end can be stored, however many journal records seem to be lost', () => {
  const slot = { term: 1, uncertainIndex: 0, uncertainTerm: 0 } as VoteSlot
  const evidence = { lost: undefined, unattributedLoss: 2 ** 60, damagedWrite: undefined }
  expect(judgeLoss(slot, testBase(), evidence)).toMatchObject({
    uncertainIndex: Number.MAX_SAFE_INTEGER,
    uncertainTerm: 1,
  })
})

test('a known loss is not weakened to a doubt', () => {
  const slot = { term: 3, uncertainIndex: 7, uncertainTerm: 2 } as VoteSlot
  const evidence = { lost: undefined, unattributedLoss: 0, damagedWrite: { index: 9, term: 3 } }
  expect(judgeLoss(slot, testBase(), evidence)).toEqual({ uncertainIndex: 9, uncertainTerm: 3, isDoubt: false })
})
