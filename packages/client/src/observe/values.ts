/** The RxJS operator that maps received records to their values. */
import { checkOptions } from '@millrace/record'
import { Observable, type OperatorFunction } from 'rxjs'
import type { Delivery } from './delivery.ts'
import { isUndecodable, type UndecodableHandler } from './undecodable.ts'

/** Options of `values()`. */
export interface ValuesOptions<T> {
  /**
   * Receives each record whose value cannot be decoded; the record is then skipped. By default the observable errors.
   */
  readonly undecodable?: UndecodableHandler<T, unknown> | undefined
}

/**
 * An operator that emits each delivery's value and settles the delivery when the downstream `next` returns. Use it with
 * synchronous consumers only: asynchronous work (a promise, `mergeMap`) gets no backpressure. For such work, use
 * `processEach` or settle deliveries yourself.
 *
 * Without an `undecodable` handler, a bad value ends the observable with UNDECODABLE. To resume after that record, pass
 * the error's `details.position` to `observe({ from })`.
 */
export function values<T>(options: ValuesOptions<T> = {}): OperatorFunction<Delivery<T, unknown>, T> {
  checkOptions('values()', options, ['undecodable'])
  const { undecodable } = options
  return source =>
    new Observable(subscriber =>
      source.subscribe({
        next: delivery => {
          let value: T
          try {
            value = delivery.record.value
          } catch (error) {
            try {
              if (undecodable === undefined || !isUndecodable(error)) throw error
              undecodable(delivery.record, error)
              delivery.ack()
            } catch (reason) {
              delivery.nack()
              subscriber.error(reason)
            }
            return
          }
          subscriber.next(value)
          delivery.ack()
        },
        error: error => subscriber.error(error),
        complete: () => subscriber.complete(),
      }),
    )
}
