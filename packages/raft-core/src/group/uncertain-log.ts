/**
 * A replica that has lost the end of its log takes no part in elections. Its vote could elect a leader without entries
 * that were committed with the help of this replica. It takes part again when a leader of its current term has matched
 * its durable log at or above the former end, because then it has all committed entries again.
 */
import type { GroupState } from './group-state.ts'

/**
 * Lets a replica that lost its log tail vote again once it has caught up. Call when more of the log is matched or
 * durable.
 */
export function resolveUncertainty<P>(s: GroupState<P>): void {
  const until = s.uncertainUntil
  if (until === undefined || s.log.snapshot !== undefined) return
  const index = Math.min(s.leaderMatch, s.log.durable)
  const term = s.log.term(index)
  // An uncertain end is resolved once the durable log matches the leader's past the lost entries. The term lookup
  // yields nothing if the match index is still below the log's base.
  if (term === undefined || term < until.term || (term === until.term && index < until.index)) return
  s.uncertainUntil = undefined
  s.trace({ type: 'certain', id: s.id, index, term })
}
