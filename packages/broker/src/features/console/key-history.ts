/**
 * Iterates over a key's records, newest first. The index reads only forwards, so this reads offset windows backwards
 * from the end. Windows grow while they hold few records of the key; an overfull one is narrowed to its later part.
 */
import { recordBytes } from '@millrace/record'
import type { KeyRecord, Partition } from '@millrace/topics'
import { copyOf } from '../../core/read/record-copy.ts'

/**
 * Bounds on the records collected per offset window when a key's history is read backwards. The limit grows with the
 * number already yielded, so a short search wastes little.
 */
const WINDOW_RECORDS_MIN = 16
const WINDOW_RECORDS_MAX = 1_024
const WINDOW_BYTES_MAX = 1_048_576
/** Factor by which a backward search widens its next offset range after one without records of the key. */
const GROWTH = 8
/** Reads by key are kept small, because they can overshoot the offset range being searched. */
const READ_BYTES_MAX = 16_384

interface IndexedPartition {
  readonly core: Pick<Partition['core'], 'logStartOffset'>
  readonly keys: Pick<Partition['keys'], 'latest' | 'read'>
}

/** The half-open offset range from `first` to `end`. */
interface Offsets {
  readonly first: number
  readonly end: number
}

/**
 * Yields copies of a key's records, newest first.
 *
 * @param isLate whether the caller's time is up. If so, the search stops reading ahead and looks only for the single
 * next record
 */
export async function* newestFirst(
  partition: IndexedPartition,
  key: Uint8Array,
  range: Offsets,
  isLate: () => boolean,
): AsyncGenerator<KeyRecord, void, undefined> {
  const newest = await partition.keys.latest(key)
  if (newest === undefined) return
  let end = Math.min(range.end, newest.offset + 1)
  let length = 1
  let yielded = 0
  /**
   * Offset at which a forward read gave up because it found too many records of the key. The newest ones lie above it,
   * so the next read starts halfway between it and `end`.
   */
  let crowded = Number.POSITIVE_INFINITY
  for (;;) {
    const halfway = crowded < end ? Math.floor((crowded + end) / 2) : 0
    const first = Math.max(range.first, partition.core.logStartOffset, end - length, halfway)
    if (first >= end) return
    const recordsMax = Math.min(Math.max(yielded, WINDOW_RECORDS_MIN), WINDOW_RECORDS_MAX)
    const isTooMany = (count: number): boolean => count > (isLate() ? 1 : recordsMax)
    const { records, isWhole } = await readWindow(partition, key, { first, end }, isTooMany)
    if (!isWhole) {
      crowded = records.at(-1)!.offset
      continue
    }
    yield* records.toReversed()
    yielded += records.length
    length = (end - first) * (records.length === 0 ? GROWTH : 2 * records.length <= recordsMax ? 2 : 1)
    end = first
  }
}

/** Reads a key's records in an offset range. If there are too many, returns only the first ones, at least two. */
async function readWindow(
  partition: IndexedPartition,
  key: Uint8Array,
  { first, end }: Offsets,
  isTooMany: (count: number) => boolean,
): Promise<{ readonly records: readonly KeyRecord[]; readonly isWhole: boolean }> {
  const records: KeyRecord[] = []
  let bytes = 0
  for (let offset = first; offset < end; ) {
    const read = await partition.keys.read(key, offset, Math.min(Math.max(bytes, 1), READ_BYTES_MAX))
    for (const record of read.records) {
      if (record.offset >= end) return { records, isWhole: true }
      records.push({ ...record, data: copyOf(record.data) })
      bytes += recordBytes(record.data)
      const isTooLarge = records.length > 1 && bytes > WINDOW_BYTES_MAX
      if (isTooLarge || isTooMany(records.length)) return { records, isWhole: false }
    }
    offset = read.nextOffset
  }
  return { records, isWhole: true }
}
