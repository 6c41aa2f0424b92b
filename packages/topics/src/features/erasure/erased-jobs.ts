/**
 * Cancels erased records that are open in consumer groups, which store failure reasons and never revisit a parked record.
 * Other erased records are cancelled when a group reaches them. An erased key is resumed, so that its tombstone arrives and
 * its digest goes.
 */

import { FrameRecords, keyHash, MillraceError } from '@millrace/record'
import type { ConsumerGroupInfo } from '../../catalogue/consumer-group-info.ts'
import { type KeyId, keyIdOf } from '../groups/tables/paused-keys.ts'
import { readOrSkip } from './erasable-keys.ts'
import type { ErasedPartition } from './erased-partition.ts'

/** The key lock of each open record, by offset. */
type OpenJobs = ReadonlyMap<number, number>

const READ_BYTES = 65_536

/**
 * Cancels the open jobs of keys whose tombstones are stored, and resumes the keys.
 * @throws MillraceError from reads and proposals
 */
export async function cancelJobsOf(partition: ErasedPartition, keys: readonly Uint8Array[]): Promise<void> {
  if (keys.length === 0) return
  const locks = new Set(keys.map(lockOf))
  for (const [group, jobs] of openJobs(partition)) {
    const offsets = [...jobs].flatMap(([offset, lock]) => (group.order !== 'key' || locks.has(lock) ? offset : []))
    const gone: number[] = []
    for await (const [offset, key] of keysAt(partition, offsets))
      if (key === undefined || offset < partition.core.machine.erasures.erasedBelow(key)) gone.push(offset)
    await cancel(partition, group, gone)
  }
  for (const [group, paused] of partition.groups.withPausedKeys())
    await resume(
      partition,
      group,
      keys.map(keyIdOf).filter(key => paused.has(key)),
    )
}

/**
 * Cancels the open jobs that interrupted erasures have left, whatever their keys. A search by prefix no longer finds
 * those keys, since their tombstones are stored. Throws like {@link cancelJobsOf}.
 *
 * @returns the time of the oldest erasure that may have left one of the jobs; Infinity if there is none
 */
export async function cancelLeftJobs(partition: ErasedPartition): Promise<number> {
  const { erasures } = partition.core.machine
  let lowest = Number.POSITIVE_INFINITY
  for (const [group, jobs] of openJobs(partition)) {
    const erased: number[] = []
    const gaps: number[] = []
    for await (const [offset, key] of keysAt(partition, [...jobs.keys()])) {
      if (key === undefined) gaps.push(offset)
      else if (offset < erasures.erasedBelow(key)) erased.push(offset)
    }
    const left = [...erased, ...(await withoutCompacted(partition, group, jobs, gaps))]
    await cancel(partition, group, left)
    lowest = left.reduce((least, offset) => Math.min(least, offset), lowest)
  }
  await resumeLeftKeys(partition)
  return erasures.tombstones.reduce(
    (oldest, { offset, time }) => (offset > lowest ? Math.min(oldest, Number(time)) : oldest),
    Number.POSITIVE_INFINITY,
  )
}

/** Resumes the keys that were erased after their pause began. */
async function resumeLeftKeys(partition: ErasedPartition): Promise<void> {
  const groups = partition.groups.withPausedKeys()
  if (groups.length === 0) return
  const times = new Map(partition.core.machine.erasures.tombstones.map(({ offset, time }) => [Number(offset), time]))
  const erasedMs = new Map<string, number>()
  for await (const [offset, key] of keysAt(partition, [...times.keys()]))
    if (key != null) erasedMs.set(keyIdOf(key).digest, Number(times.get(offset)))
  for (const [group, paused] of groups)
    await resume(
      partition,
      group,
      [...paused.all()].filter(({ digest, sinceMs }) => sinceMs < (erasedMs.get(digest) ?? 0)),
    )
}

/**
 * Leaves out the gaps that only compaction can have caused. A key lock shows that, unless the group has none or a later
 * tombstone has expired. A job without that proof is spared only while a member holds it.
 */
async function withoutCompacted(
  partition: ErasedPartition,
  group: ConsumerGroupInfo,
  jobs: OpenJobs,
  gaps: readonly number[],
): Promise<readonly number[]> {
  const { erasures, fold, consumers } = partition.core.machine
  const [lowest] = gaps
  if (lowest === undefined || lowest >= fold.latestBelow) return gaps
  const later = erasures.tombstones.flatMap(({ offset }) => (offset > lowest ? Number(offset) : []))
  const erasedBelow = new Map<number, number>()
  for await (const [offset, key] of keysAt(partition, later)) if (key != null) erasedBelow.set(lockOf(key), offset)
  const unprovenBelow = Math.max(fold.erasuresBelow, group.order === 'key' ? 0 : erasures.endOffset)
  return gaps.filter(
    offset =>
      offset >= fold.latestBelow ||
      offset < (erasedBelow.get(jobs.get(offset)!) ?? 0) ||
      (offset < unprovenBelow && consumers.get(group.id)?.listed.has(offset) === true),
  )
}

/** The open records that an erasure or a fold may have removed. */
function openJobs({
  groups,
  core: { machine, compactedBelow },
}: ErasedPartition): ReadonlyMap<ConsumerGroupInfo, OpenJobs> {
  return groups.openRecords(Math.max(compactedBelow, machine.erasures.endOffset))
}

/** Yields the key at each offset that the log still covers, in ascending order; undefined for a gap. */
async function* keysAt(
  partition: ErasedPartition,
  offsets: readonly number[],
): AsyncGenerator<readonly [offset: number, key: Uint8Array | null | undefined]> {
  let frames: readonly FrameRecords[] = []
  let readBelow = 0
  for (const offset of offsets.toSorted((a, b) => a - b)) {
    if (offset >= readBelow) {
      const read = await readOrSkip(partition, offset, READ_BYTES)
      frames = read.frames.map(frame => new FrameRecords(frame))
      readBelow = read.nextOffset
    }
    const records = frames.find(({ end }) => offset < end)
    if (records === undefined) continue
    const i = records.indexOf(offset)
    yield [offset, i < 0 ? undefined : records.set.key(i)]
  }
}

async function cancel(
  { groups }: ErasedPartition,
  group: ConsumerGroupInfo,
  offsets: readonly number[],
): Promise<void> {
  if (offsets.length === 0) return
  await groups.host.cancelAll(group, offsets).catch(ignoreDeletedGroup)
}

async function resume({ groups }: ErasedPartition, group: ConsumerGroupInfo, keys: readonly KeyId[]): Promise<void> {
  if (keys.length > 0) await groups.host.setPaused(group, keys, false).catch(ignoreDeletedGroup)
}

function ignoreDeletedGroup(error: unknown): void {
  if (!(error instanceof MillraceError && error.code === 'GROUP_DELETED')) throw error
}

/** The key lock of a group with the order `key`, in which 0 stands for no key. */
function lockOf(key: Uint8Array): number {
  return keyHash(key) || 1
}
