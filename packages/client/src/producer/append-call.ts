/** The promises that append calls return, one per call. */
import { MillraceError, type Outcome } from '@millrace/record'
import { toCaller } from '../base/caller-error.ts'
import type { Appended } from './append-input.ts'
import type { AppendWaiter, StoredRecord } from './append-waiter.ts'

/** The pending result of a single-record append. */
export class AppendOne implements AppendWaiter {
  readonly promise: Promise<StoredRecord>
  #resolve!: (position: StoredRecord | Promise<never>) => void
  #hasFailed = false
  #forget: (() => void) | null = null
  readonly #ended: (() => void) | undefined

  /** @param ended called when the record is no longer in flight, which may be after the caller has cancelled */
  constructor(ended?: () => void) {
    this.#ended = ended
    this.promise = new Promise(resolve => {
      this.#resolve = resolve
    })
  }

  stored(_index: number, position: StoredRecord): void {
    this.#ended?.()
    this.#forget?.()
    this.#resolve(position)
  }

  failed(_index: number, error: MillraceError): void {
    this.#ended?.()
    this.#fail(error)
  }

  #fail(error: MillraceError): void {
    this.#forget?.()
    // A cancelled call has already been rejected, so ignore later failures.
    if (this.#hasFailed) return
    this.#hasFailed = true
    this.#resolve(toCaller(error))
  }

  /**
   * Cancels the call when `signal` fires.
   *
   * @param drop withdraws records, and returns the indexes of those that are certainly not stored
   */
  watch(signal: AbortSignal, drop: (waiter: AppendWaiter) => readonly number[]): void {
    const abort = (): void => {
      if (drop(this).length > 0) this.failed(0, cancellationError(signal, true))
      else this.#fail(cancellationError(signal, false))
    }
    signal.addEventListener('abort', abort, { once: true })
    this.#forget = () => signal.removeEventListener('abort', abort)
  }
}

function cancellationError(signal: AbortSignal, isDropped: boolean): MillraceError {
  const outcome: Outcome = isDropped ? 'not_stored' : 'unknown'
  const when = isDropped ? 'before it was sent' : 'after it was sent'
  return new MillraceError('CANCELLED', `the call was cancelled ${when}`, { outcome, cause: signal.reason })
}

/** Converts an exception thrown before a record was queued into the append's error. Nothing was stored. */
export function refusalOf(reason: unknown): MillraceError {
  if (reason instanceof MillraceError) return reason
  return new MillraceError('INTERNAL', `the record was not accepted: ${String(reason)}`, {
    cause: reason,
    outcome: 'not_stored',
  })
}

/** Copies an error that occurred before the records were sent, with outcome `not_stored`. */
export function notStored(error: MillraceError): MillraceError {
  const { code, message, details, retryable } = error
  return new MillraceError(code, message, { cause: error, outcome: 'not_stored', details, retryable })
}

/** The error of `appendMany`. It has the code of the first failure, and each record's outcome in `results`. */
export class AppendManyError extends MillraceError {
  /** Each record's stored position or error, in input order. */
  readonly results: readonly (Appended | MillraceError)[]

  constructor(first: MillraceError, results: readonly (Appended | MillraceError)[]) {
    const count = results.length
    const errors = results.filter(result => result instanceof MillraceError)
    const unknown = errors.filter(error => error.outcome === 'unknown').length
    const stored = count - errors.length
    const notStored = errors.length - unknown
    const counts = `of ${count} records ${stored} stored, ${notStored} not stored, ${unknown} unknown`
    super(first.code, `${first.message} (${counts})`, {
      cause: first,
      outcome: notStored === count ? 'not_stored' : 'unknown',
      details: { ...first.details, stored, notStored, unknown },
    })
    this.results = results
  }

  /** Makes `instanceof` recognize errors from another copy of the SDK too. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof MillraceError && 'results' in value
  }
}

/** The pending result of a multi-record append. */
export class AppendMany implements AppendWaiter {
  readonly promise: Promise<Appended[]>
  readonly #count: number
  /** The partition and offset of each stored record, by its index in the call. */
  readonly #stored: Appended[]
  readonly #errors = new Map<number, MillraceError>()
  #open: number
  #resolve!: (appended: Appended[] | Promise<never>) => void
  #forget: (() => void) | null = null

  constructor(count: number) {
    this.#count = count
    this.#stored = new Array(count)
    this.#open = count
    this.promise = new Promise(resolve => {
      this.#resolve = resolve
    })
    if (count === 0) this.#resolve([])
  }

  stored(index: number, position: StoredRecord): void {
    // The record has already been reported as cancelled.
    if (this.#errors.has(index)) return
    this.#stored[index] = position
    this.#settleOne()
  }

  failed(index: number, error: MillraceError): void {
    if (this.#errors.has(index) || this.#stored[index] !== undefined) return
    this.#errors.set(index, error)
    this.#settleOne()
  }

  /** Fails the record at `index` and all later ones, none of which was queued. */
  refuseFrom(index: number, reason: unknown): void {
    const error = refusalOf(reason)
    for (let at = index; at < this.#count; at++) this.failed(at, error)
  }

  /** Cancels the call when `signal` fires. Unsent records fail as `not_stored`, and sent ones as `unknown`. */
  watch(signal: AbortSignal, drop: (waiter: AppendWaiter) => readonly number[]): void {
    if (this.#open === 0) return
    const abort = (): void => {
      const dropped = drop(this)
      if (dropped.length > 0) {
        const error = cancellationError(signal, true)
        for (const index of dropped) this.failed(index, error)
      }
      if (this.#open === 0) return
      const error = cancellationError(signal, false)
      for (let index = 0; index < this.#count; index++) this.failed(index, error)
    }
    signal.addEventListener('abort', abort, { once: true })
    this.#forget = () => signal.removeEventListener('abort', abort)
  }

  #settleOne(): void {
    if (--this.#open > 0) return
    this.#forget?.()
    const [first] = this.#errors.values()
    if (first === undefined) {
      this.#resolve(this.#stored)
      return
    }
    const results = Array.from(this.#stored, (position, index) => this.#errors.get(index) ?? position)
    this.#resolve(toCaller(new AppendManyError(first, results)))
  }
}
