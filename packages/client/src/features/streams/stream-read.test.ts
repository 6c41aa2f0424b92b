import { MillraceError } from '@millrace/record'
import { expect, test } from 'vitest'
import { StatusBoard } from '../../cluster/client-status.ts'
import { text } from '../../index.ts'
import { wireError } from '../../testing/wire-errors.ts'
import { BEGINNING } from './stream-options.ts'
import { StreamRead, type StreamSource } from './stream-read.ts'

test('a range that stays damaged ends the read of a stream', async () => {
  let attempts = 0
  const streams = {
    async *readStream() {
      yield { offset: '', idleMs: 0, chunks: [] }
      if (++attempts > 10) throw wireError(new MillraceError('UNKNOWN_TOPIC', 'the read does not end'))
      throw wireError(new MillraceError('RANGE_DAMAGED', 'damaged', { details: { firstOffset: 3, nextOffset: 4 } }))
    },
  }
  const source = {
    reader: {
      connections: { read: () => ({ connection: { streams }, release: () => {} }) },
      status: new StatusBoard(),
      closed: new AbortController().signal,
      now: () => attempts * 5_000,
      connectTimeoutMs: 10_000,
    },
    calls: { route: () => ({ url: 'http://a' }), attemptTimeoutMs: 1e6, answered: () => {}, failed: () => {} },
    name: { topic: 'chats', stream: 'chat/1' },
    codec: text,
    handle: {},
  } as unknown as StreamSource<string>
  const read = new StreamRead(source, {
    from: { offset: BEGINNING, subOffset: 0 },
    live: false,
    last: 0,
    waitMs: 0,
    signal: undefined,
  })
  await expect(read.next()).rejects.toMatchObject({ code: 'RANGE_DAMAGED' })
  expect(attempts).toBe(3)
})
