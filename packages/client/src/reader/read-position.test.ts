import { expect, test } from 'vitest'
import { readStart } from './read-position.ts'

test.each(['0:N', '0:tN', '0:1,topic:N'])('the numbers in position %s must be safe integers', form => {
  expect(readStart(form.replace('N', String(2 ** 53 - 1))).named.size).toBe(1)
  expect(() => readStart(form.replace('N', String(2 ** 53)))).toThrow(
    expect.objectContaining({ code: 'INVALID_ARGUMENT' }),
  )
})
