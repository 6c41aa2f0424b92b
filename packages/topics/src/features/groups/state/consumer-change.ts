/** What an entry of kind `cursor` says about consumer groups, apart from its encoding. */
import type { AddressedRecords, OffsetSpan } from '@millrace/proto'
import type { KeyMarks } from './key-marks.ts'

/** How a hand-out ends for some of its records. `postponed`: as `returned`, but they wait first. */
export type Outcome = 'done' | 'retry' | 'parked' | 'returned' | 'died' | 'postponed'

/** Offsets rise in every list. */
export interface HandOutEnd extends KeyMarks {
  readonly fence: number
  /** Absent: all that are left. */
  readonly offsets?: readonly number[] | undefined
  readonly outcome: Outcome
  /** How long the records wait before they are handed out again. */
  readonly waitMs?: number
  readonly error?: string
  /** Records that are parked keep the time of the entry. */
  readonly keepsTime?: boolean
  /** Of a single record that is done: they count if it is still in the hand-out. */
  readonly results?: readonly AddressedRecords[]
}

export interface HandOutStart {
  readonly member: number
  /** How long the member keeps the records without a sign of life; 0: while its stream is open. */
  readonly leaseMs: number
  readonly offsets: readonly number[]
  /** One for each offset: what the record shares with others that must be handled in order. */
  readonly locks: readonly number[]
}

/** Sets the deadline of all hand-outs of a member, for later leaders. */
export interface MemberDeadline {
  readonly member: number
  /** From the time of the entry. Undefined: the member has a stream, and its hand-outs have no deadline. */
  readonly remainingMs: number | undefined
  /** A new leader has postponed the deadline, and no other one may. */
  readonly isFinal: boolean
}

/** Parked records that are to be handed out again, or dropped. */
export interface Release {
  readonly offsets: readonly number[]
  readonly drop: boolean
  /** Records that wait for another attempt are meant instead. They are due at once, and keep their attempts. */
  readonly waiting?: boolean
}

/** How far a member of a Kafka group is. */
export interface CommittedPosition {
  /** The next record to be read. −1: the end of the partition, −2: its beginning, wherever that is then. */
  readonly offset: number
  /** Text of the member. */
  readonly metadata: string
}

/** Who commits: the term of the leader that coordinates the group, and its generation of members. */
export interface CommitFence {
  readonly term: number
  readonly generation: number
}

export interface GroupCommit extends CommittedPosition, CommitFence {
  /** No Kafka client has fetched the records from this offset on. Flows count those that the commit passes as cancelled. */
  readonly skippedFrom?: number
}

export interface GroupChange {
  readonly group: number
  /** Only while the partition has jobs of flows. */
  readonly name?: string | undefined
  /** All but `open` counts only if the group is in this epoch. */
  readonly epoch: number
  /** The offset with which the group begins here. */
  readonly open?: number | undefined
  /** With `open`: no member has asked for it. */
  readonly isUnused?: boolean
  readonly seek?: number | undefined
  readonly close?: boolean
  readonly ends?: readonly HandOutEnd[]
  readonly releases?: readonly Release[]
  /** Records that are over for the group, wherever they are. */
  readonly cancels?: readonly number[]
  /** Offsets whose records compaction has removed, rising. Those that are free end as cancelled. */
  readonly gaps?: readonly OffsetSpan[]
  readonly commit?: GroupCommit | undefined
  readonly starts?: readonly HandOutStart[]
  /** Applied after `starts`. */
  readonly deadlines?: readonly MemberDeadline[]
}

/** A job that was acknowledged with results. Fence and offset identify it in its partition. */
export interface AcknowledgedJob {
  readonly group: number
  readonly fence: number
  readonly offset: number
  readonly lock: number
}

/** Identifies one attempt of a job in a map. */
export function jobKey(fence: number, offset: number): string {
  return `${fence} ${offset}`
}

/** Where a change stands, and what it may refer to. */
export interface ChangePosition {
  readonly index: number
  /** The feature level of the entry. Default: 0. */
  readonly level?: number
  /** Time of the entry. */
  readonly timeMs: number
  /** Records below it are gone. */
  readonly logStartOffset: number
  readonly nextOffset: number
  /** Takes the results of a record, at the moment at which it is done. */
  readonly onResults?: (job: AcknowledgedJob, results: readonly AddressedRecords[]) => void
  /** Returns the change that is applied in place of the stored one. It must be the same on all replicas. */
  readonly amend?: (change: GroupChange) => GroupChange
}
