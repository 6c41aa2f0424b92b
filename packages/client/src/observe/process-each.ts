/** Runs a handler per delivery, several at a time, in order per key, and settles each when its handler is done. */
import { checkField, checkNumber, checkOptions, GROUP_FIELDS } from '@millrace/record'
import { Observable, type OperatorFunction } from 'rxjs'
import type { ReceivedRecord } from '../reader/received-record.ts'
import { type Processable, workLeft } from './delivery.ts'
import { decodingError, type UndecodableHandler } from './undecodable.ts'

export interface ProcessEachOptions<T = unknown, K = unknown> {
  /** Handlers at a time. Default 1. */
  readonly concurrency?: number | undefined
  /** What stays in order: records of one key (default; those without one in any order), of one partition, or nothing. */
  readonly by?: 'key' | 'partition' | 'none' | undefined
  /**
   * Gets each record whose key or value cannot be decoded, instead of `handler`; when it is done, the record is settled and
   * not emitted. Default: `handler` gets it, and looking at its value throws.
   */
  readonly undecodable?: UndecodableHandler<T, K> | undefined
}

/**
 * What a handler gets. `signal` fires when its result is not wanted any more: the subscriber has left, another handler has
 * failed, or the client is closed. The end of the source is none of these: handlers finish. `delivery` is for
 * `ack({ append })` in a consumer group.
 */
export type RecordHandler<T, K> = (
  record: ReceivedRecord<T, K>,
  signal: AbortSignal,
  delivery: Pick<Processable<T, K>, 'ack'>,
) => unknown

/**
 * Each delivery goes to `handler` and is settled when that is done; then its record is emitted. At most `concurrency`
 * handlers run, and of each key at most one. What waits for its turn is bounded by the window of the observable.
 *
 * A handler that fails ends the observable with its error: nothing behind it is begun. In a consumer group the record
 * comes again instead, and the observable goes on.
 *
 * @throws INVALID_ARGUMENT where `concurrency` is not a whole number above 0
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
      /** Not begun, in the order of arrival. */
      const waiting: { readonly delivery: Processable<T, K>; readonly lane: string | null }[] = []
      const busy = new Set<string>()
      let running = 0
      let completed = false
      // A source that has ended does not fire its signal any more when the subscriber leaves.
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
          const { delivery, lane } = waiting[i]!
          if (lane !== null && busy.has(lane)) {
            i++
            continue
          }
          waiting.splice(i, 1)
          if (lane !== null) busy.add(lane)
          running++
          void run(delivery, lane)
        }
        if (completed && running === 0 && waiting.length === 0) subscriber.complete()
      }
      const run = async (delivery: Processable<T, K>, lane: string | null): Promise<void> => {
        try {
          const { record } = delivery
          const error = undecodable === undefined ? undefined : decodingError(record)
          if (error === undefined) await handler(record, signalOf(delivery), delivery)
          else await undecodable?.(record, error)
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
        if (lane !== null) busy.delete(lane)
        begin()
      }
      const subscription = source.subscribe({
        next: delivery => {
          waiting.push({ delivery, lane: laneOf(delivery.record, by) })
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
        for (const { delivery } of waiting.splice(0)) workLeft.get(delivery.signal)?.()
      }
    })
}

const latin1 = new TextDecoder('latin1')

function laneOf<T, K>(record: ReceivedRecord<T, K>, by: 'key' | 'partition' | 'none'): string | null {
  if (by === 'none') return null
  if (by === 'partition') return String(record.partition)
  const key = record.keyBytes
  return key === null ? null : latin1.decode(key)
}
