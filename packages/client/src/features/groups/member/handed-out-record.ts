/** A record that a handler is given, until the leader has answered what became of it. */
import { MillraceError } from '@millrace/record'
import type { RecordColumns } from '../../../reader/received-record.ts'
import type { JobResults } from '../../results/job-results.ts'
import { HeldRecord } from './held-record.ts'

/** Records that are stored together. */
export interface StoredRun {
  readonly baseOffset: number
  readonly columns: RecordColumns
  readonly timestamp: number
}

export class HandedOutRecord extends HeldRecord {
  /** Until a handler is given it. */
  #run: StoredRun | undefined
  /** Whether the leader has parked it: it does not come again. */
  isParked = false
  /** Settles the record when its handler has reached its time limit. */
  onOverdue: ((reason: DOMException) => void) | undefined = undefined
  /** What its acknowledgement appends. */
  results: JobResults | undefined = undefined
  /** Why its results were not accepted, by this client or by the leader. */
  refusal: MillraceError | undefined = undefined
  onRefused: ((refusal: MillraceError) => void) | undefined = undefined
  #isOverdue = false
  #isOver = false
  #error: MillraceError | undefined = undefined
  /** Made when somebody waits. */
  #answer: PromiseWithResolvers<void> | undefined = undefined
  /** Made when it is asked for: most handlers never do. */
  #abort: AbortController | undefined = undefined
  #reason: DOMException | undefined = undefined

  constructor(run: StoredRun, fence: number, offset: number, lock: number, attempt: number) {
    super(fence, offset, lock, attempt)
    this.#run = run
  }

  /** To be called once, for the handler. It is not kept: many results wait for an answer, and values can be large. */
  takeRun(): StoredRun {
    const run = this.#run!
    this.#run = undefined
    return run
  }

  /** False once a handler was given the record. */
  hasKey(key: Uint8Array): boolean {
    const own = this.#run?.columns.key(this.offset - this.#run.baseOffset)
    return own?.length === key.length && own.every((byte, at) => byte === key[at])
  }

  /** Fires when the handler is to stop. */
  get signal(): AbortSignal {
    this.#abort ??= new AbortController()
    if (this.#reason !== undefined) this.#abort.abort(this.#reason)
    return this.#abort.signal
  }

  /** Whether the handler was told to stop although the record is still this member's. */
  get isInterrupted(): boolean {
    return this.#reason !== undefined && !this.#isOver
  }

  /** Whether the handler has reached its time limit, so that what it says about the record does not count. */
  get isOverdue(): boolean {
    return this.#isOverdue
  }

  /** Tells the handler to stop. */
  interrupt(why: string): void {
    this.#interrupt(new DOMException(why, 'AbortError'))
  }

  /** The handler has reached its time limit. The record is settled first: a listener of the signal must not do it. */
  expire(reason: DOMException): void {
    this.#isOverdue = true
    this.onOverdue?.(reason)
    this.#interrupt(reason)
  }

  /** The leader has taken in what the handler has made of it. */
  confirm(): void {
    this.#end(undefined)
  }

  /** Its results are not appended, and it has failed. */
  refuse(refusal: MillraceError): void {
    this.refusal = refusal
    this.onRefused?.(refusal)
  }

  /** Nobody can say any more whether its results count. */
  doubt(): void {
    const message = `it is not known whether record ${this.offset} counts with these results or those of another attempt`
    this.#end(new MillraceError('RECORD_TAKEN_BACK', message, { outcome: 'unknown' }))
  }

  /** The record was taken away: its result does not count. */
  lose(): void {
    // Nobody knows of it.
    if (this.#run !== undefined) return
    if (this.outcome === undefined) this.interrupt('the record was taken away')
    this.#end(this.#takenBack())
  }

  /** The member cannot hear any more whether the result counts. */
  abandon(): void {
    if (this.outcome === undefined) {
      this.lose()
      return
    }
    const message = `it is not known whether the result of record ${this.offset} counts: it may come again`
    this.#end(new MillraceError('RECORD_TAKEN_BACK', message, { outcome: 'unknown' }))
  }

  /** The answer to an overdue handler. @throws RECORD_TAKEN_BACK */
  async refused(): Promise<never> {
    throw this.#takenBack()
  }

  /** Resolves when the result counts. @throws RECORD_TAKEN_BACK, or why its results were refused */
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
    const message = `record ${this.offset} was taken away from this member: its result does not count`
    return new MillraceError('RECORD_TAKEN_BACK', message)
  }

  #end(error: MillraceError | undefined): void {
    if (this.#isOver) return
    this.#isOver = true
    // What was given back is not this member's either way. A listener of the signal may do it, and its error would end Node.
    if (this.outcome !== 'returned') this.#error = error
    this.#answer?.resolve()
  }
}
