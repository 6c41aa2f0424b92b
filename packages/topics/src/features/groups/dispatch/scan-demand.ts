/**
 * Decides whether a consumer group's scan continues while records queue behind their keys. It stays a fixed lead ahead of
 * the hand-outs, and goes further only if the members lack keys.
 *
 * So the frames of a healthy backlog are still cached when they are sent, and nothing is deferred. Behind blocked keys the
 * hand-outs move on, or the members lack keys. The scan then leaves the window's start behind, and that is what makes
 * `Deferrals` move the window.
 */
import { CONSUMER_LIMITS } from '../tables/consumer-limits.ts'
import type { Holders, MemberCapacity } from './holders.ts'

/** The members of a group on its leader. */
export interface Demand {
  /** The connected members, with or without credit. */
  connected(): Iterable<Pick<MemberCapacity, 'member' | 'handlers'>>
}

/** The scan's position, and the records that it has queued. */
export interface Scanned {
  /** The distance from the front of the hand-outs to the scan. */
  readonly aheadOffsets: number
  /** Number of records and keys that any member could get. */
  readonly readyCount: number
  readonly holders: Pick<Holders, 'parallelism' | 'parallelismOf' | 'firstQueued'>
}

/** A group has few keys if it has less than one for so many offsets of the lead. Simulations lower the lead. */
const LEAD_OFFSETS_PER_KEY = 128

/** How far the scan stays ahead of the hand-outs: as many offsets as all members together can hold. */
export function leadOffsets(): number {
  return CONSUMER_LIMITS.openMax
}

export function isScanWanted({ aheadOffsets, readyCount, holders }: Scanned, members: Demand): boolean {
  if (aheadOffsets < leadOffsets()) return true
  // Among few keys, a hot one could keep all handlers busy while the other keys wait behind it.
  if (readyCount + holders.parallelism < leadOffsets() / LEAD_OFFSETS_PER_KEY) return true
  let idle = 0
  for (const { member, handlers = Number.POSITIVE_INFINITY } of members.connected()) {
    // A member without queued records may have finished all that it holds, since its settlements are then not urgent.
    const busy = holders.firstQueued(member) === undefined ? 0 : holders.parallelismOf(member)
    idle += Math.max(0, handlers - busy)
  }
  return readyCount < idle
}
