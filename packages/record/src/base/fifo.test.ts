import * as fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { collectGarbage, collectYoungGarbage } from '../testing/index.ts'
import { Fifo, lastWhere } from './fifo.ts'

test('an item is found among thousands by looking at a few', () => {
  const fifo = new Fifo<number>()
  for (let i = 0; i < 10_000; i++) fifo.push(2 * i)
  for (let i = 0; i < 5_000; i++) fifo.shift()
  const find = (below: number): number | undefined => lastWhere(fifo, item => item <= below)
  expect([9_999, 10_000, 10_001, 15_555, 19_998, 30_000].map(find)).toEqual([
    undefined,
    10_000,
    10_000,
    15_554,
    19_998,
    19_998,
  ])
  const looks = vi.fn((item: number) => item <= 12_345)
  lastWhere(fifo, looks)
  expect(looks.mock.calls.length).toBeLessThan(20)
})

test('items come out in their order, however many went through', () => {
  const fifo = new Fifo<number>()
  const taken: (number | undefined)[] = []
  for (let i = 0; i < 9_000; i++) {
    fifo.push(i)
    if (i % 3 > 0) taken.push(fifo.shift())
  }
  expect(taken).toEqual(Array.from({ length: 6_000 }, (_, i) => i))
  expect([fifo.length, fifo.first, fifo.last]).toEqual([3_000, 6_000, 8_999])
  while (fifo.length > 0) fifo.shift()
  expect([fifo.first, fifo.last, fifo.shift(), fifo.length]).toEqual([undefined, undefined, undefined, 0])
})

/** Adds items that only the queue refers to afterwards. */
function pushWeakly(fifo: Fifo<{ readonly at: number }>, count: number): WeakRef<{ readonly at: number }>[] {
  return Array.from({ length: count }, (_, at) => {
    const item = { at }
    fifo.push(item)
    return new WeakRef(item)
  })
}

test('an item that was taken is free at once, although others stay', async () => {
  const fifo = new Fifo<{ readonly at: number }>()
  const given = pushWeakly(fifo, 10)
  for (let at = 0; at < 7; at++) expect(fifo.shift()?.at).toBe(at)
  await collectGarbage()
  expect(given.flatMap(item => item.deref()?.at ?? [])).toEqual([7, 8, 9])
})

test('an outgrown ring in the old generation does not keep items until a full collection', async () => {
  const itemBytes = 1_000_000
  const fifo = new Fifo<Uint8Array>()
  const fill = (count: number) => {
    for (let i = 0; i < count; i++) fifo.push(new Uint8Array(itemBytes))
  }
  fill(1)
  fifo.drop(1)
  await collectGarbage()
  collectYoungGarbage()
  const before = process.memoryUsage().arrayBuffers
  fill(5)
  fifo.drop(5)
  collectYoungGarbage()
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(itemBytes)
})

test('dropping items equals shifting them, also beyond the end', () => {
  const fifo = new Fifo<number>()
  for (let i = 0; i < 3_000; i++) fifo.push(i)
  const after = (count: number) => {
    fifo.drop(count)
    return [fifo.first, fifo.length]
  }
  expect([0, 10, 2_000, 989, 5].map(after)).toEqual([
    [0, 3_000],
    [10, 2_990],
    [2_010, 990],
    [2_999, 1],
    [undefined, 0],
  ])
})

test('a queue equals an array while its ring wraps, grows and shrinks', async () => {
  const step = fc.tuple(fc.constantFrom('push', 'drop', 'insert'), fc.oneof(fc.nat(6), fc.nat(3_000)))
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), steps => {
      const fifo = new Fifo<number>()
      const model: number[] = []
      let next = 0
      for (const [kind, count] of steps) {
        if (kind === 'push') {
          for (const end = next + count; next < end; next++) {
            fifo.push(next)
            model.push(next)
          }
        } else if (kind === 'drop') {
          fifo.drop(count)
          model.splice(0, count)
        } else {
          const item = next - count - 0.5
          fifo.insert(item, other => other > item)
          model.splice(model.findLastIndex(other => other <= item) + 1, 0, item)
        }
        expect(Array.from({ length: fifo.length }, (_, i) => fifo.at(i)).join()).toBe(model.join())
        expect([fifo.first, fifo.last]).toEqual([model[0], model.at(-1)])
        expect([fifo.at(-1), fifo.at(model.length)]).toEqual([undefined, undefined])
      }
    }),
  )
})
