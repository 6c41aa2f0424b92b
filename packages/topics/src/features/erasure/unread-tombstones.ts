/**
 * Decides which erasing tombstones wait for a consumer group. Pure. A group that missed one would keep its own copy of the
 * erased data.
 */

import type { ErasureRow } from '@millrace/proto'
import { firstWhere, retentionLimits } from '@millrace/record'
import type { TopicConfig } from '../../base/topic-config.ts'

/** A consumer group's progress in one partition. */
export interface TombstoneReader {
  readonly name: string
  readonly firstUnsettled: number
  /** False for a record that is parked, awaits a retry, is handed out, or lies ahead. */
  isSettled(offset: number): boolean
}

/** The first erasing tombstone that waits for a consumer group. */
export interface UnreadTombstone {
  readonly group: string
  readonly offset: number
  readonly erasedAtMs: number
  /** When the tombstone stops waiting; infinite if it never does. */
  readonly untilMs: number
}

type Settings = Pick<TopicConfig, 'retentionMs' | 'untilConsumed' | 'cleanupPolicy'>

/** The wait in a topic without a limit of age. */
const WAIT_MS = 30 * 86_400_000
/** Waits end early by up to this share, so that tombstones leave in batches: each removal rewrites a kept file. */
const ROUNDING_SHARE = 1 / 720

/** @param tombstones in the order of their offsets */
export function firstUnread(
  tombstones: readonly ErasureRow[],
  reader: TombstoneReader,
  settings: Settings,
  nowMs: number,
): UnreadTombstone | undefined {
  const { firstUnsettled } = reader
  const first = firstWhere(0, tombstones.length, at => tombstones[at]!.offset >= firstUnsettled)
  for (let at = first; at < tombstones.length; at++) {
    const [offset, erasedAtMs] = [Number(tombstones[at]!.offset), Number(tombstones[at]!.time)]
    if (reader.isSettled(offset)) continue
    const untilMs = endOfWait(erasedAtMs, settings)
    if (nowMs < untilMs) return { group: reader.name, offset, erasedAtMs, untilMs }
  }
  return undefined
}

function endOfWait(erasedAtMs: number, settings: Settings): number {
  if (settings.untilConsumed === true) return Number.POSITIVE_INFINITY
  const waitMs = retentionLimits(settings).retentionMs || WAIT_MS
  const stepMs = Math.ceil(waitMs * ROUNDING_SHARE)
  return Math.floor((erasedAtMs + waitMs) / stepMs) * stepMs
}
