import { expect, test } from 'vitest'
import { mergedAnswers } from './merged-answers.ts'

const ended = (member: number, offsets: number[], fence = 7, as: 'settled' | 'taken' = 'settled') =>
  ({ member, message: { type: 'ended', fence, offsets, as } }) as const

test('consecutive answers for one member and hand-out become one', () => {
  expect(mergedAnswers([ended(1, [0]), ended(2, [1]), ended(1, [2])])).toEqual([ended(1, [0, 2]), ended(2, [1])])
})

test.for([
  ['another hand-out', [ended(1, [0]), ended(1, [1], 8)]],
  ['a lower offset', [ended(1, [1]), ended(1, [0])]],
  ['another message in between', [ended(1, [0]), ended(1, [5], 7, 'taken'), ended(1, [1])]],
] as const)('answers stay apart with %s', ([, messages]) => {
  expect(mergedAnswers(messages)).toEqual(messages)
})
