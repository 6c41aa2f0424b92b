/** Reads the records of a hand-out from the log and converts them to messages. */

import { create } from '@bufbuild/protobuf'
import { encodeOffsets, encodeValues, type HandedOut, HandedOutSchema, type ReadRecord } from '@millrace/proto'
import type { Frame, FrameRecords } from '@millrace/record'
import { firstWhere, isSparse } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import {
  type ConsumerGroupInfo,
  type HandOut,
  isLastAttempt,
  type OpenedFrame,
  type OpenRecord,
  type ReadLength,
} from '@millrace/topics/consumers'
import { messageBytes } from '../../../base/support/message-bytes.ts'
import { joinFrames, recordMessage } from '../../../core/read/read-stream.ts'
import { PackedRecords } from './packed-records.ts'

/** Approximate record bytes per hand-out message. */
const PART_BYTES = 262_144

/** How a caller gets the records of a frame that it needs only in part. */
interface Form {
  /** The frame is sent whole if the hand-out includes at least this fraction of its records. */
  readonly wholeShare: number
  /** It is also sent whole with at most this many bytes per wanted record: extracting one would cost about as much. */
  readonly wholeBytes: number
  /** Whether extracted records are packed into a sparse frame. */
  readonly packs: boolean
}

const FORMS = {
  packed: { wholeShare: 0.5, wholeBytes: 256, packs: true },
  framesAndRecords: { wholeShare: 0.25, wholeBytes: 1_024, packs: false },
  records: { wholeShare: Number.POSITIVE_INFINITY, wholeBytes: 0, packs: false },
} as const satisfies Record<string, Form>

/** Below a group's window, most records are settled. A read there takes later frames only for a record this near. */
const NEAR_OFFSETS = 64
/** A hand-out that spans more offsets than this is scattered over many frames. */
const LONG_SPAN_OFFSETS = 4_096

/** Estimated memory of a decoded record, without its bytes and texts. */
const RECORD_BYTES = 224

/** The records for one message of a hand-out: frames, of which the last may be sparse, and decoded records. */
interface Found {
  readonly offsets: readonly number[]
  /** Offsets of the hand-out whose records were compacted or erased. */
  readonly compacted: readonly number[]
  readonly frames: Frame[]
  readonly records: ReadRecord[]
}

/** Offsets in a hand-out whose records no longer exist, and so cannot be sent to the member. */
export interface Withheld {
  /** Offsets whose records retention has removed. */
  readonly trimmed: readonly number[]
  /** Offsets whose records were compacted or erased. */
  readonly compacted: readonly number[]
}

/**
 * Reads a hand-out's records as a sequence of size-limited messages.
 *
 * @param end commits the settlement of handed-out records that no longer exist. The last message waits for this commit,
 * because no leader resends a hand-out that the member has fully received: if the commit were lost in a leader change,
 * the member would hold those records indefinitely without knowing
 * @param acceptsSparse whether the member can decode sparse frames
 * @throws MillraceError if the partition cannot be read, or if `end` fails
 */
export async function* handedOutParts(
  partition: Partition,
  info: ConsumerGroupInfo,
  { fence, records }: HandOut,
  end: (withheld: Withheld) => Promise<void>,
  acceptsSparse: boolean,
): AsyncGenerator<HandedOut> {
  const all = records.offsets()
  const { logStartOffset } = partition.core
  const gone = all.slice(
    0,
    firstWhere(0, all.length, i => all[i]! >= logStartOffset),
  )
  const compacted: number[] = []
  const wanted = all.slice(gone.length)
  const locks = records.locks()
  for (let at = 0; at < wanted.length || (at === 0 && gone.length > 0); ) {
    const found =
      at < wanted.length
        ? await find(partition, info.id, wanted, at, acceptsSparse ? FORMS.packed : FORMS.framesAndRecords)
        : { offsets: [], compacted: [], frames: [], records: [] }
    const from = gone.length + at
    at += found.offsets.length + found.compacted.length
    const isComplete = found.compacted.length === 0
    compacted.push(...found.compacted)
    const group = partition.groups.current(info)
    const part = create(HandedOutSchema, {
      fence: BigInt(fence),
      offsets: encodeOffsets(found.offsets),
      locks: encodeValues(
        isComplete ? locks.slice(from, gone.length + at) : found.offsets.map(offset => records.lockOf(offset)!),
      ),
      attempts: records.isFresh ? [0] : encodeValues(found.offsets.map(offset => triesOf(records.get(offset)!))),
      lastAttempts: encodeOffsets(lastAttempts(found.offsets, records, group)),
      ...(!records.isFresh && {
        deaths: encodeValues(found.offsets.map(offset => records.get(offset)!.deaths)),
        deathsMax: group.deathsMax,
      }),
      keysAreUnlimited: (group.keyConcurrency ?? 0) === 0,
      ...(found.frames.length > 0 && { frames: joinFrames(found.frames) }),
      records: found.records,
      more: at < wanted.length,
    })
    if (!part.more && gone.length + compacted.length > 0) await end({ trimmed: gone, compacted })
    yield part
    if (wanted.length === 0) return
  }
}

/** Estimates the memory of a hand-out's message like {@link messageBytes}, without visiting each field of each record. */
export function handedOutBytes(part: HandedOut): number {
  let bytes = messageBytes({ ...part, records: [] })
  for (const { key, value, contentType, headers, headerList, id, partOf } of part.records) {
    bytes += RECORD_BYTES + (key?.length ?? 0) + (value?.length ?? 0) + contentType.length + (id?.length ?? 0)
    for (const name in headers) bytes += messageBytes(headers[name])
    if (headerList.length > 0 || partOf !== undefined) bytes += messageBytes([headerList, partOf])
  }
  return bytes
}

function lastAttempts(
  offsets: readonly number[],
  records: HandOut['records'],
  group: ConsumerGroupInfo,
): readonly number[] {
  if (records.isFresh) return isLastAttempt(0, group) ? offsets : []
  return offsets.filter(offset => isLastAttempt(records.get(offset)!.attempts, group))
}

function triesOf({ attempts, deaths }: OpenRecord): number {
  return attempts + deaths
}

/**
 * Yields the decoded records of a hand-out that still exist, reading a bounded amount at a time.
 *
 * @param end commits the settlement of records that no longer exist, before any later record is yielded. Otherwise they
 * would be returned with the surplus, which takes the later records of their keys from the caller
 */
export async function* handedOutRecords(
  partition: Partition,
  group: number,
  { records }: HandOut,
  end: (withheld: Withheld) => Promise<void>,
): AsyncGenerator<ReadRecord> {
  const all = records.offsets()
  const trimmed = all.filter(offset => offset < partition.core.logStartOffset)
  if (trimmed.length > 0) await end({ trimmed, compacted: [] })
  const wanted = all.slice(trimmed.length)
  for (let at = 0; at < wanted.length; ) {
    const found = await find(partition, group, wanted, at, FORMS.records)
    at += found.records.length + found.compacted.length
    if (found.compacted.length > 0) await end({ trimmed: [], compacted: found.compacted })
    yield* found.records
  }
}

/**
 * Reads the records at the offsets in `wanted`, starting at element `from`: at least one, up to about one hand-out
 * message's size.
 */
async function find(
  partition: Partition,
  group: number,
  wanted: readonly number[],
  from: number,
  form: Form,
): Promise<Found> {
  const source = partition.groups.frames
  const windowStart = partition.groups.startedHost?.state(group)?.past.windowStart ?? 0
  const frames: Frame[] = []
  const records: ReadRecord[] = []
  const packed = form.packs ? new PackedRecords() : undefined
  const compacted = new Set<number>()
  let at = from
  for (let bytes = 0; at < wanted.length && Math.max(bytes, packed?.byteLength ?? 0) < PART_BYTES; ) {
    const offset = wanted[at]!
    const opened = source.cached(offset) ?? (await source.open(offset, readLength(wanted, at, windowStart)))
    const first = at
    while (at < wanted.length && wanted[at]! < opened.end) at++
    const count = at - first
    const isWhole = !isSparse(opened.frame) && !hasErased(partition, opened) && isSentWhole(opened.frame, count, form)
    if (count === opened.frame.header.recordCount) source.passed(wanted[first]!)
    if (isWhole) frames.push(opened.frame)
    else {
      const decoded = extract(partition, opened.records, wanted.slice(first, at), packed, compacted)
      for (const record of decoded) records.push(record)
      bytes += flowNameBytes(decoded)
    }
    // A decoded record pins its whole decompressed block in memory.
    bytes += isWhole
      ? opened.frame.bytes.length
      : (opened.frame.bytes.length * count) / Math.max(count, opened.records.count) + opened.unpackedBytes
  }
  const sparse = packed?.seal()
  if (sparse !== undefined) frames.push(sparse)
  const read = wanted.slice(from, at)
  const offsets = compacted.size === 0 ? read : read.filter(offset => !compacted.has(offset))
  return { offsets, compacted: [...compacted], frames, records }
}

/**
 * Takes records out of their frame, and adds the offsets of those that no longer exist to `compacted`.
 * @returns the records that are not packed
 */
function extract(
  partition: Partition,
  stored: FrameRecords,
  offsets: readonly number[],
  packed: PackedRecords | undefined,
  compacted: Set<number>,
): ReadRecord[] {
  const records: ReadRecord[] = []
  for (const offset of offsets) {
    const i = stored.indexOf(offset)
    if (i < 0 || isErased(partition, stored, i)) compacted.add(offset)
    else if (packed?.add(stored, i) !== true)
      records.push(recordMessage(stored.set.record(i), offset, stored.timestamp(i)))
  }
  return records
}

/** A frame names each flow once, but each decoded job repeats the name. */
function flowNameBytes(records: readonly ReadRecord[]): number {
  return records.reduce((sum, { partOf }) => sum + (partOf ? partOf.topic.length + partOf.id.length : 0), 0)
}

function isErased({ erasures: { state } }: Partition, records: FrameRecords, i: number): boolean {
  return records.first < state.endOffset && records.offset(i) < state.erasedBelow(records.set.key(i))
}

function hasErased(partition: Partition, opened: OpenedFrame): boolean {
  if (opened.frame.header.baseOffset >= partition.erasures.state.endOffset) return false
  for (let i = 0; i < opened.records.count; i++) if (isErased(partition, opened.records, i)) return true
  return false
}

function isSentWhole({ header, bytes }: Frame, count: number, { wholeShare, wholeBytes }: Form): boolean {
  return count >= wholeShare * header.recordCount || bytes.length <= wholeBytes * count
}

/** How much to read for the record `wanted[at]`, so that the frames after it serve the next records. */
function readLength(wanted: readonly number[], at: number, windowStart: number): ReadLength {
  const offset = wanted[at]!
  const next = wanted[at + 1] ?? Number.POSITIVE_INFINITY
  if (next - offset > NEAR_OFFSETS) return offset < windowStart ? 'oneFrame' : 'short'
  return wanted.at(-1)! - offset > LONG_SPAN_OFFSETS ? 'long' : 'short'
}
