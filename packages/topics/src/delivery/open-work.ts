/** What a consumer group has left to do in one partition, for tests that wait until it is idle. No I/O. */
import type { GroupLeader } from '../consumers/leader/group-leader.ts'

export interface OpenWork {
  /** Offsets of the records that members have. */
  readonly handedOut: readonly number[]
  /** Records that nobody has, and that wait neither for a later attempt nor behind a record of their key that does. */
  readonly due: number
  /** Records that are done, or that retention took, including those from before the group began. It rises with progress. */
  readonly over: number
  readonly highWatermark: number
  /** Whether a member is connected. */
  readonly hasMembers: boolean
}

/**
 * @param leader has looked for records to hand out; it may have ended since
 * @param timeMs time of day, as entries are stamped
 */
export function openWork(leader: GroupLeader, highWatermark: number, timeMs: number): OpenWork {
  const { state, dispatcher } = leader
  const handedOut = [...state.handOuts.values()].flatMap(({ records }) => records.offsets())
  let resting = dispatcher.countBehindRetries()
  for (const { dueMs } of state.listed.values()) if (dueMs === undefined || dueMs > timeMs) resting++
  const unsettled = state.unsettledBelow(highWatermark)
  return {
    handedOut,
    due: Math.max(0, unsettled - handedOut.length - resting),
    over: highWatermark - unsettled,
    highWatermark,
    hasMembers: leader.members().some(({ connection }) => connection === 'open'),
  }
}
