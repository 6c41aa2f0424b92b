/**
 * A batch in its lane, with the state of its attempts.
 *
 * A batch gets a sequence number on its first attempt. It becomes `uncertain` when an attempt ends without a response:
 * the batch may be stored, or may still reach a broker arbitrarily late. Of all rejections, only a failed key condition
 * proves that no attempt is or will be stored (`append-lane.ts`).
 */
import type { Failure } from './answer.ts'

/** The batch metadata that the lane needs. The lane's owner keeps the bytes. */
export interface LaneBatch {
  readonly id: number
  /** Whether the batch has a condition, and must therefore be the lane's only batch in flight. */
  readonly conditional: boolean
  /**
   * Keeps the lane from sending this batch and all later ones. The lane's owner clears the flag and then calls `tick`.
   */
  readonly isHeld?: boolean
  /** When the batch times out, on the clock that drives the lane. */
  readonly deadline: number
}

export interface Slot {
  readonly batch: LaneBatch
  /** The sequence number, or −1 if unnumbered, which guarantees that no earlier attempt is or will be stored. */
  sequence: number
  /** Number of the in-flight attempt, or 0 if none. */
  attempt: number
  /** All attempts with the current sequence number. A success response to any of them counts. */
  readonly attempts: number[]
  sentAt: number
  uncertain: boolean
  /** The caller has already received a timeout, but later batches may still depend on this sequence number. */
  abandoned: boolean
  /** The batch's permanent failure, reported once the lane has no batch in flight. */
  refusal: Failure | null
  /** Number of implausible responses: a sequence gap at the head of the lane, or CORRUPT_BATCH. */
  implausibleAnswers: number
}

export function newSlot(batch: LaneBatch): Slot {
  return {
    batch,
    sequence: -1,
    attempt: 0,
    attempts: [],
    sentAt: 0,
    uncertain: false,
    abandoned: false,
    refusal: null,
    implausibleAnswers: 0,
  }
}

/**
 * Number of batches at the head of a lane that may be stored. No batch after a certainly unstored one can be stored in
 * the same epoch, because the broker rejects sequence gaps.
 */
export function uncertainPrefix(slots: readonly Slot[]): number {
  const first = slots.findIndex(slot => slot.sequence < 0 || !(slot.uncertain || slot.attempt !== 0))
  return first === -1 ? slots.length : first
}
