/** One call of `schedule`: hands its record to the producer when it is its turn. */
import type { RecordInput } from '@millrace/record'
import { untilAborted } from '../../base/cancellation.ts'
import type { StoredRecord } from '../../producer/append-batch.ts'
import type { AppendTarget } from '../../producer/append-many.ts'
import { appendOne } from '../../producer/append-one.ts'
import { routeOf } from '../../producer/expectation.ts'
import type { RecordSchedule } from '../../producer/route.ts'
import { owned } from '../../producer/unrouted-records.ts'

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
