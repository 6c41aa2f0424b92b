/** One call of `append` or `schedule`: hands its record to the producer. */
import type { RecordInput } from '@millrace/record'
import { cancelled, untilAborted } from '../base/cancellation.ts'
import type { StoredRecord } from './append-batch.ts'
import { AppendOne } from './append-call.ts'
import { estimateBytes } from './append-input.ts'
import type { AppendTarget } from './append-many.ts'
import { routeOf } from './expectation.ts'
import type { RecordSchedule, Route } from './route.ts'
import type { TopicProducer } from './topic-producer.ts'
import { owned } from './unrouted-records.ts'

/** @param ended as for `AppendOne`. @throws what refuses the record at once */
export function appendOne(
  producer: TopicProducer,
  record: RecordInput,
  route: Route,
  signal: AbortSignal | undefined,
  ended?: () => void,
): Promise<StoredRecord> {
  if (signal?.aborted) throw cancelled(signal)
  const call = new AppendOne(ended)
  producer.checkBuffer(estimateBytes(record))
  if (route.condition === undefined) producer.append(record, call, 0, route)
  else producer.appendCall([record], call, route)
  if (signal !== undefined) call.watch(signal, waiter => producer.drop(waiter))
  return call.promise
}

/** In order with the calls that cancel the same record. */
export async function scheduleOne<T, K>(
  target: AppendTarget<T, K>,
  given: RecordInput,
  schedule: RecordSchedule,
  signal: AbortSignal | undefined,
): Promise<StoredRecord> {
  const producer = target.producer()
  const { turn, end } = producer.scheduleOrder.begin('schedule', schedule.id, given.key ?? null)
  const record = turn === undefined ? given : owned(given)
  const send = (): Promise<StoredRecord> => {
    try {
      return appendOne(producer, record, { ...routeOf(target, {}), schedule }, signal, end)
    } catch (error) {
      end()
      throw error
    }
  }
  if (turn === undefined) return await send()
  // Directly at its turn, with a signal or without: so calls keep their order, and `flush` finds them.
  const stored = turn.then(send)
  // A caller that gives up before has its error, and `send` refuses the record.
  stored.catch(() => {})
  await untilAborted(turn, signal)
  return await stored
}
