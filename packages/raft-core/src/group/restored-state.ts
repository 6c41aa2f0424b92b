/**
 * Handles state machine state restored from another replica, which covers all committed entries up to an index. The log
 * is unchanged and its entries are still delivered for apply; the caller ignores those that the state covers. This file
 * skips only the unreadable entries that the state covers.
 */
import type { HoleRange } from '../interface/entry.ts'
import { NONE } from '../interface/ids.ts'
import type { RestoredState } from '../interface/input.ts'
import type { GroupState } from './group-state.ts'
import { configurationOutsideLog, leaveJointWhenApplied } from './membership.ts'
import { commitTo } from './replication.ts'
import { becomeFollower } from './roles.ts'

export function handleStateLost<P>(s: GroupState<P>): void {
  s.stateMissing = true
  if (s.role !== 'follower') becomeFollower(s, s.term, NONE)
}

export function handleStateRestored<P>(s: GroupState<P>, state: RestoredState): void {
  s.stateMissing = false
  if (s.log.snapshot !== undefined || state.index <= (s.restored?.index ?? 0)) return
  s.restored = state
  // The state only includes committed entries. If this log has the last of them, everything before it is committed here
  // as well.
  if (s.log.matches(state)) commitTo(s, state.index)
  skipHoles(s)
}

/**
 * Advances the apply cursor past unreadable entries that the restored state covers. Call whenever the applied index
 * changes.
 */
export function skipHoles<P>(s: GroupState<P>): void {
  const { restored } = s
  if (restored === undefined || s.log.snapshot !== undefined) return
  for (let hole = nextHole(s, restored); hole !== undefined; hole = nextHole(s, restored)) skipHole(s, restored, hole)
  // An unreadable log range might hide a membership change. The state copied from a peer rules that out up to its
  // index, if its configuration is one that this replica already knows.
  if (restored.configurationIndex <= s.history.newestIndex) s.log.holes.configurationKnownAt(restored.index)
  if (s.apply.applied >= restored.index) s.restored = undefined
}

/** Returns the log hole at the apply cursor, if the restored state covers all its entries. */
function nextHole<P>({ log, apply }: GroupState<P>, restored: RestoredState): HoleRange | undefined {
  if (apply.applying !== apply.applied) return undefined
  const hole = log.holes.ranges.find(({ first, last }) => first <= apply.applied + 1 && last > apply.applied)
  return hole !== undefined && hole.last <= Math.min(restored.index, log.appliable()) ? hole : undefined
}

function skipHole<P>(s: GroupState<P>, { configuration, configurationIndex }: RestoredState, hole: HoleRange): void {
  if (configurationIndex > s.history.newestIndex && configurationIndex <= hole.last) {
    configurationOutsideLog(s, { index: configurationIndex, configuration }, hole.first - 1)
  }
  s.applyFetch = NONE
  s.fetchedForApply = undefined
  s.applyRetryDue = false
  s.apply.appliedTo(hole.last, 0)
  s.log.configsAppliedTo(hole.last)
  s.trace({ type: 'holePassed', id: s.id, first: hole.first, last: hole.last })
  leaveJointWhenApplied(s)
}
