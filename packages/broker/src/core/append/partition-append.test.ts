import { create, toBinary } from '@bufbuild/protobuf'
import { ExpectationSchema, KeyConditionSchema, PartitionCommandSchema, ProducerPositionSchema } from '@millrace/proto'
import { encodeRecordSet } from '@millrace/record'
import { expect, test } from 'vitest'
import { checkBatch } from './partition-append.ts'

const payload = encodeRecordSet([{ value: 'a', key: null, createTime: 1 }], { codec: 'none' }).bytes
const id = new Uint8Array(16).fill(7)

test.each([true, false])('a producer position is converted completely, retry %s', retry => {
  const position = { id, epoch: 3, sequence: 9, retry, splitsBatches: !retry }
  expect(checkBatch({ payload, producer: create(ProducerPositionSchema, position) }).producer).toEqual(position)
})

test('a producer id is copied, since the memory of its request may be reused for a frame', () => {
  // Messages over HTTP/2 are Buffers, whose `slice` returns a view.
  const memory = Buffer.alloc(16, 7)
  const { producer } = checkBatch({ payload, producer: create(ProducerPositionSchema, { id: memory, epoch: 1 }) })
  memory.fill(0)
  expect(producer?.id).toEqual(id)
})

test('a producer id has 16 bytes', () => {
  const producer = create(ProducerPositionSchema, { id: id.subarray(1) })
  expect(() => checkBatch({ payload, producer })).toThrow('producer.id: must have 16 bytes, not 15')
})

test.each([
  [{ case: 'partitionOffset', value: 5n } as const, { expect: { type: 'partitionOffset', offset: 5 } }],
  [{ case: 'keyOffset', value: 5n } as const, { conditions: [{ record: 0, count: 1, after: 5 }] }],
  [{ case: 'keyAbsent', value: true } as const, { conditions: [{ record: 0, count: 1, after: -1 }] }],
])('converts the expectation %o', (condition, expected) => {
  const batch = checkBatch({ payload, expect: create(ExpectationSchema, { condition }) })
  expect({ expect: batch.expect, conditions: batch.conditions }).toEqual(expected)
})

test('scheduled records cannot have conditions', () => {
  const command = create(PartitionCommandSchema, { command: { case: 'schedule', value: { recordSet: payload } } })
  const parts = { payload: toBinary(PartitionCommandSchema, command), keyConditions: [create(KeyConditionSchema)] }
  expect(() => checkBatch(parts)).toThrow('scheduled records cannot have conditions')
})
