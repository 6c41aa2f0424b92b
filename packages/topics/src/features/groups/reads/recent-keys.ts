/**
 * The key hashes of the records that were appended last, so that consumer groups which follow the end of a partition
 * need not read them from the log again.
 *
 * Invariant: the batches in it follow each other without a gap.
 */
import {
  Fifo,
  type Frame,
  FrameRecords,
  firstWhere,
  lastWhere,
  type RecordSetIndex,
  recordSetIndex,
} from '@millrace/record'

/** Maximum cached records. The last batch is always kept. */
const RECORDS_MAX = 65_536
/** Maximum cached batches. Each has an overhead equal to about 64 key hashes. */
const BATCHES_MAX = 1_024

/** The key hash by which consumer groups order each record; 0 for a record without a key. */
function keyHashes(set: RecordSetIndex): Uint32Array {
  const hashes = set.keyHashes
  if (hashes === null) return new Uint32Array(set.count)
  const isHidden = (hash: number, i: number): boolean => hash === 0 && set.hasKey(i)
  // Map a real hash of 0 to 1, because 0 means no key.
  return hashes.includes(0) && hashes.some(isHidden) ? hashes.map((hash, i) => (isHidden(hash, i) ? 1 : hash)) : hashes
}

/** The key hashes of the records in [baseOffset, end). */
export interface KeyBatch {
  readonly baseOffset: number
  readonly end: number
  readonly hashes: Uint32Array
  /** The offset of each record. Undefined if the batch has no gaps. */
  readonly offsets: readonly number[] | undefined
  /** Offsets of the stream control records in the batch, if any. */
  readonly control: ReadonlySet<number> | undefined
  /** Whether the batch has jobs of flows. Known only for a batch that was just appended. */
  readonly hasFlows?: boolean
}

function keyBatchOf(baseOffset: number, payload: Uint8Array): KeyBatch {
  const set = recordSetIndex(payload)
  let control: Set<number> | undefined
  for (let i = 0; set.hasStreams && i < set.count; i++) {
    if (!set.isControl(i)) continue
    control ??= new Set()
    control.add(baseOffset + i)
  }
  const { count, hasFlows } = set
  return { baseOffset, end: baseOffset + count, hashes: keyHashes(set), offsets: undefined, control, hasFlows }
}

/** The records of a frame with the indexes [from, to). */
interface FramePart {
  readonly records: FrameRecords
  readonly from: number
  readonly to: number
}

/** The records of consecutive frames from the offset `from` on. The batch ends before the record that exceeds `recordsMax`. */
export function keyBatchIn(frames: readonly Frame[], from: number, recordsMax: number): KeyBatch {
  const parts: FramePart[] = []
  let count = 0
  let end = from
  for (const frame of frames) {
    const records = new FrameRecords(frame)
    const first = records.indexFrom(from)
    const last = Math.min(records.count, first + recordsMax - count)
    if (last > first) parts.push({ records, from: first, to: last })
    count += last - first
    end = last < records.count ? records.offset(last) : Math.max(end, records.end)
    if (last < records.count) break
  }
  const hashes = new Uint32Array(count)
  const offsets: number[] | undefined = count === end - from ? undefined : []
  const control = new Set<number>()
  let at = 0
  for (const { records, from, to } of parts) {
    const { index } = records.set
    hashes.set(keyHashes(index).subarray(from, to), at)
    at += to - from
    if (offsets !== undefined) for (let i = from; i < to; i++) offsets.push(records.offset(i))
    if (index.hasStreams) for (let i = from; i < to; i++) if (index.isControl(i)) control.add(records.offset(i))
  }
  return { baseOffset: from, end, hashes, offsets, control: control.size === 0 ? undefined : control }
}

/** @returns the batch if it covers `offset` */
export function batchWith(batch: KeyBatch | undefined, offset: number): KeyBatch | undefined {
  return batch !== undefined && offset >= batch.baseOffset && offset < batch.end ? batch : undefined
}

/** The hashes of at most `countMax` records from `offset` up to the next gap. The result is empty if `offset` is in a gap. */
export function keysAt(batch: KeyBatch, offset: number, countMax: number): Uint32Array {
  const { hashes, offsets } = batch
  const at = indexFrom(batch, offset)
  if (offsets === undefined) return hashes.subarray(at, at + countMax)
  let count = 0
  while (count < countMax && offsets[at + count] === offset + count) count++
  return hashes.subarray(at, at + count)
}

/** The offset of the first record at or after `offset`, or the end of the batch. */
export function nextRecordOffset(batch: KeyBatch, offset: number): number {
  return batch.offsets === undefined ? offset : (batch.offsets[indexFrom(batch, offset)] ?? batch.end)
}

function indexFrom({ baseOffset, offsets }: KeyBatch, offset: number): number {
  return offsets === undefined ? offset - baseOffset : firstWhere(0, offsets.length, i => offsets[i]! >= offset)
}

export class RecentKeys {
  readonly #batches = new Fifo<KeyBatch>()
  #records = 0

  /** @param payload record set of a batch that begins at `baseOffset` */
  add(baseOffset: number, payload: Uint8Array): void {
    const last = this.#batches.last
    if (last !== undefined && last.end !== baseOffset) this.clear()
    const batch = keyBatchOf(baseOffset, payload)
    this.#batches.push(batch)
    this.#records += batch.hashes.length
    while (this.#batches.length > BATCHES_MAX || (this.#batches.length > 1 && this.#records > RECORDS_MAX))
      this.#records -= this.#batches.shift()!.hashes.length
  }

  /** @returns the batch with the record at `offset`; undefined if that is not among the last ones */
  from(offset: number): KeyBatch | undefined {
    const batch = lastWhere(this.#batches, ({ baseOffset }) => baseOffset <= offset)
    return batchWith(batch, offset)
  }

  clear(): void {
    this.#batches.clear()
    this.#records = 0
  }
}
