import { fromBinary } from '@bufbuild/protobuf'
import { RecordSetSchema } from '@millrace/proto'
import { expect, test } from 'vitest'
import type { FlowName } from './record-data.ts'
import { encodeRecordSet, RecordSetBuilder } from './record-set-builder.ts'
import { recordSetFlows } from './record-set-flows.ts'
import { recordSetIndex } from './record-set-index.ts'

const A = { topic: 'reports', id: 'a ü' }
const B = { topic: 'other', id: 'a ü' }

const setOf = (...flows: (FlowName | undefined)[]) =>
  encodeRecordSet(flows.map(partOf => ({ value: 'x', createTime: 1, partOf }))).bytes

test('names the flow of each record, and each flow once', () => {
  const bytes = setOf(undefined, A, B, { ...A }, undefined)
  expect(recordSetFlows(bytes)).toEqual([undefined, A, B, A, undefined])
  expect(recordSetIndex(bytes).hasFlows).toBe(true)
  expect(fromBinary(RecordSetSchema, bytes).flowIndexes).toEqual([0, 1, 2, 1, 0])
})

test('a builder that is used again has no flows of the set before', () => {
  const builder = new RecordSetBuilder()
  builder.add({ value: 'x', createTime: 1, partOf: A })
  builder.build()
  builder.add({ value: 'x', createTime: 1 })
  expect(builder.build().bytes).toEqual(setOf(undefined))
  expect(recordSetFlows(setOf(undefined))).toBeUndefined()
})

test('a set stays within its size with many flows', () => {
  const builder = new RecordSetBuilder({ bytesMax: 10_000 })
  for (let i = 0; builder.add({ value: '', createTime: 1, partOf: { topic: 't', id: `${'ü'.repeat(99)}${i}` } }); ) i++
  expect(builder.count).toBeGreaterThan(40)
  expect(builder.build().bytes.length).toBeLessThanOrEqual(10_000)
})

test.each([
  ['an index without a name', (bytes: Uint8Array) => bytes.with(-1, 2)],
  ['names without indexes', (bytes: Uint8Array) => bytes.slice(0, -4)],
])('refuses %s', (_, damage) => {
  expect(() => recordSetFlows(damage(setOf(A)))).toThrow(expect.objectContaining({ code: 'CORRUPT_BATCH' }))
})

test.each([
  ['import-7', 'INVALID_ARGUMENT'],
  [{ topic: 'a b', id: 'x' }, 'INVALID_NAME'],
  [{ topic: 'a', id: '' }, 'INVALID_ARGUMENT'],
  [{ topic: 'a', id: 'x'.repeat(257) }, 'RECORD_TOO_LARGE'],
])('refuses partOf %j', (partOf, code) => {
  expect(() => setOf(partOf as FlowName)).toThrow(expect.objectContaining({ code }))
})
