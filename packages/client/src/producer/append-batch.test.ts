import { recordInputs } from '@millrace/record'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type AppendBatch, BatchBuilder } from './append-batch.ts'
import type { AppendWaiter } from './append-waiter.ts'
import { defaultPartitioner } from './route.ts'

const route = { partition: 0, expect: undefined, partitioner: defaultPartitioner }
const DAY_MS = 86_400_000

/** `day`: a record of that day is appended. `dropped`: the caller of an earlier one gives up. */
const step = fc.oneof(fc.record({ day: fc.constantFrom(0, 10, 20, 30, 40) }), fc.record({ dropped: fc.nat(5) }))

test('what callers give up is stored exactly where they hear so, however far apart the times are', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), steps => {
      const builder = new BatchBuilder('none', 1_000_000)
      const batches: AppendBatch[] = []
      const seal = (): void => void batches.push(...[builder.seal(1, 0, undefined) ?? []].flat())
      const waiters: AppendWaiter[] = []
      const left = new Set<number>()
      for (const next of steps) {
        if ('dropped' in next) {
          for (const index of builder.drop(waiters[next.dropped]!)) left.delete(index)
          continue
        }
        const index = waiters.length
        const record = { value: String(index), createTime: next.day * DAY_MS }
        const waiter = { stored: () => {}, failed: () => {} }
        if (builder.add(record, waiter, index, route, 0) < 0) {
          seal()
          builder.add(record, waiter, index, route, 0)
        }
        waiters.push(waiter)
        left.add(index)
      }
      seal()
      const stored = batches.flatMap(({ waiters: { length }, recordSet }) =>
        length === 0 ? [] : recordInputs(recordSet),
      )
      expect(stored.map(({ value }) => Number(new TextDecoder().decode(value as Uint8Array)))).toEqual([...left])
      expect(batches.flatMap(({ indexes }) => indexes)).toEqual([...left])
    }),
    { numRuns: 500 },
  )
})

test('a batch of schedules is full at 2,048 records, however small they are', () => {
  const builder = new BatchBuilder('none', 1_000_000)
  const waiter = { stored: () => {}, failed: () => {} }
  const add = (index: number): number =>
    builder.add({ value: 'a', createTime: 1 }, waiter, index, { ...route, schedule: { id: `${index}`, atMs: 5n } }, 0)
  while (add(builder.count) >= 0);
  expect(builder.count).toBe(2_048)
})
