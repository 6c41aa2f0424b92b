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
 * Handles one record. Returning acknowledges the record, and throwing fails it. Use `delivery` for finer control, such
 * as its abort `signal`, `park`, or `nack` with a custom delay.
 */
export type GroupHandler<T, K> = (record: ReceivedRecord<T, K>, delivery: GroupDelivery<T, K>) => unknown

/** Options of a worker, accepted by `run()` and `consume()`. */
export interface RunOptions<T = unknown, K = unknown> {
  /** Maximum number of handlers that run concurrently. Default 1. */
  readonly concurrency?: number | undefined
  /** Called with each error that a handler throws, typically to log it. `groups.describe` shows the error too. */
  readonly onFailure?: ((error: unknown, delivery: GroupDelivery<T, K>) => unknown) | undefined
  /**
   * Writes the errors of handlers with their stacks to `console.error`, up to ten in ten seconds. Default: true without
   * `onFailure`. In `consume()`, it also applies to `processEach()`.
   */
  readonly logFailures?: boolean | undefined
  /**
   * How long handlers may continue after `stop()` before their `signal` fires. Throwing after that is not a failure:
   * the record goes to another worker. Default: no limit.
   */
  readonly stopGraceMs?: number | undefined
  /**
   * Timeout of each handler. When it expires, the attempt fails and `signal` fires with a `TimeoutError`. The record's
   * key waits until the handler has returned, for 45 s at most. Up to `concurrency` timed-out handlers may keep running
   * without blocking other keys. Default: no limit.
   */
  readonly timeoutMs?: number | undefined
}

export interface WorkerOptions {
  readonly concurrency: number | undefined
  readonly timeoutMs: number | undefined
  readonly stopGraceMs: number | undefined
  /** How long to wait for settlements to be confirmed after the last handler has ended. */
  readonly closeTimeoutMs: number
  /** Workers to stop when the client is closed. */
  readonly workers: Set<GroupWorker>
}

/** The settings and callbacks that a worker passes to its consumer group member. */
export interface WorkerLimits {
  readonly concurrency: number
  readonly timeoutMs: number
  readonly fetchesAhead: boolean
  /** Called once the consumer group exists and will receive all later appends. */
  readonly joined: () => void
  readonly failed: (error: Error) => void
  readonly worker: object
}

/** How long an abandoned worker waits for the leaders to confirm the records that it returns. */
const ABANDON_MS = 1_000

/** A running worker of a consumer group, returned by `consume().run()`. */
export class GroupWorker implements AsyncDisposable {
  /**
   * Resolves when the worker has joined its consumer group, and rejects if the worker ends first. The group receives
   * every record appended afterwards, even with `start: 'latest'`.
   */
  readonly ready: Promise<void>
  /**
   * Resolves when the worker has stopped. Rejects on a fatal error, such as a missing topic or a deleted consumer
   * group. Like any unhandled rejection, that ends the process unless you handle it.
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
   * Stops the worker gracefully: starts no more handlers, waits for running ones that have not timed out, and resolves
   * when their settlements are committed. Unstarted records go to other members immediately.
   *
   * When called from a handler, it resolves immediately; use `finished` to learn when the worker has stopped.
   *
   * @throws CANCELLED with outcome `unknown` if settlements are not confirmed in time; those records may be redelivered
   */
  stop(): Promise<void> {
    const finished = this.finish()
    if (!isCalledByHandlerOf(new Set([this]))) return finished.catch(toCaller)
    // Nothing awaits the stop, so report its failure as a warning.
    finished.catch((error: Error) => warnOnce(error.message))
    return Promise.resolve()
  }

  /** Like `stop`, but always waits for all handlers. Do not await it inside a handler. */
  finish(): Promise<void> {
    const limits = { limitMs: this.#closeTimeoutMs, graceMs: this.#stopGraceMs }
    this.#stopping ??= this.#member.stop(limits).finally(() => this.#forget())
    return this.#stopping
  }

  /**
   * Stops without waiting for handlers, and fires their signals. Their records are redelivered, but a key waits until its
   * handler has returned, for 45 s at most. Records whose settlement is unconfirmed may be redelivered too.
   */
  async abandon(): Promise<void> {
    this.#forget()
    await this.#member.leave(ABANDON_MS)
  }

  /** Calls `stop` at the end of an `await using` scope. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  #forget(): void {
    this.#workers.delete(this)
    const message = 'the worker was stopped before it joined its consumer group'
    this.#start.reject(this.#fromCaller(new MillraceError('CANCELLED', message)))
    this.#end.resolve()
  }
}
