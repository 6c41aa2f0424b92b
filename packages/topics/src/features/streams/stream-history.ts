/**
 * Reads a stream from the applied records of a partition. Records that have its key but no stream state are ignored.
 */

import type { Clock } from '@millrace/raft-node'
import { MillraceError, type RecordData } from '@millrace/record'
import { READ_MS_MAX } from '../../base/work-sizes.ts'
import { retainable } from '../../memory/retained-bytes.ts'
import { jsonMessages, mediaTypeOf } from './stream-body.ts'
import { isPacked, type Stream } from './stream-change.ts'
import { foreignOffset, streamOffset } from './stream-offset.ts'
import { NO_PRODUCERS, producersOf, type StreamProducers } from './stream-producers.ts'
import { decodeStreamState, type StreamFork, type StreamNote, type StreamProducer } from './stream-state.ts'
import type { BackStep, PartStep, StoredChunk } from './stream-step.ts'

export interface LoggedRecord {
  readonly offset: number
  readonly timestamp: number
  readonly data: RecordData
  readonly streamState?: Uint8Array | undefined
}

/** The applied records of a partition. Its methods throw as reads by key do. */
export interface StreamLog {
  readonly clock: Pick<Clock, 'monotonicMs'>
  logStartOffset(): number
  /** The key's newest stream record. As the last record of an operation, it carries the full stream state. */
  newest(key: Uint8Array): Promise<LoggedRecord | undefined>
  /** Returns undefined if the record was removed. */
  at(offset: number): Promise<LoggedRecord | undefined>
  readKey(
    key: Uint8Array,
    fromOffset: number,
    bytesMax: number,
  ): Promise<{ readonly records: readonly LoggedRecord[]; readonly nextOffset: number; readonly isSlow?: true }>
  /** Lets the node do other work. */
  giveWay(): Promise<void>
}

const RECORDS_PER_TURN = 64
const CHUNKS_MAX = 1_024
const FORKS_MAX = 64

/** Loads a stream's state from its newest record. No change of the stream may be in flight. */
export async function loadStream(log: StreamLog, key: Uint8Array): Promise<Stream | undefined> {
  const record = await log.newest(key)
  const note = noteIn(record)
  if (record === undefined || note?.state === undefined) return undefined
  const { state } = note
  const origin = state.isFork ? noteIn(await log.at(state.created))?.origin : undefined
  const producers = await loadProducers(log, note, record.offset)
  return { state, origin, newest: record.offset, updateTimeMs: record.data.createTime, producers }
}

async function loadProducers(log: StreamLog, last: StreamNote, offset: number): Promise<StreamProducers> {
  const newest = last.producers?.length ? offset : last.earlierProducers
  if (newest === undefined) return NO_PRODUCERS
  const chain: (readonly StreamProducer[])[] = []
  for (let at: number | undefined = newest; at !== undefined; ) {
    const note: StreamNote | undefined = at === offset ? last : noteIn(await log.at(at))
    if (note?.producers === undefined) break
    if (chain.push(note.producers) % RECORDS_PER_TURN === 0) await log.giveWay()
    at = note.earlierProducers
  }
  return producersOf(chain, newest)
}

/**
 * Reads up to `FORKS_MAX` forks of a stream, following their linked list backwards from offset `last`. Stops at a
 * removed record.
 */
export async function readForks(log: StreamLog, last: number | undefined): Promise<readonly StreamFork[]> {
  const forks: StreamFork[] = []
  for (let at = last; at !== undefined && forks.length < FORKS_MAX; at = forks.at(-1)!.previous) {
    const fork = noteIn(await log.at(at))?.fork
    if (fork === undefined) break
    forks.push(fork)
  }
  return forks
}

/**
 * Reads a stream's data after a position: at least one chunk, unless the position is `end`. Each record links to its
 * predecessor, so gaps are always detected.
 *
 * @param end offset of an applied data record, or of the stream's creation record
 * @throws MillraceError INVALID_ARGUMENT if the stream has no such position; STREAM_GONE if the following data was
 * removed
 */
export async function readChunks(
  log: StreamLog,
  name: string,
  { from, end, bytesMax, isStrict }: Omit<PartStep, 'type'>,
): Promise<readonly StoredChunk[]> {
  if (from.offset > end) throw foreignOffset(name, from)
  const chunks: StoredChunk[] = []
  let last = from.offset
  let bytes = 0
  if (last === end) return chunks
  const mayEnd = (): boolean => chunks.length > 0
  for await (const record of recordsOf(log, Buffer.from(name), { first: last + 1, last: end, bytesMax, mayEnd })) {
    const { offset, timestamp, data } = record
    const note = data.value === null ? undefined : noteIn(record)
    if (note?.id !== from.id || data.value === null) continue
    if (note.previous !== last) {
      if (chunks.length > 0) return chunks
      throw note.previous < last ? foreignOffset(name, from) : removed(name, streamOffset(from, note.previous))
    }
    const size = data.value.length
    if (isStrict && size > bytesMax) return unlessEmpty(chunks, size)
    chunks.push({
      offset,
      timestamp,
      data: retainable(data.value),
      isPacked: isPacked(data.headers),
      continues: !note.state,
    })
    last = offset
    bytes += size
    if (last === end || bytes >= bytesMax || chunks.length >= CHUNKS_MAX) break
  }
  if (chunks.length === 0) throw removed(name, streamOffset(from, end))
  return chunks
}

/** Walks a stream backwards; see {@link BackStep}. */
export async function walkBack(log: StreamLog, step: BackStep): Promise<{ reached: number; items: number }> {
  let reached = step.end
  let items = 0
  const endMs = log.clock.monotonicMs() + READ_MS_MAX
  for (let passed = 1; items < step.items && reached > step.created; passed++) {
    const record = await log.at(reached)
    const previous = noteIn(record)?.previous ?? reached
    if (record === undefined || previous >= reached) break
    items += itemsIn(record.data)
    reached = previous
    if (log.clock.monotonicMs() > endMs) break
    if (passed % RECORDS_PER_TURN === 0) await log.giveWay()
  }
  return { reached, items }
}

function itemsIn({ value, headers, contentType }: RecordData): number {
  if (value === null) return 0
  if (isPacked(headers)) return jsonMessages(value).length
  // A read of text cannot begin inside a character.
  return mediaTypeOf(contentType).startsWith('text/') && (value[0]! & 0xc0) === 0x80 ? 0 : 1
}

function unlessEmpty(chunks: readonly StoredChunk[], size: number): readonly StoredChunk[] {
  if (chunks.length > 0) return chunks
  throw new MillraceError('RECORD_TOO_LARGE', `the next chunk has ${size} bytes`, { details: { size } })
}

interface KeyRange {
  readonly first: number
  readonly last: number
  readonly bytesMax: number
  /** Called after a slow read. Returns true if the records read so far suffice, which ends the iteration. */
  readonly mayEnd: () => boolean
}

/** The records of a key from `first` to `last`, as far as the log still has them. */
async function* recordsOf(
  log: StreamLog,
  key: Uint8Array,
  { first, last, bytesMax, mayEnd }: KeyRange,
): AsyncGenerator<LoggedRecord> {
  for (let next = Math.max(first, log.logStartOffset()); next <= last; next = Math.max(next, log.logStartOffset())) {
    const read = await log.readKey(key, next, bytesMax).catch((error: unknown) => {
      if (next >= log.logStartOffset()) throw error
    })
    if (read === undefined) continue
    yield* read.records.filter(({ offset }) => offset <= last)
    if (read.isSlow && mayEnd()) return
    next = read.nextOffset
    if (next <= last) await log.giveWay()
  }
}

/** @param resume the first offset from which the stream can be read */
export function removed(name: string, resume: string): MillraceError {
  const message = `retention has removed this part of stream ${name}, or it was erased, or damaged and given up; it can be read from offset ${resume} on. Give the topic a retention above the longest life of its streams`
  return new MillraceError('STREAM_GONE', message, { details: { stream: name, offset: resume } })
}

function noteIn(record: LoggedRecord | undefined): StreamNote | undefined {
  return record?.streamState && decodeStreamState(record.streamState, record.offset, record.data.value === null)
}
