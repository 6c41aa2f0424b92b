/** Runs a handler for the records of a consumer group until it is stopped. */
import { checkNumber, MillraceError } from '@millrace/record'
import { callSite, toCaller } from '../../../base/caller-error.ts'
import { milestone } from '../../../base/milestone.ts'
import { warnOnce } from '../../../base/warning.ts'
import type { ReceivedRecord } from '../../../reader/received-record.ts'
import type { Membership } from '../member/group-member.ts'
import { isCalledByHandlerOf } from './current-handler.ts'
import type { GroupDelivery } from './group-delivery.ts'

/**
 * The record is done when the handler is, and has failed when it throws. `delivery` is for everything else: its signal,
 * `park`, or a wait of one's own with `nack`.
 */
export type GroupHandler<T, K> = (record: ReceivedRecord<T, K>, delivery: GroupDelivery<T, K>) => unknown

export interface RunOptions<T = unknown, K = unknown> {
  /** Handlers at a time. Default 1. */
  readonly concurrency?: number | undefined
  /** Called with what a handler has thrown, for the log of the program. The description of the group shows it too. */
  readonly onFailure?: ((error: unknown, delivery: GroupDelivery<T, K>) => unknown) | undefined
  /**
   * How long handlers may go on after `stop()`, in ms, before their `signal` fires. One that throws after that has not
   * failed: its record goes to another worker. Default: as long as they need.
   */
  readonly stopGraceMs?: number | undefined
  /**
   * How long a handler may take, in ms. After that its record has failed, and its `signal` fires with a `TimeoutError`. One
   * that goes on leaves its place to the next, as long as at most `concurrency` do. Default: as long as it needs.
   */
  readonly timeoutMs?: number | undefined
}

export interface WorkerOptions {
  readonly concurrency: number | undefined
  readonly timeoutMs: number | undefined
  readonly stopGraceMs: number | undefined
  /** How long leaving may take after the last handler. */
  readonly closeTimeoutMs: number
  /** Workers that are to be stopped when the client is closed. */
  readonly workers: Set<GroupWorker>
}

/** What a worker asks of its member. */
export interface WorkerLimits {
  readonly concurrency: number
  readonly timeoutMs: number
  readonly fetchesAhead: boolean
  /** The group exists, and gets what is appended from now on. */
  readonly joined: () => void
  readonly failed: (error: Error) => void
  readonly worker: object
}

export class GroupWorker implements AsyncDisposable {
  /**
   * Resolves when the worker takes part in its group, which then exists: also one with `start: 'latest'` gets every record
   * that is appended after that. Rejects when the worker ends before.
   */
  readonly ready: Promise<void>
  /**
   * Resolves when the worker was stopped, and rejects when it cannot go on: its topic does not exist, or its group was
   * deleted. A program that does not handle that ends with the error, as with any unhandled rejection.
   */
  readonly finished: Promise<void>
  readonly #member: Membership
  readonly #closeTimeoutMs: number
  readonly #stopGraceMs: number
  readonly #start = milestone()
  readonly #end = Promise.withResolvers<void>()
  readonly #workers: Set<GroupWorker>
  readonly #fromCaller = callSite()
  #stopping: Promise<void> | undefined

  /** Use `topic.consume().run()`. */
  constructor(join: (limits: WorkerLimits) => Membership, options: WorkerOptions) {
    const { concurrency = 1, closeTimeoutMs, workers } = options
    const { timeoutMs = Number.POSITIVE_INFINITY, stopGraceMs = Number.POSITIVE_INFINITY } = options
    checkNumber('concurrency', concurrency)
    checkNumber('handlerTimeoutMs', timeoutMs, 'timeoutMs')
    checkNumber('stopGraceMs', stopGraceMs)
    this.ready = this.#start.promise
    this.finished = this.#end.promise
    this.#closeTimeoutMs = closeTimeoutMs
    this.#stopGraceMs = stopGraceMs
    this.#member = join({
      concurrency,
      timeoutMs,
      fetchesAhead: true,
      joined: () => this.#start.resolve(),
      failed: reason => {
        const error = this.#fromCaller(reason)
        workers.delete(this)
        this.#start.reject(error)
        this.#end.reject(error)
      },
      worker: this,
    })
    this.#workers = workers
    workers.add(this)
  }

  /**
   * Starts no more handlers, waits for those that run and have not reached their time limit, and resolves when their
   * results are committed. Records that were not started go to other members at once.
   *
   * A handler that calls it waits for nothing: the worker ends after that handler, and `finished` says when.
   *
   * @throws CANCELLED, with outcome unknown, when results are not confirmed in time: their records may come again
   */
  stop(): Promise<void> {
    const finished = this.finish()
    if (!isCalledByHandlerOf(new Set([this]))) return finished.catch(toCaller)
    // Nobody waits for it.
    finished.catch((error: Error) => warnOnce(error.message))
    return Promise.resolve()
  }

  /** Like `stop`, and waits for the handler that calls it, too. */
  finish(): Promise<void> {
    const limits = { limitMs: this.#closeTimeoutMs, graceMs: this.#stopGraceMs }
    this.#stopping ??= this.#member.stop(limits).finally(() => this.#forget())
    return this.#stopping
  }

  /** Leaves at once: what was not confirmed comes again, here or elsewhere. */
  async abandon(): Promise<void> {
    this.#forget()
    await this.#member.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  #forget(): void {
    this.#workers.delete(this)
    const message = 'the worker was stopped before it took part in its group'
    this.#start.reject(this.#fromCaller(new MillraceError('CANCELLED', message)))
    this.#end.resolve()
  }
}
