/**
 * The bridge from a read to an Observable of deliveries. Cold: every subscription opens its own read. `rxjs.from`
 * does not fit: it pulls ahead of a slow subscriber without bound, and an idle source does not notice an unsubscribe.
 *
 * Invariant: between the read and the subscriber stand at most the window's deliveries and one batch.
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
  /** Whether it has no end: then closing the client completes it. Otherwise closing the client is an error. */
  readonly live: boolean
  /** Fires when the client is closed. */
  readonly closed: AbortSignal
}

/** Each subscription reads on its own. The promises are those of the latest one: nothing begins without `subscribe`. */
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
        // Once, however many deliveries are left.
        workLeft.delete(abort.signal)
        reject(cancelled(closed.aborted ? closed : abort.signal))
      }
      workLeft.set(abort.signal, stopped)
      closed.addEventListener('abort', close, { once: true })
      subscriber.add(() => {
        closed.removeEventListener('abort', close)
        // At the end of the topic the work on what was delivered goes on, and its results are wanted.
        if (!ended) {
          abort.abort()
          stopped()
        }
        window.close()
      })
      const read = source.open(abort.signal)
      // A read that fails ends the subscription, which rejects both.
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
   * Resolves when the start of each partition is fixed: also from `'latest'`, the subscriber gets every record that is
   * appended after that. Rejects when the subscription ends before.
   */
  get ready(): Promise<void> {
    return this.#ready.promise
  }

  /** Resolves when all records that were there at the start are settled. Rejects when the subscription ends before. */
  get caughtUp(): Promise<void> {
    return this.#caughtUp.promise
  }
}

/** Returns early when the window is closed: the subscriber or the client has gone. */
async function deliverAll<T, K>(
  read: TopicRead<T, K>,
  subscriber: Subscriber<Delivery<T, K>>,
  window: DeliveryWindow,
  signal: AbortSignal,
  caughtUp: () => void,
): Promise<void> {
  let isBehind = true
  /** Unsettled deliveries from before the read has caught up; until then, the read counts as one. */
  let backlog = 1
  const done = (settlement?: Settlement): void => {
    if (--backlog > 0) return
    // The handler may have failed: then the end of the subscription comes first.
    if (settlement === 'nack') void Promise.resolve().then(caughtUp)
    else caughtUp()
  }
  read.caughtUp.then(
    () => {
      isBehind = false
      done()
    },
    // The loop below ends for the same reason.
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
      while (window.full && !window.closed) await window.room()
      if (window.closed) return
      window.take(bytes)
      subscriber.next(new Delivery(record, signal, settle))
    }
  }
}
