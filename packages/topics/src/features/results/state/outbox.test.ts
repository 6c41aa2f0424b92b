import { create } from '@bufbuild/protobuf'
import { AddressedRecordsSchema, LastTransferSchema } from '@millrace/proto'
import { encodeRecordSet } from '@millrace/record'
import { expect, test } from 'vitest'
import { encodedBytesOf, Outbox, targetKey } from './outbox.ts'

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
