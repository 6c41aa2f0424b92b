/** The decoded form of `cursor` entries, which change consumer groups. */
import type { AddressedRecords, OffsetSpan } from '@millrace/proto'
import type { KeyedOffsets } from '../tables/deferred-records.ts'
import type { KeyId, PausedKey } from '../tables/paused-keys.ts'
import type { KeyMarks } from './key-marks.ts'
import type { LetterOrigin } from './letters-in-transit.ts'

/** How a hand-out ends for some of its records. `postponed` is `returned` with a delay. */
export type Outcome = 'done' | 'retry' | 'parked' | 'returned' | 'died' | 'postponed'

/** Ends a hand-out for some of its records. All offset lists in a consumer group change are ascending. */
export interface HandOutEnd extends KeyMarks {
  readonly fence: number
  /** The records whose hand-out ends. Defaults to all that remain in it. */
  readonly offsets?: readonly number[] | undefined
  readonly outcome: Outcome
  /** How long the records wait before they are handed out again. */
  readonly waitMs?: number
  readonly error?: string
  /** Whether parked records store the entry's timestamp as their park time. */
  readonly keepsTime?: boolean
  /** Whether parked records block the later records of their keys. */
  readonly blocksKey?: boolean
  /** Pauses this key, if the hand-out still has one of the records. */
  readonly pauses?: KeyId | undefined
  /** The results of a single completed record. They take effect only if it is still in the hand-out. */
  readonly results?: readonly AddressedRecords[]
}

/** Whether this end takes the later records of its keys back from their member. */
export function revokesLater({ outcome, blocksKey }: HandOutEnd): boolean {
  return outcome === 'parked' ? blocksKey === true : outcome !== 'done'
}

export interface HandOutStart {
  readonly member: number
  /** How long the member keeps the records without a renewal. With 0 it keeps them while its stream is open. */
  readonly leaseMs: number
  readonly offsets: readonly number[]
  /** The ordering lock of each offset. Records with the same lock are handled in order. */
  readonly locks: readonly number[]
}

/** Sets the deadline of all hand-outs of a member, for later leaders. */
export interface MemberDeadline {
  readonly member: number
  /**
   * Time until the member's deadline, from the entry's timestamp. Undefined for a streaming member, whose hand-outs
   * have no deadline.
   */
  readonly remainingMs: number | undefined
  /**
   * Whether the member's inactivity deadline was already extended for a leader change. Later leaders may not extend it
   * again.
   */
  readonly isFinal: boolean
}

/** Parked records that are to be handed out again, or dropped. */
export interface Release {
  readonly offsets: readonly number[]
  readonly drop: boolean
  /** Targets pending retries instead of parked records. They become due immediately and keep their attempt counts. */
  readonly waiting?: boolean
  /** Leaves the records parked, and lets the later records of their keys pass. */
  readonly freesKey?: boolean
}

/** The dead letter for one parking of a record. */
export interface Letter {
  readonly offset: number
  /** Identifies the parking; 0 if its time was not stored. */
  readonly parkedMs: number
  /** Absent for a tombstone, and for an erased or compacted record. Such a record is only flagged, and never dropped. */
  readonly records?: AddressedRecords | undefined
  readonly drop: boolean
}

/** The committed offset of a Kafka consumer. */
export interface CommittedPosition {
  /** The next offset to read. −1 means the end of the partition and −2 its start, resolved when used. */
  readonly offset: number
  /** Opaque text that a Kafka consumer commits with its offset. */
  readonly metadata: string
}

/** Fences stale Kafka offset commits by the coordinator's term and the group generation. */
export interface CommitFence {
  readonly term: number
  readonly generation: number
}

export interface GroupCommit extends CommittedPosition, CommitFence {
  /**
   * First offset that no Kafka client has fetched. Records from here to the committed offset were never processed, so
   * flows count them as cancelled.
   */
  readonly skippedFrom?: number
}

export interface GroupChange {
  readonly group: number
  /** The consumer group's name. Absent in entries below level 16, and in most that 0.6.0 wrote. */
  readonly name?: string | undefined
  /**
   * The consumer group's epoch, which a seek or reset raises. A change from another epoch is ignored, unless it creates
   * or removes the group's state.
   */
  readonly epoch: number
  /** Opens the consumer group in this partition at this offset. */
  readonly open?: number | undefined
  /** Whether the consumer group is being opened in this partition without a member, for example by retention. */
  readonly isUnused?: boolean
  readonly seek?: number | undefined
  /** Whether the unsettled records before `seek` stay unsettled. Otherwise only the parked ones do. */
  readonly keepsOpen?: boolean
  readonly close?: boolean
  readonly ends?: readonly HandOutEnd[]
  readonly releases?: readonly Release[]
  /** Offsets of records to cancel, whatever their state. */
  readonly cancels?: readonly number[]
  /** The offsets among `cancels` whose keys stay locked if a member holds them, because its handlers may still run. */
  readonly keepsLocked?: readonly number[]
  readonly letters?: readonly Letter[]
  /** Offsets of cancelled records whose keys are free again. */
  readonly unlocks?: readonly number[]
  /** Later fences of the partition exceed this one, which another partition has given to a key that has moved. */
  readonly fenceAbove?: number
  /**
   * Ascending offset ranges that compaction has removed. The consumer group settles them as `cancelled`, except for
   * open or already settled records.
   */
  readonly gaps?: readonly OffsetSpan[]
  /** Each of these records is deferred if the window then begins with it. */
  readonly defers?: KeyedOffsets
  /** The digests of keys that are no longer paused. */
  readonly resumes?: readonly string[]
  /** Keys to pause. Without a time, or with 0, they get the entry's. */
  readonly pauses?: readonly (KeyId & Partial<PausedKey>)[]
  readonly commit?: GroupCommit | undefined
  readonly starts?: readonly HandOutStart[]
  /** Deadlines of consumer group members, applied after the new hand-outs of the same entry. */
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

/** The context in which a consumer group change is applied. */
export interface ChangePosition {
  readonly index: number
  /** The feature level of the entry. Default: 0. */
  readonly level?: number
  /** Time of the entry. */
  readonly timeMs: number
  readonly logStartOffset: number
  readonly nextOffset: number
  /** Receives a job's results when its acknowledgement is applied. */
  readonly onResults?: (job: AcknowledgedJob, results: readonly AddressedRecords[]) => void
  /** Receives a dead letter when it takes effect. */
  readonly onLetter?: (letter: LetterOrigin, records: AddressedRecords) => void
  /** Rewrites a consumer group change just before it is applied. Must give the same result on all replicas. */
  readonly amend?: (change: GroupChange) => GroupChange
}
