/** The state in which a log starts, after recovery or after the creation of a replica. */
import type { Frame } from '@millrace/record'
import type { LogPosition } from '../contract/log-position.ts'
import type { Ballot, BaseRecord, RecoveredLog } from '../contract/log-store.ts'
import type { VoteChange } from '../files/vote-file.ts'
import type { Patch } from '../segments/log-ranges.ts'
import type { Segment } from '../segments/segment.ts'

export interface LogState {
  readonly group: number
  readonly replicaId: number
  readonly folder: string
  readonly base: BaseRecord
  readonly segments: Segment[]
  readonly patches: readonly Patch[]
  readonly end: LogPosition
  /** Configuration frames above the base, in order: the newest one at or below `commit`, and all later ones. */
  readonly configurations: readonly Frame[]
  /** Up to this index, a hole may hide a Raft configuration that recovery could not read; 0 if no hole can. */
  readonly unreadConfiguration: number
  readonly ballot: Ballot
  readonly commit: number
  /** The highest segment generation in use, including superseded segments. */
  readonly generation: number
  readonly roundNumber: number
  /** Nothing may be written to the newest segment: the next round starts a new generation. */
  readonly closedByRecovery: boolean
}

export interface RecoveredGroup {
  readonly kind: 'log'
  /**
   * The part of the log that is known to be durable. Excludes the last round if recovery must write that round again.
   */
  readonly state: LogState
  /**
   * The last round, if it may have reached only the page cache. It must be written again to make it durable before the
   * log is used.
   */
  readonly rewrite: Rewrite | null
  /** A newly detected loss of the log's tail, which must be persisted before anything else is written. */
  readonly loss: VoteChange | undefined
  /**
   * Whether a crash interrupted the replica's creation before its last step, marking it `created` in the vote file. The
   * caller must do that step.
   */
  readonly finishCreation: boolean
  readonly recovered: RecoveredLog
  /** The replica was created just now, not recovered. */
  readonly newborn?: true
}

/** Frames that recovery must write again, and the log position that precedes them. */
export interface Rewrite {
  readonly frames: readonly Frame[]
  readonly before: LogPosition
}
