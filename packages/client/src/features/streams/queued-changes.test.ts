import { expect, test } from 'vitest'
import { type StreamChange, sharedCount } from './queued-changes.ts'
import type { Framing } from './stream-values.ts'

function append(framing: Framing, { closes = false, isEmpty = false, contentType = 'a/b', bytes = 1 } = {}) {
  const handle = { framing, contentType, streamId: undefined }
  const change: StreamChange = { type: 'append', handle, data: isEmpty ? undefined : Uint8Array.of(1), closes }
  return { change, bytes }
}

const message = append('messages')
const deletion = { change: { type: 'delete', send: async () => ({}) }, bytes: 0 } as const

test.each([
  ['messages', [message, message, message], 3],
  ['pieces', [append('pieces'), append('pieces')], 2],
  ['values of other codecs', [append('whole'), append('whole')], 1],
  ['such a value and the closing', [append('whole'), append('whole', { closes: true, isEmpty: true })], 2],
  ['appends around a closing', [message, append('messages', { closes: true }), message], 2],
  ['appends around a deletion', [message, deletion, message], 1],
  ['a deletion and an append', [deletion, message], 1],
  ['two content types', [append('pieces'), append('pieces', { contentType: 'c/d' })], 1],
  ['two framings', [append('pieces'), append('whole')], 1],
  ['large values', Array(3).fill(append('messages', { bytes: 200_000 })), 2],
  ['a value above the size of a call', [append('messages', { bytes: 1_000_000 }), message], 1],
])('what shares a call: %s', (_, queue, count) => {
  expect(sharedCount(queue)).toBe(count)
})
