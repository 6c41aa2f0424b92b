/** Promises of appends: one per call, for one record or for many. */
import { MillraceError, type Outcome } from '@millrace/record'
import { toCaller } from '../base/caller-error.ts'
import type { AppendWaiter, StoredRecord } from './append-batch.ts'
import type { Appended } from './append-input.ts'

/** Waits for one record. */
export class AppendOne implements AppendWaiter {
  readonly promise: Promise<StoredRecord>
  #resolve!: (place: StoredRecord | Promise<never>) => void
  #hasFailed = false
  #forget: (() => void) | null = null
  readonly #ended: (() => void) | undefined

  /** @param ended is called when the record is not under way any more, which may be after its caller has given up */
  constructor(ended?: () => void) {
    this.#ended = ended
    this.promise = new Promise(resolve => {
      this.#resolve = resolve
    })
  }

  stored(_index: number, place: StoredRecord): void {
    this.#ended?.()
    this.#forget?.()
    this.#resolve(place)
  }

  failed(_index: number, error: MillraceError): void {
    this.#ended?.()
    this.#fail(error)
  }

  #fail(error: MillraceError): void {
    this.#forget?.()
    // A caller that gave up has its error, and what the cluster says later is nobody's.
    if (this.#hasFailed) return
    this.#hasFailed = true
    this.#resolve(toCaller(error))
  }

  /**
   * Ends the wait when `signal` fires.
   *
   * @param drop takes records back, and returns the indexes of those that are certainly not stored
   */
  watch(signal: AbortSignal, drop: (waiter: AppendWaiter) => readonly number[]): void {
    const abort = (): void => {
      if (drop(this).length > 0) this.failed(0, gaveUp(signal, true))
      else this.#fail(gaveUp(signal, false))
    }
    signal.addEventListener('abort', abort, { once: true })
    this.#forget = () => signal.removeEventListener('abort', abort)
  }
}

function gaveUp(signal: AbortSignal, isDropped: boolean): MillraceError {
  const outcome: Outcome = isDropped ? 'not_stored' : 'unknown'
  const when = isDropped ? 'before it was sent' : 'after it was sent'
  return new MillraceError('CANCELLED', `the caller gave up ${when}`, { outcome, cause: signal.reason })
}

/** What was thrown before a record was taken, as the error of its append: nothing was stored. */
export function refusalOf(reason: unknown): MillraceError {
  if (reason instanceof MillraceError) return reason
  return new MillraceError('INTERNAL', `the record was not taken: ${String(reason)}`, {
    cause: reason,
    outcome: 'not_stored',
  })
}

/** An error of something that came before the records were sent, as the error of their append. */
export function notStored(error: MillraceError): MillraceError {
  const { code, message, details, retryable } = error
  return new MillraceError(code, message, { cause: error, outcome: 'not_stored', details, retryable })
}

/** The error of a call with many records: the first one, with what became of each record. */
export class AppendManyError extends MillraceError {
  /** One per record, in the order given: where it was stored, or why it was not. */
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

  static override [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof MillraceError && 'results' in value
  }
}

/** Waits for many records of one call. */
export class AppendMany implements AppendWaiter {
  readonly promise: Promise<Appended[]>
  readonly #count: number
  /** By the index of their records, as are the errors. */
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

  stored(index: number, place: StoredRecord): void {
    // The caller gave up before.
    if (this.#errors.has(index)) return
    this.#stored[index] = place
    this.#settleOne()
  }

  failed(index: number, error: MillraceError): void {
    if (this.#errors.has(index) || this.#stored[index] !== undefined) return
    this.#errors.set(index, error)
    this.#settleOne()
  }

  /** Nothing was taken of this record and those behind it. */
  refuseFrom(index: number, reason: unknown): void {
    const error = refusalOf(reason)
    for (let at = index; at < this.#count; at++) this.failed(at, error)
  }

  /** Ends the wait when `signal` fires; as for one record. */
  watch(signal: AbortSignal, drop: (waiter: AppendWaiter) => readonly number[]): void {
    if (this.#open === 0) return
    const abort = (): void => {
      const dropped = drop(this)
      if (dropped.length > 0) {
        const error = gaveUp(signal, true)
        for (const index of dropped) this.failed(index, error)
      }
      if (this.#open === 0) return
      const error = gaveUp(signal, false)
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
    const results = Array.from(this.#stored, (place, index) => this.#errors.get(index) ?? place)
    this.#resolve(toCaller(new AppendManyError(first, results)))
  }
}
