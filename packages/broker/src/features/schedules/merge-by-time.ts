/** Merges per-partition lists of scheduled records into one page, ordered by due time. */
import type { ListScheduledResponse, ScheduledRecord } from '@millrace/proto'

/**
 * Pagination cursor for scheduled records, ordered by due time, partition and sequence number. A record whose next due
 * time is unknown has time 0.
 */
interface TimeCursor {
  readonly due: bigint
  readonly partition: number
  readonly number: bigint
}

/** Lists a partition's scheduled records after a given due time and sequence number. */
export type ListNext = (request: {
  readonly partition: number
  readonly afterDue: bigint
  readonly after: bigint
  readonly size: number
}) => Promise<Pick<ListScheduledResponse, 'records' | 'more'>>

interface PartitionList {
  readonly partition: number
  /** Scheduled records fetched from the partition but not yet merged into the listing. */
  readonly records: ScheduledRecord[]
  readonly more: boolean
}

const CONCURRENT_PARTITIONS = 16
const SHARE_MIN = 4

/**
 * Lists one page of scheduled records by due time. Each listed record costs its leader a log read, so each partition
 * first supplies roughly its share of the page, and more only on demand.
 *
 * @returns the page, with a `next` cursor if more records follow
 */
export async function mergeByTime(
  listNext: ListNext,
  partitions: number,
  after: TimeCursor,
  size: number,
): Promise<{ readonly records: readonly ScheduledRecord[]; readonly next?: TimeCursor }> {
  const share = Math.min(size, Math.max(SHARE_MIN, Math.ceil((2 * size) / partitions)))
  const lists: PartitionList[] = []
  for (let first = 0; first < partitions; first += CONCURRENT_PARTITIONS) {
    const some = Array.from({ length: Math.min(CONCURRENT_PARTITIONS, partitions - first) }, (_, i) => first + i)
    lists.push(...(await Promise.all(some.map(partition => read(listNext, partition, after, share)))))
  }
  const records: ScheduledRecord[] = []
  for (let list = earliest(lists); list !== undefined; list = earliest(lists)) {
    const { partition } = list
    const record = list.records.shift()!
    const place = { due: dueOf(record), partition, number: record.number }
    records.push(record)
    if (records.length === size)
      return list.more || earliest(lists) !== undefined ? { records, next: place } : { records }
    if (list.records.length === 0 && list.more)
      lists[partition] = await read(listNext, partition, place, size - records.length)
  }
  return { records }
}

const LAST_NUMBER = BigInt(Number.MAX_SAFE_INTEGER)
/**
 * Maximum attempts to list a partition's scheduled records. A list comes back empty if all its records were released
 * while it was being read.
 */
const ATTEMPTS_MAX = 3

async function read(listNext: ListNext, partition: number, place: TimeCursor, size: number): Promise<PartitionList> {
  const ofOthers = partition < place.partition ? LAST_NUMBER : 0n
  const after = partition === place.partition ? place.number : ofOthers
  for (let attempt = 1; ; attempt++) {
    const { records, more } = await listNext({ partition, afterDue: place.due, after, size: size * attempt ** 2 })
    if (records.length > 0 || !more || attempt === ATTEMPTS_MAX) return { partition, records, more }
  }
}

/** The partition listing whose first scheduled record is due earliest, or undefined if all are empty. */
function earliest(lists: readonly PartitionList[]): PartitionList | undefined {
  let found: PartitionList | undefined
  for (const list of lists) {
    const [first] = list.records
    if (first !== undefined && (found === undefined || dueOf(first) < dueOf(found.records[0]!))) found = list
  }
  return found
}

function dueOf({ due = 0n }: ScheduledRecord): bigint {
  return due
}
