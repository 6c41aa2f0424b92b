import { Fifo } from '@millrace/record'
import * as fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { PendingOffsets } from './pending-offsets.ts'

test('the lowest offset comes first, whatever the order in which they came', async () => {
  const property = fc.property(fc.uniqueArray(fc.nat(50)), fc.func(fc.boolean()), (offsets, takes) => {
    const pending = new PendingOffsets()
    const expected: number[] = []
    for (const offset of offsets) {
      pending.add(offset)
      expected.push(offset)
      expected.sort((a, b) => a - b)
      expect([pending.length, pending.first]).toEqual([expected.length, expected[0]])
      if (takes(offset)) expect(pending.shift()).toBe(expected.shift())
    }
    while (expected.length > 0) expect(pending.shift()).toBe(expected.shift())
    expect([pending.length, pending.first, pending.shift()]).toEqual([0, undefined, undefined])
  })
  await fc.assert(property)
})

test('records that come back pass over none of the thousands behind them', () => {
  const pending = new PendingOffsets()
  for (let offset = 0; offset < 10_000; offset++) pending.add(offset)
  for (let offset = 0; offset < 1_000; offset++) pending.shift()
  let passed = 0
  const { insert } = Fifo.prototype
  using _counting = vi.spyOn(Fifo.prototype, 'insert').mockImplementation(function (
    this: Fifo<unknown>,
    item,
    isAfter,
  ) {
    insert.call(this, item, other => {
      if (isAfter(other)) passed++
      return isAfter(other)
    })
  })
  for (let offset = 0; offset < 1_000; offset++) pending.add(offset)
  expect([pending.first, pending.length, passed]).toEqual([0, 10_000, 0])
})
