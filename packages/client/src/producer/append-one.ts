/** Passes the record of one `append` or `schedule` call to the producer. */
import type { RecordInput } from '@millrace/record'
import { cancelled } from '../base/cancellation.ts'
import { AppendOne } from './append-call.ts'
import { estimateBytes } from './append-input.ts'
import type { StoredRecord } from './append-waiter.ts'
import type { Route } from './route.ts'
import type { TopicProducer } from './topic-producer.ts'

/**
 * @param ended called when the record is no longer in flight
 * @throws synchronously if the record cannot be queued
 */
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
