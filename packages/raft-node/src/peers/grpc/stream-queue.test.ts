import { collectGarbage } from '@millrace/record/testing'
import { expect, test } from 'vitest'
import { entryOfFrame } from '../../group/entry-frame.ts'
import { joinedFrames } from '../../testing/joined-frames.ts'
import type { GroupMessage } from '../transport.ts'
import { StreamQueue } from './stream-queue.ts'

const MIB = 1024 * 1024

function append(index: number, bytes: number): GroupMessage {
  const entries = joinedFrames(1, index, 1, bytes).map(entryOfFrame)
  const envelope = { type: 'append', from: 1, to: 2, term: 3, prevIndex: index - 1, prevTerm: 3, commit: 0 } as const
  return { group: 1, message: { ...envelope, entries } }
}

/** A stream whose messages are flushed by the test. */
class Stream {
  readonly batches: (readonly GroupMessage[])[] = []
  readonly queue: StreamQueue<GroupMessage>
  readonly #flushes: (() => void)[] = []

  constructor(queueBytesMax: number) {
    this.queue = new StreamQueue<GroupMessage>({
      queueBytesMax,
      encode: messages => {
        this.batches.push(messages)
        let bytes = 0
        for (const { message } of messages) if (message.type === 'append') bytes += message.entries[0]!.size
        return Buffer.alloc(bytes)
      },
      write: (_bytes, flushed) => this.#flushes.push(flushed),
    })
  }

  flushOne(): void {
    this.#flushes.shift()?.()
  }
}

test('a stream that flushes nothing gets 4 MiB and one message; the rest waits in order', () => {
  const stream = new Stream(64 * MIB)
  for (let i = 0; i < 20; i++) expect(stream.queue.push([append(10 + i, 900_000)])).toBe(true)
  expect(stream.batches).toHaveLength(5)
  for (let i = 0; i < 200; i++) stream.queue.push([append(100 + i, 1_000)])
  for (let i = 0; i < 25; i++) stream.flushOne()
  const indexes = stream.batches.flat().map(({ message }) => (message.type === 'append' ? message.prevIndex + 1 : 0))
  expect(indexes).toEqual([...indexes].sort((a, b) => a - b))
  expect(indexes).toHaveLength(220)
  expect(stream.batches.length).toBeLessThanOrEqual(21)
  for (let i = 0; i < 25; i++) stream.flushOne()
  expect(stream.queue.queuedBytes).toBe(0)
})

test('messages that do not fit are refused as a whole; an oversized one is accepted by an empty queue', () => {
  const stream = new Stream(1_000_000)
  expect(stream.queue.push([append(10, 2_000_000)])).toBe(true)
  expect(stream.queue.push([append(11, 10), append(12, 10)])).toBe(false)
  stream.flushOne()
  expect(stream.queue.push([append(11, 400_000)])).toBe(true)
  expect(stream.queue.push([append(12, 300_000), append(13, 400_000)])).toBe(false)
  expect(stream.queue.push([append(12, 300_000)])).toBe(true)
  expect(stream.batches.flat()).toHaveLength(3)
})

test('a queue that is never empty keeps nothing that was sent', async () => {
  const stream = new Stream(64 * MIB)
  const pushWeakly = (index: number): WeakRef<GroupMessage> => {
    const message = append(index, MIB)
    stream.queue.push([message])
    return new WeakRef(message)
  }
  const pushed = Array.from({ length: 8 }, (_, i) => pushWeakly(10 + i))
  for (let i = 0; i < 10; i++) {
    stream.flushOne()
    pushed.push(pushWeakly(18 + i))
  }
  stream.batches.splice(0)
  await collectGarbage()
  expect(pushed.filter(message => message.deref() !== undefined)).toHaveLength(4)
})

test('a closed queue accepts nothing, and late flushes have no effect', () => {
  const stream = new Stream(64 * MIB)
  for (let i = 0; i < 9; i++) stream.queue.push([append(10 + i, MIB)])
  const given = stream.batches.length
  stream.queue.close()
  for (let i = 0; i < 9; i++) stream.flushOne()
  expect([stream.queue.push([append(30, 10)]), stream.batches.length]).toEqual([false, given])
})
