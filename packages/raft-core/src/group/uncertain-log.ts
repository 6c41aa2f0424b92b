/**
 * A replica that has lost the end of its log takes no part in elections. Its vote could elect a leader without entries
 * that were committed with the help of this replica. It takes part again when a leader of its current term has matched
 * its durable log at or above the former end, because then it has all committed entries again.
 *
 * A doubt is a weaker form: the last write is unreadable, and may never have been acknowledged. Such a replica votes and
 * campaigns, but its vote for a log that ends before the doubt is conditional. See quorum/majority.ts.
 */
import type { EntryId } from '../log/raft-log.ts'
import type { GroupState } from './group-state.ts'

/** Whether the replica is known to have lost entries that it had acknowledged. */
export function hasLostTail<P>({ uncertainUntil }: GroupState<P>): boolean {
  return uncertainUntil !== undefined && uncertainUntil.isDoubt !== true
}

/** Whether a log that ends at `end` may lack entries that this replica has acknowledged and cannot read. */
export function endsInDoubt<P>({ uncertainUntil: until }: GroupState<P>, end: EntryId): boolean {
  return until !== undefined && (end.term - until.term || end.index - until.index) < 0
}

/**
 * Lets a replica that lost its log tail vote again once it has caught up. Call when more of the log is matched or
 * durable.
 */
export function resolveUncertainty<P>(s: GroupState<P>): void {
  if (s.uncertainUntil === undefined || s.log.snapshot !== undefined) return
  const index = s.role === 'leader' ? s.log.durable : Math.min(s.leaderMatch, s.log.durable)
  const term = s.log.term(index)
  // An uncertain end is resolved once the durable log matches the leader's past the lost entries. The term lookup
  // yields nothing if the match index is still below the log's base.
  if (term === undefined || endsInDoubt(s, { index, term })) return
  s.uncertainUntil = undefined
  s.trace({ type: 'certain', id: s.id, index, term })
}
