import { create } from '@bufbuild/protobuf'
import { AddressedRecordsSchema, LastTransferSchema } from '@millrace/proto'
import { encodeRecordSet } from '@millrace/record'
import { expect, test } from 'vitest'
import { PartitionConsumers } from '../../groups/state/partition-consumers.ts'
import { encodedBytesOf, Outbox, targetKey } from './outbox.ts'
import { PartitionResults } from './partition-results.ts'
import { RESULT_LIMITS } from './result-limits.ts'

const TARGET = { topicId: 2n, partition: 0 }
const setOf = (count: number) =>
  encodeRecordSet(Array.from({ length: count }, () => ({ value: 'x', createTime: 1 }))).bytes

function outboxWith(...sets: Uint8Array[]): Outbox {
  const outbox = new Outbox([], 0)
  for (const recordSet of sets) outbox.add(create(AddressedRecordsSchema, { ...TARGET, recordSet }), 0)
  return outbox
}

function sizesOf({ queues }: Outbox): readonly number[] {
  const queue = queues.get(targetKey(TARGET))!
  return [queue.records, encodedBytesOf(queue)]
}

test('knows how much waits for a target, also after a transfer and after a restart', () => {
  const outbox = outboxWith(setOf(1), setOf(2), setOf(4))
  outbox.remove(TARGET, create(LastTransferSchema, { number: 1n }))
  const sizes = [6, setOf(2).length + setOf(4).length]
  expect(sizesOf(outbox)).toEqual(sizes)
  expect(sizesOf(new Outbox([...outbox.items.rows()], outbox.lastNumber))).toEqual(sizes)
})

test('bytes that are no record set count as no records', () => {
  expect(sizesOf(outboxWith(Uint8Array.of(0, 0, 0)))).toEqual([0, 3])
})

test('dead targets of one group leave a share for other groups and for calls, up to a bound', () => {
  const results = new PartitionResults([], new PartitionConsumers())
  const target = (partition: number, bytes = 0) =>
    create(AddressedRecordsSchema, { partition, recordSet: new Uint8Array(bytes) })
  const fill = (bytes: number): void =>
    results.tables.outbox.add(target(0, bytes), 0, { job: { group: 1, fence: 1, offset: 0, lock: 0 } })
  const admitted = (isNodeCrowded = false) =>
    [1, 2, undefined].map(group => results.hasCapacityFor([target(1)], group, isNodeCrowded))
  fill(RESULT_LIMITS.shareBytes)
  expect(admitted()).toEqual([true, true, true])
  expect(admitted(true)).toEqual([false, true, true])
  fill(RESULT_LIMITS.outboxBytes)
  expect(admitted()).toEqual([false, true, true])
  fill(RESULT_LIMITS.outboxBytes)
  expect(admitted()).toEqual([false, false, false])
})
