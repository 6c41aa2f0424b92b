/** A member's bookkeeping for one record: its state, key and settlement. `HandedOutRecord` adds the record's data. */
import { NO_SLOT } from '../../../base/slot-table.ts'
import type { AddressedSet } from '../../results/record-placement.ts'

/** A message that announces to the leader which records are about to start. */
export interface Notice {
  /**
   * Whether the announcement of starting records was written, so that it reaches the leader even if this process
   * crashes.
   */
  isSent: boolean
}

export type HandledAs = 'done' | 'failed' | 'parked' | 'returned'

export type RecordState = 'waiting' | 'running' | 'settled' | 'over'

export interface SettleDetails {
  readonly delayMs?: number
  readonly error?: string
  /** The key that `release({ key: true })` delays together with this record. */
  readonly putOffKey?: Uint8Array
  /** Whether that key is paused instead, until it is resumed. */
  readonly isPause?: boolean
  /** Whether no handler has started the returned record. */
  readonly isUnstarted?: boolean
  /** The results of an acknowledged record. */
  readonly results?: SettledResults
}

/** Records that are appended if their job's acknowledgement commits. */
export interface SettledResults {
  /** Memory used by the results. */
  readonly bytes: number
  /** Undefined while the results' partitions are being looked up. The acknowledgement must not be sent until then. */
  sets: readonly AddressedSet[] | undefined
}

export class HeldRecord {
  readonly fence: number
  readonly offset: number
  /** Ordering lock: records with the same lock are handled in order. 0 means unordered. */
  readonly lock: number
  readonly attempt: number
  state: RecordState = 'waiting'
  /** The message that announces this record's start to the leader. Set only between announcement and start. */
  notice: Notice | undefined = undefined
  /** The outcome reported to the leader. */
  outcome: HandledAs | undefined = undefined
  details: SettleDetails | undefined = undefined
  /** The record's slot in `Pace` while its asynchronous handler runs. */
  paceSlot: number = NO_SLOT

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
