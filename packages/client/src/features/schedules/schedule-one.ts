/** Implements one call of `topic.schedule()`. */
import type { RecordInput } from '@millrace/record'
import { untilAborted } from '../../base/cancellation.ts'
import type { AppendTarget } from '../../producer/append-many.ts'
import { appendOne } from '../../producer/append-one.ts'
import type { StoredRecord } from '../../producer/append-waiter.ts'
import { routeOf } from '../../producer/expectation.ts'
import type { RecordSchedule } from '../../producer/route.ts'
import { owned } from '../../producer/unrouted-records.ts'

/** Passes a scheduled record to the producer, after any earlier cancellations of the same record. */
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
  // Send as soon as the earlier schedule calls allow it. Awaiting the abortable wrapper first would add a delay, in
  // which later calls or `flush` could overtake this one.
  const stored = turn.then(send)
  // If the signal fires first, the caller already has its error, and `send` rejects the record.
  stored.catch(() => {})
  await untilAborted(turn, signal)
  return await stored
}
