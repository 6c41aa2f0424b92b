import { expect, test } from 'vitest'
import type { NodeRequest } from '../../../base/support/node-http.ts'
import { newStreamOf } from './stream-request.ts'

const expiryOf = (time: string) =>
  newStreamOf({ headers: { 'stream-expires-at': time } } as unknown as NodeRequest, 'chats').expireTimeMs

test('a time with an offset may lie on another day in UTC', () => {
  expect(expiryOf('2032-02-29T23:30:00-02:00')).toBe(Date.UTC(2032, 2, 1, 1, 30))
})

test.each(['2030-02-29', '2030-04-31', '2030-01-32', '2030-13-01', '2030-01-00'])('%s is no day', day => {
  for (const time of ['T12:00:00Z', ' 12:00:00z']) expect(() => expiryOf(day + time)).toThrow('Stream-Expires-At')
})
