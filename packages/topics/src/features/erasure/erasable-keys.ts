/**
 * Finds the keys with a prefix in one partition, a page at a time. The key index has only hashes, so the search reads the
 * log. It never asks whether a stream is alive: the records of deleted and expired streams must be found too.
 */

import { ERASABLE_PAGE } from '@millrace/proto'
import { type Frame, FrameRecords, MillraceError, recordSetIndex } from '@millrace/record'
import { isErasure } from '../../partition/frame-marks.ts'
import { readableIndex } from '../compaction/files/readable-index.ts'
import type { ErasedPartition } from './erased-partition.ts'

/** Where the search of one source continues. The protobuf message `ErasableCursor` documents the fields. */
export interface SearchPosition {
  readonly afterKey?: Uint8Array | undefined
  readonly position?: number | undefined
  readonly end?: number | undefined
}

export interface ErasableKeys {
  readonly keys: Uint8Array[]
  /** Undefined at the end of the source. */
  readonly next: SearchPosition | undefined
}

type Search = (
  partition: ErasedPartition,
  prefix: Uint8Array,
  from: SearchPosition,
) => ErasableKeys | Promise<ErasableKeys>

/**
 * The places of keys. A topic's logs are searched last, so that a record which is released during the search is found in
 * one place or the other.
 */
export const KEY_SOURCES: readonly Search[] = [inFlows, inSchedules, inLog]

const READ_BYTES = 262_144
/** Bytes of the log that one step reads. */
const STEP_BYTES = 8 * 1_048_576

/** The keys of the last records of the waiting flows. They are views of the replica's state. */
export function flowKeys({ core: { machine } }: ErasedPartition): readonly Uint8Array[] {
  return Array.from(machine.results.tables.flows.waiting).flatMap(([, { recordSet }]) => {
    try {
      return recordSetIndex(recordSet).key(0) ?? []
    } catch (error) {
      // Nodes store record sets from callers unopened, and an invalid one has no key.
      if (error instanceof MillraceError) return []
      throw error
    }
  })
}

/** A string that stands for the key in a map. */
export function nameOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1')
}

class Page {
  readonly #keys = new Map<string, Uint8Array>()
  #bytes = 0

  get keys(): Uint8Array[] {
    return [...this.#keys.values()]
  }

  get isFull(): boolean {
    return this.#keys.size >= ERASABLE_PAGE.keys || this.#bytes >= ERASABLE_PAGE.bytes
  }

  add(key: Uint8Array): void {
    const name = nameOf(key)
    if (this.#keys.has(name)) return
    this.#keys.set(name, new Uint8Array(key))
    this.#bytes += key.length
  }
}

function inFlows(partition: ErasedPartition, prefix: Uint8Array, { afterKey }: SearchPosition): ErasableKeys {
  const page = new Page()
  const wanted = flowKeys(partition).filter(
    key => startsWith(key, prefix) && (afterKey === undefined || Buffer.compare(key, afterKey) > 0),
  )
  for (const key of wanted.sort(Buffer.compare)) {
    page.add(key)
    if (page.isFull) return { keys: page.keys, next: { afterKey: key } }
  }
  return { keys: page.keys, next: undefined }
}

async function inSchedules(
  partition: ErasedPartition,
  prefix: Uint8Array,
  from: SearchPosition,
): Promise<ErasableKeys> {
  if (partition.schedules.size === 0) return { keys: [], next: undefined }
  const page = new Page()
  const hasKey = (key: Uint8Array): boolean => startsWith(key, prefix)
  const { found, next } = await partition.schedules.findMatching({ hasKey }, from.position ?? 0)
  for (const { number, data } of found) {
    page.add(data.key!)
    if (page.isFull) return { keys: page.keys, next: { position: number } }
  }
  return { keys: page.keys, next: next === undefined ? undefined : { position: next } }
}

async function inLog(partition: ErasedPartition, prefix: Uint8Array, from: SearchPosition): Promise<ErasableKeys> {
  const page = new Page()
  const end = Math.min(from.end ?? Number.POSITIVE_INFINITY, partition.core.highWatermark)
  let { position = 0 } = from
  for (let bytes = 0; bytes < STEP_BYTES && !page.isFull; ) {
    position = Math.max(position, partition.core.logStartOffset)
    if (position >= end) break
    const { frames, nextOffset } = await readOrSkip(partition, position, READ_BYTES)
    position = addFrom(partition, frames, prefix, position, page) ?? nextOffset
    bytes += frames.reduce((sum, frame) => sum + frame.bytes.length, 0)
  }
  return { keys: page.keys, next: position < end ? { position, end } : undefined }
}

/** @returns the offset at which the search continues, if the page has become full */
function addFrom(
  { core: { machine } }: ErasedPartition,
  frames: readonly Frame[],
  prefix: Uint8Array,
  from: number,
  page: Page,
): number | undefined {
  for (const frame of frames) {
    const records = new FrameRecords(frame)
    const index = isErasure(frame.header) ? undefined : readableIndex(records)
    if (index === undefined) continue
    for (let i = records.indexFrom(from); i < records.count; i++) {
      const key = index.key(i)
      if (!startsWith(key, prefix) || records.offset(i) < machine.erasures.erasedBelow(key)) continue
      page.add(key)
      if (page.isFull) return records.offset(i) + 1
    }
  }
  return undefined
}

/** Reads the log. Skips what retention removes during the read, and a damaged range whose loss was accepted. */
export async function readOrSkip(
  partition: ErasedPartition,
  offset: number,
  bytesMax: number,
): Promise<{ readonly frames: readonly Frame[]; readonly nextOffset: number }> {
  try {
    return await partition.core.read(offset, bytesMax)
  } catch (error) {
    if (offset < partition.core.logStartOffset) return { frames: [], nextOffset: partition.core.logStartOffset }
    if (error instanceof MillraceError && error.code === 'RANGE_DAMAGED' && (await partition.losses.isGivenUp(offset)))
      return { frames: [], nextOffset: Number(error.details.nextOffset) }
    throw error
  }
}

function startsWith(key: Uint8Array | null, prefix: Uint8Array): key is Uint8Array {
  return key !== null && prefix.every((byte, at) => key[at] === byte)
}
