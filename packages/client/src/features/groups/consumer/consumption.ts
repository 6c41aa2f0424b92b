/** `consume()`: an observable of deliveries, or a worker that runs a handler for each record. */
import { checkOptions, MillraceError } from '@millrace/record'
import { Observable } from 'rxjs'
import { captureScope, copyOf } from '../../../base/async-context.ts'
import { callSite } from '../../../base/caller-error.ts'
import { LatestMilestone } from '../../../base/milestone.ts'
import { FailureLog } from './failure-log.ts'
import type { GroupDelivery } from './group-delivery.ts'
import { type GroupHandler, GroupWorker, type RunOptions } from './group-worker.ts'
import { HandlerCalls } from './handler-calls.ts'
import { type ConsumeOptions, type ConsumerScope, type Join, RUN_OPTIONS } from './join-topic.ts'

const WINDOW = 32

/**
 * The result of `consume()`. Call `run` to start a worker, or subscribe to receive deliveries. Each subscription is a
 * separate member of the consumer group, and leaves it on unsubscribe.
 */
export class Consumption<T, K = string> extends Observable<GroupDelivery<T, K>> {
  readonly #join: Join<T, K>
  readonly #scope: ConsumerScope
  readonly #group: string
  readonly #ready: LatestMilestone
  /** Default options of `run`. Typed with `never` so that `Topic<T>` stays assignable to `Topic<unknown>`. */
  readonly #defaults: RunOptions<never, never>

  /** Use `topic.consume()` or `client.consume()`. */
  constructor(scope: ConsumerScope, join: Join<T, K>, options: ConsumeOptions<T, K>) {
    const { window = WINDOW } = options
    const runOnly = Object.keys(RUN_OPTIONS).filter(
      option => option !== 'logFailures' && options[option as keyof RunOptions] !== undefined,
    )
    const logsFailures = checkedLogFailures(options.logFailures ?? true)
    const { closed } = scope.reader
    const latest = new LatestMilestone()
    const fromCaller = callSite()
    super(subscriber => {
      const ready = latest.take()
      const fail = (reason: Error): void => {
        const error = fromCaller(reason)
        ready.reject(error)
        subscriber.error(error)
      }
      if (runOnly.length > 0) {
        const why = 'applies only to run(); with subscribe(), use an operator such as processEach()'
        fail(new MillraceError('INVALID_ARGUMENT', `option ${runOnly[0]} of consume() ${why}`))
        return undefined
      }
      const complete = (): void => subscriber.complete()
      const origin = captureScope()
      const member = join({
        concurrency: window,
        fetchesAhead: false,
        deliver: delivery => copyOf(origin).runInAsyncScope(subscriber.next, subscriber, delivery),
        failureLog: logsFailures ? new FailureLog(options.group) : undefined,
        joined: ready.resolve,
        failed: error => (closed.aborted ? complete() : fail(error)),
      })
      closed.addEventListener('abort', complete, { once: true })
      return () => {
        closed.removeEventListener('abort', complete)
        ready.reject(
          fromCaller(new MillraceError('CANCELLED', 'the subscription ended before it joined its consumer group')),
        )
        const left = member.leave(scope.closeTimeoutMs).finally(() => scope.leaving.delete(left))
        scope.leaving.add(left)
      }
    })
    this.#join = join
    this.#scope = scope
    this.#group = options.group
    this.#defaults = options
    this.#ready = latest
  }

  /**
   * Resolves when the latest subscription or worker has joined its consumer group, and rejects if it ends first. The
   * group receives every record appended afterwards, even with `start: 'latest'`. Stays pending until you call
   * `subscribe` or `run`.
   */
  get ready(): Promise<void> {
    return this.#ready.promise
  }

  /**
   * Starts a worker that calls `handler` for each record, up to `concurrency` at a time and by default in order per
   * key. If the handler throws, the record is redelivered after a backoff.
   *
   * @param options override the options given to `consume`
   * @throws INVALID_ARGUMENT naming the option
   */
  run(handler: GroupHandler<T, K>, options: RunOptions<T, K> = {}): GroupWorker {
    if (typeof handler !== 'function') throw new MillraceError('INVALID_ARGUMENT', 'run takes a function')
    checkOptions('run()', options, Object.keys(RUN_OPTIONS))
    const {
      concurrency = this.#defaults.concurrency,
      onFailure = this.#defaults.onFailure as RunOptions<T, K>['onFailure'],
      logFailures = this.#defaults.logFailures ?? onFailure === undefined,
      stopGraceMs = this.#defaults.stopGraceMs,
      timeoutMs = this.#defaults.timeoutMs,
    } = options
    const { closeTimeoutMs, workers, runs, tracing } = this.#scope
    const group = this.#group
    const log = checkedLogFailures(logFailures) ? new FailureLog(group) : undefined
    const traced: GroupHandler<T, K> =
      tracing === undefined
        ? handler
        : (record, delivery) => {
            const { topic, partition, headers } = record
            return tracing.handle({ topic, group, partition, headers }, () => handler(record, delivery))
          }
    const worker = new GroupWorker(
      ({ worker: caller, ...limits }) => {
        const calls = new HandlerCalls(traced, caller, { onFailure, log }, runs)
        return this.#join({
          ...limits,
          deliver: (delivery, held, ended) => calls.start(delivery, held, ended),
          failed: error => {
            runs.deleteWorker(caller)
            limits.failed(error)
          },
        })
      },
      { concurrency, stopGraceMs, timeoutMs, closeTimeoutMs, workers },
    )
    this.#ready.take().resolve(worker.ready)
    return worker
  }
}

function checkedLogFailures(value: unknown): boolean {
  if (typeof value === 'boolean') return value
  throw new MillraceError('INVALID_ARGUMENT', 'logFailures: must be true or false')
}
