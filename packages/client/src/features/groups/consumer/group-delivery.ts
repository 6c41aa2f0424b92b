/** A record that a consumer group has given to this member. */
import { checkOptions, isInRange, MillraceError, optionsError, outOfRange } from '@millrace/record'
import { warnOnce } from '../../../base/warning.ts'
import type { Processable } from '../../../observe/delivery.ts'
import { isUndecodable } from '../../../observe/undecodable.ts'
import { refusalOf } from '../../../producer/append-call.ts'
import type { ReceivedRecord } from '../../../reader/received-record.ts'
import { JobResults } from '../../results/job-results.ts'
import type { AckOptions } from '../../results/outgoing-record.ts'
import type { ResultsContext } from '../../results/results-context.ts'
import type { HandedOutRecord } from '../member/handed-out-record.ts'
import type { HandledAs, SettleDetails } from '../member/held-record.ts'
import type { Report } from '../member/report-queue.ts'
import { Confirmation } from './confirmation.ts'
import { failureReason } from './failure-reason.ts'
import { validReport } from './valid-report.ts'

export interface NackOptions {
  /** When the record comes again, in ms, up to 49.7 days. Default: by the backoff of the group. */
  readonly delayMs?: number | undefined
  /** Shown where the group is described. */
  readonly reason?: string | undefined
}

export interface LaterOptions {
  /** When the record comes again, in ms, up to 49.7 days. Default: 1 s; at once where the worker is being stopped. */
  readonly delayMs?: number | undefined
  /** Whether all records of its key wait as long, also with `order: 'none'`. Needs feature level 16. Default: false. */
  readonly key?: boolean | undefined
}

const LATER_MS = 1_000

/** Where a record is held. */
export interface RecordHolder {
  readonly results: ResultsContext
  settleWithResults(held: HandedOutRecord, results: JobResults): void
  settle(held: HandedOutRecord, outcome: HandledAs, details?: SettleDetails): void
  report(held: HandedOutRecord, report: Report): void
  /** Resolves when the result counts. @throws RECORD_TAKEN_BACK */
  confirmed(held: HandedOutRecord): Promise<void>
}

export class GroupDelivery<T, K = string> implements Processable<T, K> {
  readonly record: ReceivedRecord<T, K>
  /** 1 for the first one. */
  readonly attempt: number
  /**
   * Rises with every hand-out of records of this key; those that came together have the same one. A store that refuses a
   * lower one is safe from a handler that goes on although its record was given to somebody else.
   */
  readonly fence: number
  readonly #held: HandedOutRecord
  readonly #holder: RecordHolder
  #confirmation: Confirmation | undefined
  #refusal: MillraceError | undefined

  constructor(record: ReceivedRecord<T, K>, held: HandedOutRecord, holder: RecordHolder) {
    this.record = record
    this.attempt = held.attempt
    this.fence = held.fence
    this.#held = held
    this.#holder = holder
  }

  /**
   * Fires when the record is no longer this member's, or when the handler has reached its time limit (a `TimeoutError`), so
   * that its result does not count any more; and, with `stopGraceMs`, when the worker is being stopped: then there is time
   * to save the work and to call `release()`.
   */
  get signal(): AbortSignal {
    return this.#held.signal
  }

  /** Whether the record is kept aside, and does not come again. Known once `nack` or `park` was awaited. */
  get parked(): boolean {
    return this.#held.isParked
  }

  /** Whether `ack`, `nack`, `park` or `release` was called. Later calls do nothing. */
  get settled(): boolean {
    return this.#confirmation !== undefined
  }

  /**
   * Done. Waiting for the result (`await delivery.ack()`) waits until that is on the disks of a majority.
   *
   * Results in `append` can be read a moment after that. Where they cannot be appended, the record has failed: its reason says
   * why, `onFailure` gets the error, and waiting rejects with it. Nothing is thrown here, as with `nack`.
   *
   * @example
   * await delivery.ack({ append: [paid.record({ key, value }), mails.record({ value: mail })] })
   * @throws RECORD_TAKEN_BACK where somebody waits and the record was no longer this member's, or the handler had reached
   *   its time limit; also `park`, and `nack` where the record was taken away
   */
  ack(options?: AckOptions): Confirmation {
    // As a callback it may get `null` or a number.
    if (typeof options !== 'object' || options === null || this.#held.isOverdue) return this.#end('done')
    const held = this.#held
    const holder = this.#holder
    let results: JobResults
    try {
      checkOptions('ack()', options, ['append'])
      const { append = [] } = options
      if (Array.isArray(append) && append.length === 0) return this.#end('done')
      if (this.settled) throw settledBefore(this.record.topic)
      results = new JobResults(holder.results, append)
      results.trace(() => held.confirmed())
    } catch (reason) {
      const refusal = refusalOf(reason)
      if (this.settled) warnOnce(refusal.message)
      else this.#refusal = refusal
      return refused(refusal, this.#end('failed', { error: refusal.message }))
    }
    this.#confirmation = new Confirmation(() => holder.confirmed(held))
    holder.settleWithResults(held, results)
    return this.#confirmation
  }

  /**
   * Failed: the record comes again, and later records of its key wait for it.
   *
   * A `delayMs` that is no number, negative, or above 2^32 - 1 (49.7 days) is refused: the record comes again by the backoff
   * of the group, its reason says why, `onFailure` gets the error, and waiting for the result rejects with it. An unknown
   * option is reported in the same way, and a delay beside it counts. Nothing is thrown here, since this may be a callback,
   * where an error would end the program.
   */
  nack(options: NackOptions = {}): Confirmation {
    const { delayMs, reason } = options ?? {}
    const refusal = optionsError('nack()', options, ['delayMs', 'reason']) ?? delayError(delayMs)
    const error = reason === undefined ? undefined : failureReason(reason)
    const delay = delayMs !== undefined && isInRange('delayMs', delayMs) && { delayMs }
    if (refusal === undefined) return this.#end('failed', { ...delay, ...(error !== undefined && { error }) })
    if (!this.settled) this.#refusal = refusal
    return refused(refusal, this.#end('failed', { ...delay, error: [refusal.message, error ?? []].flat().join('; ') }))
  }

  /**
   * Says how far the handler is, for `groups.find`, `groups.follow` and the console. It replaces the last report, is not
   * stored, and ends with this attempt. It may be called in a loop: the latest one leaves at most ten times a second, when
   * the handler awaits something. A wrong one is left out with a warning; nothing is thrown.
   */
  report(report: Report): void {
    const valid = validReport(report, this.record.topic)
    if (valid !== undefined) this.#holder.report(this.#held, valid)
  }

  /** Why `ack`, `nack` or `release` has not taken its options. */
  get refusal(): MillraceError | undefined {
    return this.#refusal
  }

  /** Keeps the record aside until somebody releases it; its key goes on. */
  park(reason: string): Confirmation {
    return this.#end('parked', { error: failureReason(reason) })
  }

  /**
   * Gives the record back as it was, to come again later: that counts no attempt. Later records of its key wait for it. A
   * delay is refused as that of `nack`; the record comes again after 1 s then.
   */
  release(options: LaterOptions = {}): Confirmation {
    const { delayMs = this.#held.isInterrupted ? 0 : LATER_MS, key = false } = options ?? {}
    const refusal = optionsError('release()', options, ['delayMs', 'key']) ?? delayError(delayMs) ?? keyError(key)
    const waitMs = isInRange('delayMs', delayMs) ? delayMs : LATER_MS
    const putOffKey = key === true && this.record.keyBytes
    const details = waitMs > 0 ? { delayMs: waitMs, ...(putOffKey && { putOffKey }) } : {}
    if (refusal === undefined) return this.#end('returned', details)
    if (!this.settled) this.#refusal = refusal
    return refused(refusal, this.#end('returned', details))
  }

  /**
   * The handler has thrown. What cannot be decoded now cannot be decoded later: it is parked.
   *
   * @returns false where the handler was told to stop because its worker does: that is no failure
   */
  fail(error: unknown): boolean {
    if (this.#held.isInterrupted) {
      this.release()
      return false
    }
    const reason = failureReason(error)
    if (isUndecodable(error)) this.park(reason)
    else this.nack({ reason })
    return true
  }

  #end(outcome: HandledAs, details?: SettleDetails): Confirmation {
    const held = this.#held
    const holder = this.#holder
    const isRefused = held.isOverdue && (outcome === 'done' || outcome === 'parked')
    if (isRefused) return new Confirmation(() => held.refused())
    if (this.#confirmation === undefined) {
      this.#confirmation = new Confirmation(() => holder.confirmed(held))
      holder.settle(held, outcome, details)
    }
    return this.#confirmation
  }
}

function settledBefore(topic: string): MillraceError {
  const message = `ack({ append }) for a record of ${topic} that was settled before, by a call or by the end of its handler`
  return new MillraceError('INVALID_ARGUMENT', `${message}: these results are not appended`)
}

function delayError(delayMs: unknown): MillraceError | undefined {
  return delayMs === undefined || isInRange('delayMs', delayMs) ? undefined : outOfRange('delayMs', delayMs)
}

function keyError(key: unknown): MillraceError | undefined {
  return typeof key === 'boolean' ? undefined : new MillraceError('INVALID_ARGUMENT', 'key: must be true or false')
}

function refused(refusal: MillraceError, settled: Confirmation): Confirmation {
  return new Confirmation(async () => {
    await settled
    throw refusal
  })
}
