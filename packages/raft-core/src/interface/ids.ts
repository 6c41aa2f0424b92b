/** The numbers that identify entries, terms and replicas. */

/** Position in a Raft group's log: a safe integer ≥ 0; 0 is "before the first entry". */
export type LogIndex = number

/** Election term: a safe integer ≥ 0. */
export type Term = number

/** Id of a replica in a Raft group: a safe integer ≥ 1, never reused. 0 ({@link NONE}) stands for no replica. */
export type ReplicaId = number

/** No replica: an unknown leader, or no vote. */
export const NONE: ReplicaId = 0
