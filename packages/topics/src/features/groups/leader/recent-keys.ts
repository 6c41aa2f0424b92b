/**
 * The key hashes of the records that were appended last, so that consumer groups which follow the end of a partition
 * need not read them from the log again.
 *
 * Invariant: the batches in it follow each other without a gap.
 */
import { Fifo, type Frame, FrameRecords, lastWhere, type RecordSetIndex, recordSetIndex } from '@millrace/record'

/** Records that are kept at most, apart from the last batch. */
const RECORDS_MAX = 65_536
/** The objects of a batch take as much memory as the hashes of about 64 records. */
const BATCHES_MAX = 1_024

/** Stands for the key of a record in the order of a consumer group; 0: it has none. */
function keyHashes(set: RecordSetIndex): Uint32Array {
  const hashes = set.keyHashes ?? new Uint32Array(set.count)
  const isHidden = (hash: number, i: number): boolean => hash === 0 && set.hasKey(i)
  // The hash of a key may be 0 as well.
  return hashes.some(isHidden) ? hashes.map((hash, i) => (isHidden(hash, i) ? 1 : hash)) : hashes
}

/** The key hashes of records that follow each other. */
export interface KeyBatch {
  readonly baseOffset: number
  readonly hashes: Uint32Array
  /** Offsets of those that are control records of streams, or gaps. Undefined: there are none. */
  readonly control: ReadonlySet<number> | undefined
}

function keyBatchOf(baseOffset: number, payload: Uint8Array): KeyBatch {
  const set = recordSetIndex(payload)
  let control: Set<number> | undefined
  for (let i = 0; set.hasStreams && i < set.count; i++) {
    if (!set.isControl(i)) continue
    control ??= new Set()
    control.add(baseOffset + i)
  }
  return { baseOffset, hashes: keyHashes(set), control }
}

/** The offsets [from, end) of frames that were read. A group ends the offsets in a gap as it ends control records. */
export function keyBatchIn(frames: readonly Frame[], from: number, end: number): KeyBatch {
  const hashes = new Uint32Array(end - from)
  const control = new Set<number>()
  for (const frame of frames) {
    const records = new FrameRecords(frame)
    if (records.first >= end) break
    const own = records.count === 0 ? undefined : keyHashes(records.set.index)
    let i = records.indexFrom(from)
    for (let offset = Math.max(from, records.first); offset < Math.min(end, records.end); offset++) {
      const isThere = i < records.count && records.offset(i) === offset
      if (!isThere || records.set.isControl(i)) control.add(offset)
      if (isThere) hashes[offset - from] = own![i++]!
    }
  }
  return { baseOffset: from, hashes, control: control.size === 0 ? undefined : control }
}

/** @returns the batch if it has the record at `offset` */
export function batchWith(batch: KeyBatch | undefined, offset: number): KeyBatch | undefined {
  const isThere = batch !== undefined && offset >= batch.baseOffset && offset < batch.baseOffset + batch.hashes.length
  return isThere ? batch : undefined
}

export class RecentKeys {
  readonly #batches = new Fifo<KeyBatch>()
  #records = 0

  /** @param payload record set of a batch that begins at `baseOffset` */
  add(baseOffset: number, payload: Uint8Array): void {
    const last = this.#batches.last
    if (last !== undefined && last.baseOffset + last.hashes.length !== baseOffset) this.clear()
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
