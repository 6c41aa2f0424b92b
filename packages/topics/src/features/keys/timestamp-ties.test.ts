import { RecordSetBuilder } from '@millrace/record'
import { expect, test, vi } from 'vitest'
import { batch, PRODUCER_A } from '../../testing/partition-fixture.ts'
import { TimestampTies } from './timestamp-ties.ts'

function batchOf(...keys: (string | null)[]) {
  const set = new RecordSetBuilder()
  const rest = { value: Buffer.from('v'), createTime: 0, contentType: '', headers: [] }
  for (const key of keys) set.add({ key: key === null ? null : Buffer.from(key), ...rest })
  return batch('', { payload: set.build().bytes, producer: { id: PRODUCER_A, epoch: 0, sequence: 0 } })
}

/** A node on which orders/0 has just confirmed the key `a` and a record without a key, at the time 100. */
function nodeAfterAppend() {
  const setTimer = vi.fn()
  const node = { clock: { setTimer }, instantAppends: { timestamp: 0, appends: [] } }
  const tiesOf = (topic: string, partition: number, nowMs = 100) =>
    new TimestampTies({ topic, partition, node, timeMs: () => nowMs, isNeeded: () => true })
  tiesOf('orders', 0)
    .watch(batchOf('a', null), { stored: vi.fn(), failed: vi.fn() })
    .stored({ baseOffset: 0, count: 2, timestamp: 100, duplicate: false })
  return { tiesOf, setTimer }
}

test('the key waits in another partition, and only once under a stopped clock', async () => {
  const { tiesOf, setTimer } = nodeAfterAppend()
  const over = tiesOf('orders', 1).wait(batchOf('b', 'a'))
  expect(setTimer).toHaveBeenCalledOnce()
  setTimer.mock.lastCall![1]()
  await over
  expect(tiesOf('orders', 1).wait(batchOf('a'))).toBeUndefined()
})

test.each([
  ['in the same partition', 'orders', 0, 100, ['a']],
  ['in another topic', 'bills', 1, 100, ['a']],
  ['a millisecond later', 'orders', 1, 101, ['a']],
  ['with another key or none', 'orders', 1, 100, ['b', null]],
])('an append %s does not wait', (_, topic, partition, nowMs, keys) => {
  expect(
    nodeAfterAppend()
      .tiesOf(topic, partition, nowMs)
      .wait(batchOf(...keys)),
  ).toBeUndefined()
})
