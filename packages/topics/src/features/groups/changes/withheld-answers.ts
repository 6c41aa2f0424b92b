/**
 * Delays the responses to acknowledgements with results.
 *
 * A member that holds further records of a key starts the next one when it gets the response, so the response waits
 * until the results have arrived. If the target partition is slow, the leader takes those records back and then
 * responds, so an acknowledgement never depends on a target. Members need no support for this, and one without further
 * records gets an immediate response.
 */

import { jobKey } from '../state/consumer-change.ts'
import type { GroupTransit } from '../state/jobs-in-transit.ts'
import type { EndedMessage, JobResults } from './job-results.ts'

type Job = Pick<JobResults, 'fence' | 'offset'>

/**
 * How long the leader delays confirming a job's acknowledgement while its results are in transit. It then revokes the
 * member's later records of that key. Must exceed two transfers under full load, or the redeliveries would add to that
 * load.
 */
export const STREAM_WAIT_MS = 1_000
/**
 * How long a job's results may be in transit before a polling member loses its later records of that key. Longer than
 * for streaming members, because it is not notified and would process them in vain.
 */
const CALL_WAIT_MS = 2_000

export interface Answer {
  readonly member: number
  readonly message: EndedMessage
}

interface Withheld {
  readonly offset: number
  readonly lock: number
  /**
   * The response to a streaming member's acknowledgement, withheld while the job is in transit. Undefined if only a
   * polling call is waiting.
   */
  answer: Answer | undefined
  dueMs: number
  /**
   * Whether the member's later records of the job's key are being revoked. Until that is done the job's acknowledgement
   * is not confirmed, because the member would then start them.
   */
  isTakingBack: boolean
}

export class WithheldAnswers {
  readonly #withheld = new Map<string, Withheld>()
  readonly #inTransit: () => GroupTransit
  readonly #leaseMsOf: (lock: number) => number | undefined
  #nextDueMs = Number.POSITIVE_INFINITY

  /**
   * @param leaseMsOf the lease of the member that holds a key lock: 0 for a streaming member, undefined if there is no
   * holder
   */
  constructor(inTransit: () => GroupTransit, leaseMsOf: (lock: number) => number | undefined) {
    this.#inTransit = inTransit
    this.#leaseMsOf = leaseMsOf
  }

  /** The earliest time at which a key lock's records may have to be taken back; see {@link takeOverdueLocks}. */
  get nextDueMs(): number {
    return this.#nextDueMs
  }

  has({ fence, offset }: Job): boolean {
    return this.#withheld.has(jobKey(fence, offset))
  }

  /**
   * Delays the response to a job's acknowledgement while its results are in transit.
   * @returns false if the response can be sent now
   */
  withhold({ fence, offset }: Job, nowMs: number, answer?: Answer): boolean {
    const known = this.#withheld.size === 0 ? undefined : this.#withheld.get(jobKey(fence, offset))
    if (known !== undefined) {
      known.answer = answer ?? known.answer
      return true
    }
    const job = this.#inTransit().get(offset)
    if (job?.fence !== fence) return false
    const leaseMs = this.#leaseMsOf(job.lock)
    if (leaseMs === undefined) return false
    const dueMs = nowMs + (leaseMs === 0 ? STREAM_WAIT_MS : Math.min(CALL_WAIT_MS, leaseMs / 2))
    this.#withheld.set(jobKey(fence, offset), { offset, lock: job.lock, answer, dueMs, isTakingBack: false })
    this.#nextDueMs = Math.min(this.#nextDueMs, dueMs)
    return true
  }

  /** Removes and returns the withheld responses to members that may be sent now. */
  takeReady(): readonly Answer[] {
    const ready: Answer[] = []
    const inTransit = this.#inTransit()
    for (const [key, { offset, lock, answer, isTakingBack }] of this.#withheld) {
      if ((isTakingBack || inTransit.has(offset)) && this.#leaseMsOf(lock) !== undefined) continue
      this.#withheld.delete(key)
      if (answer !== undefined) ready.push(answer)
    }
    return ready
  }

  /**
   * Returns the key locks of jobs whose results have been in transit too long. The caller must revoke those keys'
   * records from their members. Locks are reported periodically, to catch hand-outs that were not yet applied.
   */
  takeOverdueLocks(nowMs: number): ReadonlySet<number> {
    const locks = new Set<number>()
    this.#nextDueMs = Number.POSITIVE_INFINITY
    for (const withheld of this.#withheld.values()) {
      if (withheld.dueMs <= nowMs) {
        locks.add(withheld.lock)
        withheld.isTakingBack = true
        withheld.dueMs = nowMs + STREAM_WAIT_MS
      }
      this.#nextDueMs = Math.min(this.#nextDueMs, withheld.dueMs)
    }
    return locks
  }
}
