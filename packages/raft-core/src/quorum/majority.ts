/** Decisions by a majority of one set of voters. Raft paper, sections 5.2 (votes) and 5.3 (commitment). */
import type { LogIndex, ReplicaId } from '../interface/ids.ts'

export type VoteResult = 'pending' | 'lost' | 'won'

/** A grant, a refusal, or a grant that counts only if every voter grants its vote. */
export type Vote = boolean | 'conditional'

/** Size of a majority of `count` voters. */
export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1
}

/**
 * The highest index that a majority of `voters` has acknowledged.
 *
 * @param acknowledged index per voter; `undefined` counts as 0
 * @returns Infinity without voters, so that an empty half of a joint configuration does not limit the other
 */
export function majorityCommitted(
  voters: readonly ReplicaId[],
  acknowledged: (id: ReplicaId) => LogIndex | undefined,
): LogIndex {
  const count = voters.length
  if (count === 0) return Number.POSITIVE_INFINITY
  if (count === 1) return acknowledged(voters[0]!) ?? 0
  // Insertion sort: voter sets are small, and this runs for every acknowledgement.
  const sorted: LogIndex[] = []
  for (const id of voters) {
    const index = acknowledged(id) ?? 0
    let at = sorted.length
    while (at > 0 && sorted[at - 1]! < index) at--
    sorted.splice(at, 0, index)
  }
  return sorted[majorityOf(count) - 1]!
}

/**
 * Tallies a vote. A candidate needs a majority of full votes, or a vote from every voter. In the second case no voter can
 * read an entry that the candidate lacks, so such an entry was never committed, or has no copy left.
 *
 * @param voteOf undefined without a response
 * @returns 'won' without voters, so that an empty half of a joint configuration does not block the other
 */
export function majorityVote(voters: readonly ReplicaId[], voteOf: (id: ReplicaId) => Vote | undefined): VoteResult {
  let granted = 0
  let refused = 0
  let missing = 0
  for (const id of voters) {
    const vote = voteOf(id)
    if (vote === undefined) missing++
    else if (vote === true) granted++
    else if (vote === false) refused++
  }
  const needed = majorityOf(voters.length)
  if (granted >= needed || refused + missing === 0) return 'won'
  return granted + missing >= needed || refused === 0 ? 'pending' : 'lost'
}
