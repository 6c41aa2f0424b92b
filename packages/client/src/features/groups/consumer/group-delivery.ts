/** A record handed out to a consumer group member, with the methods that settle it. */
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
import { currentRun } from './current-handler.ts'
import type { FailureLog } from './failure-log.ts'
import { failureReason } from './failure-reason.ts'
import { validReport } from './valid-report.ts'

/** Options of `delivery.nack()`. */
export interface NackOptions {
  /** Delay before redelivery, up to 49.7 days. Default: the consumer group's backoff. */
  readonly delayMs?: number | undefined
  /** The failure reason, shown by `groups.describe`. */
  readonly reason?: string | undefined
}

/** Options of `delivery.release()`. */
export interface LaterOptions {
  /**
   * Delay before redelivery, up to 49.7 days. Default 1 s, or 0 if the handler was interrupted by a stopping worker.
   */
  readonly delayMs?: number | undefined
  /** Delays all records with the same key too, even with `order: 'none'`. Needs feature level 16. Default false. */
  readonly key?: boolean | undefined
}

const LATER_MS = 1_000

/** The member-side operations through which a delivery settles its record. */
export interface RecordHolder {
  readonly results: ResultsContext
  settleWithResults(held: HandedOutRecord, results: JobResults): void
  settle(held: HandedOutRecord, outcome: HandledAs, details?: SettleDetails): void
  /** Lets the key of a timed-out handler continue. */
  handlerEnded(held: HandedOutRecord): void
  report(held: HandedOutRecord, report: Report): void
  /** Told of the errors that are passed to `fail`. Absent for a worker, which reports its failures itself. */
  readonly failureLog?: FailureLog | undefined
  /**
   * Resolves when the settlement is committed.
   * @throws RECORD_TAKEN_BACK
   */
  confirmed(held: HandedOutRecord): Promise<void>
}

/** A record handed out by a consumer group. Settle it with `ack`, `nack`, `park`, `release` or `pauseKey`. */
export class GroupDelivery<T, K = string> implements Processable<T, K> {
  /** The job's record, as the topic stores it. */
  readonly record: ReceivedRecord<T, K>
  /** The number of this attempt, starting at 1. It also counts lost workers, unlike `attemptsMax`; see `isLastAttempt`. */
  readonly attempt: number
  /**
   * A fencing token that increases with each hand-out of this key's records; records handed out together share it. A
   * store that rejects lower tokens is safe from a stale handler whose record has gone to another member.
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
   * Fires when the record is revoked or the handler times out (with a `TimeoutError`); the handler's settlement is then
   * ignored. Also fires `stopGraceMs` after the worker is asked to stop; the handler can then still save its work and
   * call `release()`.
   */
  get signal(): AbortSignal {
    return this.#held.signal
  }

  /**
   * Whether a failure of this attempt parks the record, by the group's settings at the hand-out. Undefined with nodes
   * before 0.7.0. A worker can still die, so use dead letters for a consequence that must happen.
   */
  get isLastAttempt(): boolean | undefined {
    return this.#held.isLastAttempt
  }

  /** Whether the record is parked and will not be redelivered. Valid after `nack` or `park` has been awaited. */
  get parked(): boolean {
    return this.#held.isParked
  }

  /** Whether `ack`, `nack`, `park`, `release` or `pauseKey` was called. Later calls do nothing. */
  get settled(): boolean {
    return this.#confirmation !== undefined
  }

  /**
   * Marks the record as done. Await the returned value to wait until that is durable on a majority of replicas.
   *
   * The results in `append` become readable shortly afterwards. If they cannot be appended, the record fails with that
   * reason, `onFailure` receives the error, and awaiting rejects with it. This method never throws synchronously.
   *
   * @example
   * await delivery.ack({ append: [paid.record({ key, value }), mails.record({ value: mail })] })
   * @throws RECORD_TAKEN_BACK when awaited, if the record was revoked or the handler timed out
   */
  ack(options?: AckOptions): Confirmation {
    // When `ack` is passed as a callback, its argument may be `null` or a number.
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
   * Marks the attempt as failed. The record is redelivered, and later records of its key wait for it.
   *
   * If `delayMs` is not a number from 0 to 2^32 - 1 (49.7 days), the consumer group's backoff applies instead: the
   * failure reason names the mistake, `onFailure` receives the error, and awaiting rejects with it. An unknown option
   * is reported the same way, but a valid delay still applies. This method never throws synchronously, so it is safe in
   * callbacks.
   *
   * @throws RECORD_TAKEN_BACK when awaited, if the record was revoked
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
   * Reports the handler's progress to `groups.find`, `groups.follow` and the console. A report replaces the previous
   * one, is not persisted, and ends with this attempt. Safe to call in a loop: the latest report is sent at most ten
   * times a second, when the handler awaits something. An invalid report is ignored with a warning.
   */
  report(report: Report): void {
    const valid = validReport(report, this.record.topic)
    if (valid !== undefined) this.#holder.report(this.#held, valid)
  }

  /** The error with which `ack`, `nack` or `release` rejected its options, if any. */
  get refusal(): MillraceError | undefined {
    return this.#refusal
  }

  /**
   * Parks the record until `groups.retry` or `groups.drop` is called for it. Later records of its key wait.
   * @throws RECORD_TAKEN_BACK when awaited, if the record was revoked or the handler timed out
   */
  park(reason: string): Confirmation {
    return this.#end('parked', { error: failureReason(reason) })
  }

  /**
   * Returns the record for later redelivery without counting an attempt. Later records of its key wait for it. An
   * invalid `delayMs` is reported as in `nack`, and the delay is then 1 s.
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
   * Returns the record without counting an attempt, and pauses its key until `groups.resume`. The key then continues with
   * this record. If the key was resumed, or the leader has changed, since this record was handed out, the record is only
   * returned, and its next handler decides again. Needs feature level 22.
   *
   * If the key cannot be paused, the attempt fails with that reason, `onFailure` receives the error, and awaiting rejects
   * with it.
   *
   * @throws INVALID_ARGUMENT without a key or with the order `partition`; THROTTLED at 65,536 paused keys;
   * RECORD_TAKEN_BACK; all only when awaited
   */
  pauseKey(): Confirmation {
    const putOffKey = this.record.keyBytes
    if (putOffKey !== null) return this.#end('returned', { putOffKey, isPause: true })
    const refusal = new MillraceError('INVALID_ARGUMENT', 'pauseKey(): the record has no key')
    if (!this.settled) this.#refusal = refusal
    return refused(refusal, this.#end('failed', { error: refusal.message }))
  }

  /**
   * Settles the record after its handler has thrown: nacks it, or parks it if it cannot be decoded.
   *
   * @returns false if a stopping worker had interrupted the handler; the record is then released and has not failed
   */
  fail(error: unknown): boolean {
    if (this.#held.isInterrupted) {
      this.release()
      return false
    }
    const reason = failureReason(error)
    if (isUndecodable(error)) this.park(reason)
    else this.nack({ reason })
    this.#holder.failureLog?.write(error, this)
    return true
  }

  #end(outcome: HandledAs, details?: SettleDetails): Confirmation {
    const held = this.#held
    const holder = this.#holder
    const isRefused = held.isOverdue && (outcome === 'done' || outcome === 'parked')
    if (isRefused) return new Confirmation(() => held.refused())
    // A settlement is a handler's last step. One by `onFailure` or by a listener of the signal says nothing about it.
    if (held.isOverdue && currentRun()?.overdue === this) holder.handlerEnded(held)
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
