/** What an applied change has done to a consumer group's records. */
import type { OffsetSpan } from '@millrace/proto'
import type { Outcome } from './consumer-change.ts'
import type { HandOut } from './hand-out-table.ts'

/** Records whose hand-out has ended. */
export interface EndedRecords {
  readonly fence: number
  readonly member: number
  readonly offsets: readonly number[]
  /**
   * `superseded` means that an earlier record of the key failed, the group did a seek, or the records were cancelled.
   */
  readonly outcome: Outcome | 'superseded'
}

/** The effect of an applied change, from which the leader notifies the members. */
export interface ChangeEffect {
  readonly ended: readonly EndedRecords[]
  readonly started: readonly HandOut[]
  /** Previously unsettled records that were cancelled, or passed by a Kafka commit. */
  readonly cancelled: readonly number[]
  /** Offset ranges that the consumer group has just skipped because compaction removed their records. */
  readonly gaps?: readonly OffsetSpan[]
  /** Parked records that were dropped with their dead letters. */
  readonly dropped?: readonly number[]
  /** The outcome of a Kafka commit. `old` means that a later group generation has fenced it. */
  readonly commit?: 'forward' | 'back' | 'old'
  /** How many records are done because a Kafka offset commit went past them. */
  readonly passed?: number
}

export const NO_EFFECT: ChangeEffect = { ended: [], started: [], cancelled: [] }
