/**
 * The records of one key, the newest first. The index reads forwards only, so this reads windows of offsets from the end on:
 * they grow while they hold few records of the key, and one that holds too many is given up for a later part of it.
 */
import { recordBytes } from '@millrace/record'
import type { KeyRecord, Partition } from '@millrace/topics'
import { copyOf } from '../../core/read/record-copy.ts'

/** Records of a window. It may have as many as were read before it, so a short search wastes little. */
const WINDOW_RECORDS_MIN = 16
const WINDOW_RECORDS_MAX = 1_024
const WINDOW_BYTES_MAX = 1_048_576
/** After a window without the key, the next one is so many times as long. */
const GROWTH = 8
/** A read does not stop at the end of its window, so it asks for little. */
const READ_BYTES_MAX = 16_384

type IndexedPartition = Pick<Partition, 'latest' | 'readKey' | 'logStartOffset'>

/** Offsets from `first` up to the one before `end`. */
interface Offsets {
  readonly first: number
  readonly end: number
}

/**
 * Yields copies.
 *
 * @param isLate whether the caller wants to answer: then the next record is found with as few reads as possible
 * @throws MillraceError as `Partition.readKey`
 */
export async function* newestFirst(
  partition: IndexedPartition,
  key: Uint8Array,
  range: Offsets,
  isLate: () => boolean,
): AsyncGenerator<KeyRecord, void, undefined> {
  const newest = await partition.latest(key)
  if (newest === undefined) return
  let end = Math.min(range.end, newest.offset + 1)
  let length = 1
  let yielded = 0
  /** A record of the key at which a window was given up. The next ones halve the distance to it. */
  let crowded = Number.POSITIVE_INFINITY
  for (;;) {
    const halfway = crowded < end ? Math.floor((crowded + end) / 2) : 0
    const first = Math.max(range.first, partition.logStartOffset, end - length, halfway)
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

/** @returns all records of the key in the window, or its first two or more where they are too many */
async function readWindow(
  partition: IndexedPartition,
  key: Uint8Array,
  { first, end }: Offsets,
  isTooMany: (count: number) => boolean,
): Promise<{ readonly records: readonly KeyRecord[]; readonly isWhole: boolean }> {
  const records: KeyRecord[] = []
  let bytes = 0
  for (let offset = first; offset < end; ) {
    const read = await partition.readKey(key, offset, Math.min(Math.max(bytes, 1), READ_BYTES_MAX))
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
