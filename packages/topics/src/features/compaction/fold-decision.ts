/**
 * Decides the next fold of a partition, on its leader. Pure.
 *
 * A tombstone begins to age only after the fold that has removed the older records of its key. Otherwise a reader could get an old
 * value just before one fold removes both. An erasing tombstone also waits for the consumer groups. Only the leader consults
 * them, and replicas get the result in the rule.
 */

import type { SegmentExtent } from '@millrace/log-store'
import type { PurgeRow } from '@millrace/proto'
import { TOPIC_FIELDS } from '@millrace/record'
import type { TopicConfig } from '../../base/topic-config.ts'
import { keptBytes, type Manifest, satisfies } from './files/manifest.ts'
import type { Aging, FoldRule } from './fold-state.ts'

export interface FoldedPartition {
  readonly rule: FoldRule
  readonly manifest: Manifest
  /** The segments of the log, oldest first. */
  readonly segments: readonly SegmentExtent[]
  readonly logStartOffset: number
  readonly highWatermark: number
  /** The number of erased keys, and the last purge. */
  readonly erasures: { readonly size: number; readonly purge: PurgeRow }
  readonly unreadTombstones: (nowMs: number) => readonly { readonly offset: number }[]
  /** A tombstone from this offset on may hide a value in another partition. */
  readonly clearedBelow: number
  readonly isFirstFileDamaged: boolean
}

type Settings = Pick<TopicConfig, 'keep' | 'compactionLagMs' | 'tombstoneRetentionMs' | 'eraseWithinMs'>

/**
 * A purge starts when half of the erasure deadline (`eraseWithinMs`) has passed, which leaves the other half for the
 * work.
 */
export function isPurgeDue(
  { rule, manifest, erasures }: FoldedPartition,
  { eraseWithinMs = TOPIC_FIELDS.eraseWithinMs.fallback }: Settings,
  nowMs: number,
): boolean {
  const { waiting } = erasures.purge
  if (waiting === undefined) return false
  // Use the absolute difference, so that a request stamped by a clock that was ahead does not postpone the purge.
  return Math.abs(nowMs - Number(waiting.time)) >= eraseWithinMs / 2 || (waiting.isUrgent && satisfies(manifest, rule))
}

/**
 * @param nowMs undefined while the clocks of the cluster disagree; nothing ages then
 * @returns undefined if no new fold is due
 */
export function nextFold(
  partition: FoldedPartition,
  settings: Settings,
  nowMs: number | undefined,
): FoldRule | undefined {
  const { rule, manifest, logStartOffset } = partition
  const { keep, compactionLagMs = 0 } = settings
  if (manifest.latestBelow < rule.latestBelow) return undefined
  const beforeMs = compactionLagMs === 0 ? Number.POSITIVE_INFINITY : (nowMs ?? 0) - compactionLagMs
  const latestBelow = (keep === 'latest' ? dueEnd(partition, beforeMs) : undefined) ?? rule.latestBelow
  // Compaction does not wait for an unfinished purge, which may need the space that compaction frees.
  if (!satisfies(manifest, rule))
    return latestBelow > rule.latestBelow ? { ...rule, latestBelow, end: Math.max(rule.end, latestBelow) } : undefined
  const aged = nowMs === undefined ? rule : withAgedTombstones(partition, settings, nowMs)
  // If the oldest kept file is damaged, rewrite it from the log start on. That removes any damage in its trimmed part;
  // backups and new replicas need intact files.
  const isCut =
    partition.isFirstFileDamaged && manifest.files[0]!.first < logStartOffset && logStartOffset < manifest.end
  const purgedBelow = isCut ? logStartOffset : rule.purgedBelow
  const next = { ...aged, start: logStartOffset, latestBelow, purgedBelow, end: Math.max(rule.end, latestBelow) }
  const isSame = satisfies(rule, next) && next.aging === rule.aging && next.erasuresAging === rule.erasuresAging
  return isSame ? undefined : next
}

/**
 * Compaction is due when there are at least as many new bytes as already compacted ones. The open segment is excluded.
 */
function dueEnd(partition: FoldedPartition, beforeMs: number): number | undefined {
  const { manifest, segments, logStartOffset, highWatermark } = partition
  const extents = [
    ...manifest.files.map(({ end, ages, bytes }) => ({ nextOffset: end, newestTimestamp: ages.at(-1)![1], bytes })),
    ...segments.slice(0, -1).filter(({ nextOffset }) => nextOffset > manifest.end),
  ]
  let end: number | undefined
  let bytes = 0
  for (const extent of extents) {
    if (extent.nextOffset <= Math.max(manifest.latestBelow, logStartOffset)) continue
    if (extent.nextOffset > highWatermark || extent.newestTimestamp > beforeMs) break
    end = extent.nextOffset
    bytes += extent.bytes
  }
  return bytes >= keptBytes({ files: manifest.files.filter(file => file.end <= manifest.latestBelow) })
    ? end
    : undefined
}

function withAgedTombstones(
  { rule, manifest, erasures, unreadTombstones, clearedBelow }: FoldedPartition,
  { keep, tombstoneRetentionMs = TOPIC_FIELDS.tombstoneRetentionMs.fallback }: Settings,
  nowMs: number,
): FoldRule {
  const advance = (removedBelow: number, aging: Aging, foldedBelow: number): readonly [number, Aging] => {
    // If the tombstones' retention period began in the future, a clock was ahead. Restart the period now, so that their
    // removal is not delayed.
    if (aging.below > removedBelow && aging.sinceMs > nowMs) return [removedBelow, { ...aging, sinceMs: nowMs }]
    if (aging.below > removedBelow)
      return [nowMs - aging.sinceMs < tombstoneRetentionMs ? removedBelow : aging.below, aging]
    return [removedBelow, foldedBelow > removedBelow ? { below: foldedBelow, sinceMs: nowMs } : aging]
  }
  const purgedEnd = erasures.size > 0 ? Number(erasures.purge.offset) : 0
  const [agedBelow, erasuresAging] = advance(rule.erasuresBelow, rule.erasuresAging, purgedEnd)
  const unread = agedBelow > rule.erasuresBelow ? unreadTombstones(nowMs) : []
  const erasuresBelow = unread.reduce((below, { offset }) => Math.min(below, offset), agedBelow)
  if (keep !== 'latest') return { ...rule, erasuresBelow, erasuresAging }
  const compactedEnd = manifest.files.some(({ tombstones }) => tombstones > 0) ? rule.latestBelow : 0
  const [expiredBelow, aging] = advance(rule.tombstonesBelow, rule.aging, compactedEnd)
  const tombstonesBelow = Math.max(rule.tombstonesBelow, Math.min(expiredBelow, clearedBelow))
  return { ...rule, tombstonesBelow, aging, erasuresBelow, erasuresAging }
}
