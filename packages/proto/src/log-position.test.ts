import { expect, test } from 'vitest'
import { decodeLogPosition, encodeLogPosition } from './log-position.ts'

test('a log position is decoded exactly, or refused', () => {
  const position = { index: 2 ** 53 - 1, term: 2, chain: 3, timestamp: 4, nextOffset: 5 }
  const fields = encodeLogPosition(position)
  expect(decodeLogPosition(fields)).toEqual(position)
  expect(() => decodeLogPosition({ ...fields, nextOffset: 2n ** 53n })).toThrow(RangeError)
})
