/** One call of `append` or `schedule`: hands its record to the producer. */
import type { RecordInput } from '@millrace/record'
import { cancelled } from '../base/cancellation.ts'
import type { StoredRecord } from './append-batch.ts'
import { AppendOne } from './append-call.ts'
import { estimateBytes } from './append-input.ts'
import type { Route } from './route.ts'
import type { TopicProducer } from './topic-producer.ts'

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
