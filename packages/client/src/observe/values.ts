/** Unwraps deliveries at the end of a pipe. */
import { checkOptions } from '@millrace/record'
import { Observable, type OperatorFunction } from 'rxjs'
import type { Delivery } from './delivery.ts'
import { isUndecodable, type UndecodableHandler } from './undecodable.ts'

export interface ValuesOptions<T> {
  /** Gets each record whose value cannot be decoded, which is then passed over. Default: the observable ends with the error. */
  readonly undecodable?: UndecodableHandler<T, unknown> | undefined
}

/**
 * The values of deliveries, each settled as soon as the synchronous `next` downstream returns. For the end of a pipe and
 * for synchronous consumers: work that goes on after `next` (a promise, a mergeMap) is not waited for, so nothing bounds
 * it. For such work keep the delivery and settle it yourself, or use `processEach`.
 *
 * A value that cannot be decoded ends the observable with UNDECODABLE, unless there is a handler for it. The error's
 * `details.position` is behind the record: `observe({ from: position })` goes on there.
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
