import { create } from '@bufbuild/protobuf'
import { AddressedRecordsSchema } from '@millrace/proto'
import { encodeRecordSet, Fifo, type RecordInput, recordInputs } from '@millrace/record'
import { expect, test } from 'vitest'
import type { OutboxItem } from '../state/outbox.ts'
import { nextTransfer } from './next-transfer.ts'

const set = (...records: Partial<RecordInput>[]) =>
  encodeRecordSet(records.map(record => ({ value: 'x', createTime: 1, ...record }))).bytes

/** The last number and the record set of each transfer. Items are numbered from 1. */
function transfersOf(...sets: Uint8Array[]) {
  const items = new Fifo<OutboxItem>()
  for (const [i, recordSet] of sets.entries())
    items.push({ number: i + 1, records: create(AddressedRecordsSchema, { recordSet }), count: 1, of: undefined })
  const all = []
  const after = (number: number) => nextTransfer(items, number, () => false)
  for (let next = after(0); next !== undefined; next = after(next.number)) all.push(next)
  return all
}

test('merges small items with everything that their records have', () => {
  const partOf = { topic: 'reports', id: 'größe' }
  const headers = [{ name: 'h', value: Uint8Array.of(1) }]
  const sets = [
    set({ key: Uint8Array.of(7) }),
    set({ value: null, partOf }, { headers, contentType: 'a/b', createTime: 5 }),
  ]
  const [merged, ...others] = transfersOf(...sets)
  expect(others).toEqual([])
  expect(recordInputs(merged!.recordSet!)).toEqual(sets.flatMap(recordInputs))
  expect(recordInputs(merged!.recordSet!).map(record => record.partOf)).toEqual([undefined, partOf, undefined])
})

const damaged = set({ value: 'abc' })
// The length of the value.
damaged[damaged.length - 6] = 9

test.each([
  ['is large', set({ value: 'x'.repeat(20_000) })],
  ['is compressed', encodeRecordSet([{ value: 'x'.repeat(999), createTime: 1 }], { codec: 'zstd' }).bytes],
  ['has values that make no sense', damaged],
  ['is weeks newer than its neighbours', set({ createTime: 2 ** 40 }, { createTime: 2 ** 40 })],
])('sends an item alone and unchanged that %s', (_, odd) => {
  const transfers = transfersOf(set({}), set({}), odd, set({}), set({}))
  expect(transfers.map(({ number }) => number)).toEqual([2, 3, 5])
  expect(transfers[1]!.recordSet).toEqual(odd)
})
