/** A record that a member holds for a consumer group, until the leader has answered what became of it. */
import type { AddressedSet } from '../../results/record-placement.ts'

/** A message that says which records begin. */
export interface Notice {
  /** Whether it reaches the leader however this program ends. */
  isSent: boolean
}

export type HandledAs = 'done' | 'failed' | 'parked' | 'returned'

export type RecordState = 'waiting' | 'running' | 'settled' | 'over'

export interface SettleDetails {
  readonly delayMs?: number
  readonly error?: string
  /** The key that `release({ key: true })` delays together with this record. */
  readonly putOffKey?: Uint8Array
  /** The results of an acknowledged record. */
  readonly results?: SettledResults
}

/** Records that are appended if their job counts as done. */
export interface SettledResults {
  /** What they take of memory. */
  readonly bytes: number
  /** Undefined: their partitions are being looked up, and the leader must not hear of the job yet. */
  sets: readonly AddressedSet[] | undefined
}

export class HeldRecord {
  readonly fence: number
  readonly offset: number
  /** What it shares with records that must be handled in order; 0: nothing. */
  readonly lock: number
  readonly attempt: number
  state: RecordState = 'waiting'
  /** Of a waiting record that begins now: the message that tells the leader. */
  notice: Notice | undefined = undefined
  /** What became of it, as the leader is told. */
  outcome: HandledAs | undefined = undefined
  details: SettleDetails | undefined = undefined

  constructor(fence: number, offset: number, lock: number, attempt: number) {
    this.fence = fence
    this.offset = offset
    this.lock = lock
    this.attempt = attempt
  }
}

export type SettledRecord = HeldRecord & { readonly outcome: HandledAs }

export function isSettled<R extends HeldRecord>(record: R): record is R & SettledRecord {
  return record.state === 'settled'
}
