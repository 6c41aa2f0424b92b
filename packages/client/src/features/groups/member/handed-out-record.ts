/** A {@link HeldRecord} with its decoded data, and the promise of its confirmed settlement. */

import { MillraceError } from '@millrace/record'
import type { RecordColumns } from '../../../reader/received-record.ts'
import type { JobResults } from '../../results/job-results.ts'
import { HeldRecord } from './held-record.ts'

/** The decoded batch that contains a handed-out record. */
export interface StoredRun {
  /** A record's offset minus its index in `columns`. */
  readonly baseOffset: number
  readonly columns: RecordColumns
  readonly timestamp: number
}

export class HandedOutRecord extends HeldRecord {
  /** The record's batch. Cleared when a handler receives the record. */
  #run: StoredRun | undefined
  /** Whether a failure would park the record. Undefined if the leader is too old to say. */
  isLastAttempt: boolean | undefined = undefined
  /** Whether the record may count towards its group's `keyConcurrency`. */
  isKeyLimited = false
  /** For a record that a lost member was handling, how many more such losses park it. */
  crashesLeft: number | undefined = undefined
  /** Whether the leader has parked the record. */
  isParked = false
  /** Settles the record when its handler times out. */
  onOverdue: ((reason: DOMException) => void) | undefined = undefined
  /** The results that the record's acknowledgement appends. */
  results: JobResults | undefined = undefined
  /** Why the client or the leader rejected the record's results. */
  refusal: MillraceError | undefined = undefined
  onRefused: ((refusal: MillraceError) => void) | undefined = undefined
  #isOverdue = false
  #isOver = false
  #error: MillraceError | undefined = undefined
  /** The promise of the leader's confirmation of the settlement. Created only when a caller awaits it. */
  #answer: PromiseWithResolvers<void> | undefined = undefined
  /** The handler's abort controller. Created lazily, since most handlers never use the signal. */
  #abort: AbortController | undefined = undefined
  #reason: DOMException | undefined = undefined

  constructor(run: StoredRun, fence: number, offset: number, lock: number, attempt: number) {
    super(fence, offset, lock, attempt)
    this.#run = run
  }

  /**
   * Returns the record's batch and drops the reference, so that unconfirmed settlements do not retain large values.
   * Call it only once.
   */
  takeRun(): StoredRun {
    const run = this.#run!
    this.#run = undefined
    return run
  }

  /** Whether the record has this key. Always false once a handler has received the record. */
  hasKey(key: Uint8Array): boolean {
    const own = this.#run?.columns.key(this.offset - this.#run.baseOffset)
    return own?.length === key.length && own.every((byte, at) => byte === key[at])
  }

  /** Whether other records of its key or partition wait for as long as the member holds this one. */
  get holdsKey(): boolean {
    return this.lock !== 0 || this.isKeyLimited
  }

  /** Fires when the handler should stop. */
  get signal(): AbortSignal {
    this.#abort ??= new AbortController()
    if (this.#reason !== undefined) this.#abort.abort(this.#reason)
    return this.#abort.signal
  }

  /** Whether the handler's signal has fired while the member still holds the record. */
  get isInterrupted(): boolean {
    return this.#reason !== undefined && !this.#isOver
  }

  /** Whether the handler has timed out, so that its settlement is ignored. */
  get isOverdue(): boolean {
    return this.#isOverdue
  }

  /** Fires the handler's abort signal. */
  interrupt(why: string): void {
    this.#interrupt(new DOMException(why, 'AbortError'))
  }

  /**
   * Handles a handler timeout. Fails the record before firing the signal, so that no abort listener can settle it
   * first.
   */
  expire(reason: DOMException): void {
    this.#isOverdue = true
    this.onOverdue?.(reason)
    this.#interrupt(reason)
  }

  /** Records that the leader has confirmed the settlement. */
  confirm(): void {
    this.#end(undefined)
  }

  /** Records that the results were rejected, which fails the record. */
  refuse(refusal: MillraceError): void {
    this.refusal = refusal
    this.onRefused?.(refusal)
  }

  /** Ends a handed-out record's delivery with an unknown outcome: its results may or may not have been appended. */
  endUnknown(): void {
    const message = `it is not known whether record ${this.offset} was committed with these results or those of another attempt`
    this.#end(new MillraceError('RECORD_TAKEN_BACK', message, { outcome: 'unknown' }))
  }

  /** Marks the record as revoked, so that its settlement is ignored. */
  lose(): void {
    // No handler has received the record, so there is nobody to notify.
    if (this.#run !== undefined) return
    if (this.outcome === undefined) this.interrupt('the record was taken back')
    this.#end(this.#takenBack())
  }

  /**
   * Ends the record's delivery when the leader's confirmation can no longer arrive. A pending settlement gets the
   * outcome `unknown`.
   */
  abandon(): void {
    if (this.outcome === undefined) {
      this.lose()
      return
    }
    const message = `it is not known whether the settlement of record ${this.offset} was committed: it may be redelivered`
    this.#end(new MillraceError('RECORD_TAKEN_BACK', message, { outcome: 'unknown' }))
  }

  /**
   * Rejects the settlement of a timed-out handler.
   * @throws RECORD_TAKEN_BACK
   */
  async refused(): Promise<never> {
    throw this.#takenBack()
  }

  /**
   * Resolves when the settlement is committed.
   * @throws RECORD_TAKEN_BACK, or the error that rejected the results
   */
  async confirmed(): Promise<void> {
    if (!this.#isOver) {
      this.#answer ??= Promise.withResolvers<void>()
      await this.#answer.promise
    }
    const error = this.refusal ?? this.#error
    if (error !== undefined) throw error
  }

  #interrupt(reason: DOMException): void {
    this.#reason ??= reason
    this.#abort?.abort(this.#reason)
  }

  #takenBack(): MillraceError {
    const message = `record ${this.offset} was taken back from this member: its settlement is ignored`
    return new MillraceError('RECORD_TAKEN_BACK', message)
  }

  #end(error: MillraceError | undefined): void {
    if (this.#isOver) return
    this.#isOver = true
    // A release never fails, since the member loses the record either way. It may run in an abort listener, where an
    // error would crash Node.
    if (this.outcome !== 'returned') this.#error = error
    this.#answer?.resolve()
  }
}
