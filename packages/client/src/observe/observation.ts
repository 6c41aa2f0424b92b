/**
 * Adapts a read to a cold Observable of deliveries. `rxjs.from` is unsuitable: it reads ahead of a slow subscriber
 * without bound, and does not notice an unsubscribe while idle.
 *
 * Invariant: at most one window of deliveries plus one batch is buffered between the read and the subscriber.
 */
import { Observable, type Subscriber } from 'rxjs'
import { callSite } from '../base/caller-error.ts'
import { cancelled } from '../base/cancellation.ts'
import { LatestMilestone } from '../base/milestone.ts'
import type { TopicRead } from '../reader/topic-read.ts'
import { Delivery, type Settlement, workLeft } from './delivery.ts'
import { DeliveryWindow, type WindowLimits, type WindowReport } from './delivery-window.ts'

export interface ObserveSource<T, K> {
  /** Starts a read that lives until its signal fires. */
  readonly open: (signal: AbortSignal) => TopicRead<T, K>
  /** Whether the read is live. Closing the client completes a live read, and fails a finite one. */
  readonly live: boolean
  /** Fires when the client is closed. */
  readonly closed: AbortSignal
}

/**
 * The cold Observable that `topic.observe()` returns. Each subscription reads independently. `ready` and `caughtUp`
 * refer to the latest subscription, and stay pending until you subscribe.
 */
export class Observation<T, K = string> extends Observable<Delivery<T, K>> {
  readonly #ready: LatestMilestone
  readonly #caughtUp: LatestMilestone

  /** Use `topic.observe()`. */
  constructor(source: ObserveSource<T, K>, limits: WindowLimits, report: WindowReport) {
    const latestReady = new LatestMilestone()
    const latestCaughtUp = new LatestMilestone()
    const fromCaller = callSite()
    super(subscriber => {
      const ready = latestReady.take()
      const caughtUp = latestCaughtUp.take()
      const abort = new AbortController()
      const window = new DeliveryWindow(limits, report)
      const { closed, live } = source
      const close = (): void => window.close()
      const reject = (reason: unknown): unknown => {
        const error = fromCaller(reason)
        ready.reject(error)
        caughtUp.reject(error)
        return error
      }
      let ended = false
      const stopped = (): void => {
        // Report the stop once per subscription, however many deliveries remain unprocessed.
        workLeft.delete(abort.signal)
        reject(cancelled(closed.aborted ? closed : abort.signal))
      }
      workLeft.set(abort.signal, stopped)
      closed.addEventListener('abort', close, { once: true })
      subscriber.add(() => {
        closed.removeEventListener('abort', close)
        // Do not abort on normal completion: handlers must still finish the delivered records.
        if (!ended) {
          abort.abort()
          stopped()
        }
        window.close()
      })
      const read = source.open(abort.signal)
      // A failed read ends the subscription, which rejects `ready` and `caughtUp`.
      read.ready.then(ready.resolve, () => {})
      deliverAll(read, subscriber, window, abort.signal, caughtUp.resolve).then(
        () => {
          if (closed.aborted && !live) subscriber.error(reject(cancelled(closed)))
          else {
            ended = !closed.aborted && !subscriber.closed
            subscriber.complete()
          }
        },
        error => {
          if (closed.aborted && live) subscriber.complete()
          else if (!subscriber.closed) subscriber.error(reject(error))
        },
      )
    })
    this.#ready = latestReady
    this.#caughtUp = latestCaughtUp
  }

  /**
   * Resolves when every partition's start offset is fixed. The subscriber receives every record appended afterwards,
   * even with `from: 'latest'`. Rejects if the subscription ends first.
   */
  get ready(): Promise<void> {
    return this.#ready.promise
  }

  /** Resolves when all records that existed at the start are settled. Rejects if the subscription ends first. */
  get caughtUp(): Promise<void> {
    return this.#caughtUp.promise
  }
}

/** Delivers a read's records to the subscriber. Returns early on unsubscribe or when the client is closed. */
async function deliverAll<T, K>(
  read: TopicRead<T, K>,
  subscriber: Subscriber<Delivery<T, K>>,
  window: DeliveryWindow,
  signal: AbortSignal,
  caughtUp: () => void,
): Promise<void> {
  let isBehind = true
  /** Number of unsettled deliveries from before the read caught up, plus one until it has caught up. */
  let backlog = 1
  const done = (settlement?: Settlement): void => {
    if (--backlog > 0) return
    // A nack may mean that the handler failed. Defer, so that its error rejects `caughtUp` first.
    if (settlement === 'nack') void Promise.resolve().then(caughtUp)
    else caughtUp()
  }
  read.caughtUp.then(
    () => {
      isBehind = false
      done()
    },
    // Ignore the rejection: the read loop below reports the same error.
    () => {},
  )
  for await (const batch of read) {
    const bytes = batch.byteLength / batch.records.length
    const isBacklog = isBehind
    const settle = (settlement: Settlement): void => {
      window.give(bytes)
      if (isBacklog) done(settlement)
    }
    if (isBacklog) backlog += batch.records.length
    for (const record of batch.records) {
      while (window.full && !window.closed) await window.waitForCapacity()
      if (window.closed) return
      window.take(bytes)
      subscriber.next(new Delivery(record, signal, settle))
    }
  }
}
