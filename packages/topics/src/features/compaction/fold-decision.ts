/**
 * Decides the next fold of a partition, on its leader. Pure.
 *
 * A tombstone begins to age only after the fold that has removed the older records of its key. Otherwise a reader could get an old
 * value just before one fold removes both.
 */

import type { SegmentExtent } from '@millrace/log-store'
import { TOPIC_FIELDS } from '@millrace/record'
import type { TopicConfig } from '../../base/topic-config.ts'
import { keptBytes, type Manifest, satisfies } from './files/manifest.ts'
import type { FoldRule } from './fold-state.ts'

export interface FoldedPartition {
  readonly rule: FoldRule
  readonly manifest: Manifest
  /** The segments of the log, oldest first. */
  readonly segments: readonly SegmentExtent[]
  readonly logStartOffset: number
  readonly highWatermark: number
}

type Settings = Pick<TopicConfig, 'compactionLagMs' | 'tombstoneRetentionMs'>

/**
 * @param nowMs undefined while the clocks of the cluster disagree; nothing ages then
 * @returns undefined if the rule stays
 */
export function nextFold(
  partition: FoldedPartition,
  { compactionLagMs = 0, tombstoneRetentionMs = TOPIC_FIELDS.tombstoneRetentionMs.fallback }: Settings,
  nowMs: number | undefined,
): FoldRule | undefined {
  const { rule, manifest, logStartOffset } = partition
  if (!satisfies(manifest, rule)) return undefined
  const end = dueEnd(partition, compactionLagMs === 0 ? Number.POSITIVE_INFINITY : (nowMs ?? 0) - compactionLagMs)
  const aged = nowMs === undefined ? rule : withAgedTombstones(partition, tombstoneRetentionMs, nowMs)
  if (end === undefined && aged === rule) return undefined
  return { ...aged, start: logStartOffset, end: end ?? rule.end }
}

/** A fold is due when it takes at least as many bytes from the log as it rewrites. The open segment stays. */
function dueEnd(partition: FoldedPartition, beforeMs: number): number | undefined {
  const { manifest, segments, logStartOffset, highWatermark } = partition
  let end: number | undefined
  let bytes = 0
  for (const segment of segments.slice(0, -1)) {
    if (segment.nextOffset <= Math.max(manifest.end, logStartOffset)) continue
    if (segment.nextOffset > highWatermark || segment.newestTimestamp > beforeMs) break
    end = segment.nextOffset
    bytes += segment.bytes
  }
  return bytes >= keptBytes(manifest) ? end : undefined
}

function withAgedTombstones({ rule, manifest }: FoldedPartition, retentionMs: number, nowMs: number): FoldRule {
  if (rule.agingBelow > rule.tombstonesBelow)
    return nowMs - rule.agingSinceMs < retentionMs ? rule : { ...rule, tombstonesBelow: rule.agingBelow }
  const hasTombstones = rule.end > rule.tombstonesBelow && manifest.files.some(({ tombstones }) => tombstones > 0)
  return hasTombstones ? { ...rule, agingBelow: rule.end, agingSinceMs: nowMs } : rule
}
