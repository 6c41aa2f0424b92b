/**
 * Reads a record set's metadata for the partition: deduplication ids, and the scheduled records that it releases. This
 * runs for every set, so it decodes nothing else and stops at the value block.
 */
import { LIMITS } from '../base/limits.ts'
import { corruptBatch, readText, readVarints, WireReader, WireType } from './wire.ts'

export interface RecordSetNotes {
  /** Each record's deduplication id, if it has one. Absent if no record does. */
  readonly ids?: readonly (Uint8Array | undefined)[]
  readonly idWindowMs: number
  /** The sequence numbers of the scheduled records that the record set releases. */
  readonly released: readonly number[]
}

const COUNT = 1
const IDS = 11
const ID_WINDOW = 12
const RELEASED = 13
const BLOCK = 15

/**
 * @param bytes an encoded `RecordSet`
 * @returns undefined if it has no record ids and releases no scheduled records, which is the usual case
 * @throws CORRUPT_BATCH
 */
export function recordSetNotes(bytes: Uint8Array): RecordSetNotes | undefined {
  const reader = new WireReader(bytes)
  let count = 0
  let idWindowMs = 0
  let ids: Uint8Array | undefined
  let released: Uint8Array | undefined
  while (reader.at < reader.end) {
    const tag = reader.uint32('tag')
    const field = tag >>> 3
    if (field === BLOCK) break
    if (field === COUNT) count = reader.varint('count')
    else if (field === IDS) ids = reader.lengthDelimited('append_ids')
    else if (field === ID_WINDOW) idWindowMs = reader.uint32('id_window_ms')
    else if (field === RELEASED) released = reader.lengthDelimited('released')
    else reader.skip(tag & 7)
  }
  if (ids === undefined && released === undefined) return undefined
  if (count > LIMITS.recordsPerSetMax) throw corruptBatch('count', `${count} is above ${LIMITS.recordsPerSetMax}`)
  return {
    ...(ids !== undefined && { ids: readIds(ids, count) }),
    idWindowMs,
    released: released === undefined ? [] : readVarints(released, count, 'released'),
  }
}

/**
 * Locates the ids of a record set without decoding them, because a reader may want only one of thousands.
 *
 * @returns a function that gives the id of record `i` in UTF-8, or undefined if the record has none
 * @throws CORRUPT_BATCH
 */
export function recordSetIds(bytes: Uint8Array): (i: number) => Uint8Array | undefined {
  let ids = bytes.subarray(0, 0)
  for (const reader = new WireReader(bytes); reader.at < reader.end; ) {
    const tag = reader.uint32('tag')
    if (tag >>> 3 === BLOCK) break
    if (tag >>> 3 === IDS) ids = reader.lengthDelimited('append_ids')
    else reader.skip(tag & 7)
  }
  const starts: number[] = []
  for (const reader = new WireReader(ids); reader.at < reader.end; reader.skip(WireType.bytes)) starts.push(reader.at)
  return i => {
    if (i >= starts.length) return undefined
    const id = new WireReader(ids, starts[i]).lengthDelimited('append_ids')
    return id.length === 0 ? undefined : id
  }
}

function readIds(bytes: Uint8Array, count: number): readonly (Uint8Array | undefined)[] {
  const reader = new WireReader(bytes)
  const ids = Array.from({ length: count }, () => {
    const id = reader.lengthDelimited('append_ids')
    if (id.length > LIMITS.recordIdBytesMax) throw corruptBatch('append_ids', `${id.length} bytes`)
    return id.length === 0 ? undefined : id
  })
  if (reader.at !== reader.end) throw corruptBatch('append_ids', `has more than ${count} items`)
  for (const id of ids) if (id !== undefined) readText(id, 'append_ids')
  return ids
}
