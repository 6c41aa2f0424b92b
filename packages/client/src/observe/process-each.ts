/** Runs a handler per delivery, several at a time, in order per key, and settles each when its handler is done. */
import { checkField, checkNumber, checkOptions, GROUP_FIELDS } from '@millrace/record'
import { Observable, type OperatorFunction } from 'rxjs'
import { captureScope, type Scope } from '../base/async-context.ts'
import type { ReceivedRecord } from '../reader/received-record.ts'
import { type Processable, workLeft } from './delivery.ts'
import { decodingError, type UndecodableHandler } from './undecodable.ts'

/** Options of `processEach()`. */
export interface ProcessEachOptions<T = unknown, K = unknown> {
  /** Maximum number of handlers that run concurrently. Default 1. */
  readonly concurrency?: number | undefined
  /**
   * Which records are handled sequentially: those of one `key` (default; keyless records are unordered), those of one
   * `partition`, or `none`.
   */
  readonly by?: 'key' | 'partition' | 'none' | undefined
  /**
   * Called instead of `handler` for a record whose key or value cannot be decoded. The record is then settled and not
   * emitted. By default `handler` receives it, and accessing the key or value throws.
   */
  readonly undecodable?: UndecodableHandler<T, K> | undefined
}

/**
 * Handles one record for `processEach`. `signal` fires on unsubscribe, when another handler's error ends the pipeline,
 * or when the client is closed, but not when the source completes. Use `delivery` for `ack({ append })` in a consumer
 * group.
 */
export type RecordHandler<T, K> = (
  record: ReceivedRecord<T, K>,
  signal: AbortSignal,
  delivery: Pick<Processable<T, K>, 'ack'>,
) => unknown

interface Arrival<T, K> {
  readonly delivery: Processable<T, K>
  readonly orderKey: string | null
  /** The async context in which the delivery arrived. Only its handler runs there, so no other inherits its stores. */
  readonly scope: Scope
}

/**
 * An operator that runs `handler` for each delivery, then settles the delivery and emits its record. At most
 * `concurrency` handlers run at a time, and by default one per key. The source's delivery window bounds the queue.
 *
 * A handler's error ends the observable, and no further handler starts. In a consumer group, the record is redelivered
 * instead and the observable continues.
 *
 * @throws INVALID_ARGUMENT unless `concurrency` is a positive integer
 */
export function processEach<T, K>(
  handler: RecordHandler<T, K>,
  options: ProcessEachOptions<T, K> = {},
): OperatorFunction<Processable<T, K>, ReceivedRecord<T, K>> {
  checkOptions('processEach()', options, ['concurrency', 'by', 'undecodable'])
  const { concurrency = 1, by = 'key', undecodable } = options
  checkNumber('concurrency', concurrency)
  checkField('by', GROUP_FIELDS.order, by)
  return source =>
    new Observable(subscriber => {
      /** Unstarted deliveries, in arrival order. */
      const waiting: Arrival<T, K>[] = []
      const busy = new Set<string>()
      let running = 0
      let completed = false
      // Unsubscribing must abort the running handlers. The deliveries' AbortSignal no longer fires once the source
      // Observable has completed, so the operator adds its own.
      const over = new AbortController()
      let sourceSignal: AbortSignal | undefined
      let signal = over.signal
      const signalOf = (delivery: Processable<T, K>): AbortSignal => {
        if (delivery.signal !== sourceSignal) {
          sourceSignal = delivery.signal
          signal = AbortSignal.any([sourceSignal, over.signal])
        }
        return signal
      }

      const begin = (): void => {
        for (let i = 0; i < waiting.length && running < concurrency && !subscriber.closed; ) {
          const arrival = waiting[i]!
          const { orderKey } = arrival
          if (orderKey !== null && busy.has(orderKey)) {
            i++
            continue
          }
          waiting.splice(i, 1)
          if (orderKey !== null) busy.add(orderKey)
          running++
          void run(arrival)
        }
        if (completed && running === 0 && waiting.length === 0) subscriber.complete()
      }
      const run = async ({ delivery, orderKey, scope }: Arrival<T, K>): Promise<void> => {
        try {
          const { record } = delivery
          const error = undecodable === undefined ? undefined : decodingError(record)
          if (error === undefined) await scope.runInAsyncScope(handler, undefined, record, signalOf(delivery), delivery)
          else await scope.runInAsyncScope(undecodable!, undefined, record, error)
          delivery.ack()
          if (error === undefined) subscriber.next(record)
        } catch (error) {
          if (delivery.fail === undefined) {
            workLeft.get(delivery.signal)?.()
            delivery.nack()
            subscriber.error(error)
          } else delivery.fail(error)
        }
        running--
        if (orderKey !== null) busy.delete(orderKey)
        begin()
      }
      const subscription = source.subscribe({
        next: delivery => {
          waiting.push({ delivery, orderKey: orderKeyOf(delivery.record, by), scope: captureScope() })
          begin()
        },
        error: error => subscriber.error(error),
        complete: () => {
          completed = true
          begin()
        },
      })
      return () => {
        subscription.unsubscribe()
        over.abort()
        for (const { delivery } of waiting.splice(0)) {
          workLeft.get(delivery.signal)?.()
          delivery.release?.()
        }
      }
    })
}

const latin1 = new TextDecoder('latin1')

function orderKeyOf<T, K>(record: ReceivedRecord<T, K>, by: 'key' | 'partition' | 'none'): string | null {
  if (by === 'none') return null
  if (by === 'partition') return String(record.partition)
  const key = record.keyBytes
  return key === null ? null : latin1.decode(key)
}
