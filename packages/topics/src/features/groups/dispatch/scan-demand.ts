/**
 * Decides whether a consumer group's scan continues. While records queue behind their keys, it does so only if the members
 * lack keys.
 *
 * So the scan stays near the hand-outs of a healthy backlog: its frames are still cached when they are sent, and nothing is
 * deferred. Behind blocked keys the members keep lacking keys. The scan then runs ahead, and that is what makes
 * `Deferrals` move the window.
 */
import { CONSUMER_LIMITS } from '../tables/consumer-limits.ts'
import type { Holders, MemberCapacity } from './holders.ts'

/** The members of a group on its leader. */
export interface Demand {
  /** The connected members, with or without credit. */
  connected(): Iterable<Pick<MemberCapacity, 'member' | 'handlers'>>
}

/** What the scan has found so far. */
export interface Scanned {
  readonly position: number
  /** Number of records and keys that no member holds. */
  readonly readyCount: number
  /** The offset that the first of them would hand out. */
  readonly firstReady: number | undefined
  readonly holders: Pick<Holders, 'parallelism' | 'parallelismOf' | 'firstQueued'>
}

/** The scan looks for one key per so many offsets of its lead. Among fewer keys, a hot one would delay the others. */
const OFFSETS_PER_KEY = 128

/** How far the scan stays ahead of the hand-outs: as many offsets as all members together can hold. */
export function leadOffsets(): number {
  return CONSUMER_LIMITS.openMax
}

export function lacksKeys({ position, readyCount, firstReady, holders }: Scanned, members: Demand): boolean {
  if (readyCount + holders.parallelism < leadOffsets() / OFFSETS_PER_KEY) return true
  // Keys count only while their queues last for the next hand-outs.
  const lasts = (first: number = position): boolean => position - first >= leadOffsets()
  let spare = lasts(firstReady) ? readyCount : 0
  for (const { member, handlers = Number.POSITIVE_INFINITY } of members.connected())
    spare -= Math.max(0, handlers - (lasts(holders.firstQueued(member)) ? holders.parallelismOf(member) : 0))
  return spare < 0
}
