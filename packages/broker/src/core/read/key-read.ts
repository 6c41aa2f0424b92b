/**
 * Reads the records of one key from a local partition. An idle live read costs only a waiter in the key index. Its
 * position still follows the high watermark, so that the log start does not overtake it.
 */
import { MillraceError } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import type { Hold } from '../../access/allowance.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import { KeyWatch } from './key-watch.ts'
import { cutAt, endAfter, type ReadEvent, type ReadOptions, type RecordsEvent } from './read-event.ts'
import { copyOf } from './record-copy.ts'

/** Maximum record bytes per read event, which is decoded and encoded synchronously. */
const BATCH_BYTES_MAX = 131_072

export interface KeyRead {
  readonly partition: Partition
  readonly key: Uint8Array
  readonly options: ReadOptions
  /** The high watermark when the read was opened. */
  readonly end: number
  /** @throws MillraceError if this node may no longer serve the read */
  readonly mayServe: () => void
}

/**
 * Probes the key index before the first message, while an HTTP response can still carry an error status.
 *
 * @throws MillraceError REPLICA_BEHIND while the index is being built
 */
export async function checkIndex(partition: Partition, key: Uint8Array): Promise<void> {
  if (partition.core.readRefusal === undefined) await partition.keys.read(key, partition.core.highWatermark, 1)
}

export async function* keyEvents(read: KeyRead, start: number): AsyncGenerator<ReadEvent> {
  const { partition, key, options, mayServe } = read
  let { end } = read
  const { live, idleMs, signal } = options
  if (signal.aborted) return
  using watch = live ? new KeyWatch(partition, key, idleMs, signal) : undefined
  let offset = start
  let isAtEnd = start >= end
  while (live || offset < end) {
    // Yield to the event loop, because one batch may wake thousands of readers.
    await yieldIfDue()
    if (signal.aborted) return
    mayServe()
    if (offset >= partition.core.highWatermark && partition.core.readRefusal !== undefined)
      throw partition.core.readRefusal
    watch?.begin()
    const event = yield* batch({ ...read, end }, offset, isAtEnd, watch)
    end = event?.end ?? end
    offset = event?.nextOffset ?? offset
    isAtEnd = event !== undefined && offset >= event.highWatermark
    if (watch !== undefined && isAtEnd && partition.core.readRefusal === undefined)
      offset = yield* whileQuiet(read, watch, offset)
  }
}

/**
 * Waits for a new record of the key, yielding heartbeats meanwhile.
 *
 * @param offset the reader's position, which covers everything that existed when the watch began
 * @returns the offset at which to continue
 */
async function* whileQuiet(
  { partition, options, mayServe }: KeyRead,
  watch: KeyWatch,
  offset: number,
): AsyncGenerator<ReadEvent, number> {
  for (;;) {
    await watch.next()
    const nextOffset = Math.max(offset, watch.clearBelow)
    if (options.signal.aborted) return nextOffset
    if (watch.isIdle) {
      mayServe()
      yield { type: 'idle', highWatermark: partition.core.highWatermark, nextOffset }
      watch.taken()
    }
    if (watch.hasChanged) return Math.max(nextOffset, watch.clearBelow)
  }
}

/**
 * Reads and yields one batch of a key's records.
 * @param isAtEnd whether the reader is at the tail, where records are few and cached, so no memory is reserved in
 * advance
 * @returns undefined if the memory budget was exhausted and the batch must be read again
 */
async function* batch(
  { partition, key, options, end }: KeyRead,
  offset: number,
  isAtEnd: boolean,
  watch: KeyWatch | undefined,
): AsyncGenerator<ReadEvent, Record<'nextOffset' | 'highWatermark' | 'end', number> | undefined> {
  const { live, batchBytesMax, turns, budget } = options
  if (turns !== undefined) await turns.take()
  let hold: Hold | undefined
  try {
    if (budget !== undefined && !isAtEnd) {
      const idle = (): ReadEvent => ({ type: 'idle', highWatermark: partition.core.highWatermark, nextOffset: offset })
      hold = budget.reserve() ?? (yield* budget.wait(idle))
      if (hold === undefined) return undefined
    }
    const found = await readRecords(partition, key, offset, Math.min(batchBytesMax, BATCH_BYTES_MAX))
    const event = live ? found : cutAt(found, endAfter(found, end))
    const progress = { nextOffset: event.nextOffset, highWatermark: event.highWatermark, end: endAfter(found, end) }
    // Send an event without records only while the reader is catching up, so that it learns when it has reached the
    // end.
    if (event.records.length === 0 && offset >= end) return progress
    if (budget !== undefined) {
      hold?.resize(budget.bytesOf(event))
      hold ??= budget.hold(event)
      if (hold === undefined) return undefined
    }
    yield event
    watch?.taken()
    return progress
  } finally {
    hold?.release()
    turns?.release()
  }
}

async function readRecords(
  partition: Partition,
  key: Uint8Array,
  offset: number,
  bytesMax: number,
): Promise<RecordsEvent> {
  const { records, nextOffset, highWatermark } = await partition.keys.read(key, offset, bytesMax)
  if (nextOffset <= offset && offset < highWatermark) {
    const message = `read of a key in ${partition.topic}/${partition.partition} at ${offset} made no progress`
    throw new MillraceError('INTERNAL', message)
  }
  // Copy the records, so that a stalled reader does not pin their whole batches in memory.
  const copies = records.map(({ offset, timestamp, data }) => ({ offset, timestamp, data: copyOf(data, key) }))
  return {
    type: 'records',
    records: copies,
    nextOffset,
    highWatermark,
    ...(offset < partition.core.compactedBelow && { compactedBelow: partition.core.successorsBelow }),
  }
}
