import { setTimeout } from 'node:timers/promises'
import { create } from '@bufbuild/protobuf'
import { ReadStreamResponseSchema } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { expect, test } from 'vitest'
import { StatusBoard } from '../../cluster/client-status.ts'
import { text } from '../../index.ts'
import { wireError } from '../../testing/wire-errors.ts'
import { BEGINNING } from './stream-options.ts'
import { StreamRead, type StreamSource } from './stream-read.ts'

function startRead(readStream: () => AsyncGenerator<object>, now: () => number, last = 0) {
  const source = {
    reader: {
      connections: { read: () => ({ connection: { streams: { readStream } }, release: () => {} }) },
      status: new StatusBoard(),
      closed: new AbortController().signal,
      now,
      connectTimeoutMs: 10_000,
    },
    calls: { route: () => ({ url: 'http://a' }), attemptTimeoutMs: 1e6, answered: () => {}, failed: () => {} },
    name: { topic: 'chats', stream: 'chat/1' },
    codec: text,
    handle: {},
  } as unknown as StreamSource<string>
  const from = { offset: BEGINNING, subOffset: 0 }
  return new StreamRead(source, { from, live: false, last, waitMs: 0, signal: undefined })
}

test('a range that stays damaged ends the read of a stream', async () => {
  let attempts = 0
  async function* readStream() {
    yield { offset: '', idleMs: 0, chunks: [] }
    if (++attempts > 10) throw wireError(new MillraceError('UNKNOWN_TOPIC', 'the read does not end'))
    throw wireError(new MillraceError('RANGE_DAMAGED', 'damaged', { details: { firstOffset: 3, nextOffset: 4 } }))
  }
  await expect(startRead(readStream, () => attempts * 5_000).next()).rejects.toMatchObject({ code: 'RANGE_DAMAGED' })
  expect(attempts).toBe(3)
})

test('a search for the last items may outlast connectTimeoutMs', async () => {
  let nowMs = 0
  async function* readStream() {
    for (; nowMs < 30_000; nowMs += 5_000) {
      yield create(ReadStreamResponseSchema, { isSearching: true })
      await setTimeout(2)
    }
    const chunks = [{ data: Buffer.from('z'), offset: 'b' }]
    yield create(ReadStreamResponseSchema, {
      contentType: 'text/plain',
      start: 'a',
      offset: 'b',
      chunks,
      isUpToDate: true,
    })
  }
  expect((await startRead(readStream, () => nowMs, 1).next()).value).toMatchObject({ value: 'z' })
})
