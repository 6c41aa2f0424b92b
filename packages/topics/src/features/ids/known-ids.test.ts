import { describe, expect, test } from 'vitest'
import { recordHash } from '../../base/record-hash.ts'
import { KnownIds } from './known-ids.ts'

const hashOf = (id: string): Uint8Array => recordHash(new TextEncoder().encode(id), null)

describe.each([7, 8])('in entries of feature level %i', level => {
  test('an id counts for its window, and is forgotten with a later record', () => {
    const ids = new KnownIds()
    ids.add(hashOf('a'), { offset: 1, timestamp: 1_000 }, 100, level)
    ids.add(hashOf('b'), { offset: 2, timestamp: 1_050 }, 100, level)
    expect(ids.get(hashOf('a'), 1_099)).toEqual({ offset: 1, timestamp: 1_000 })
    expect(ids.get(hashOf('a'), 1_100)).toBeUndefined()
    expect([1_099, 1_100, 1_150].map(nowMs => ids.needed(nowMs, level))).toEqual([2, 1, 0])
    expect(ids.size).toBe(2)
    ids.add(hashOf('c'), { offset: 3, timestamp: 1_120 }, 100, level)
    expect(ids.size).toBe(2)
    expect(ids.needed(1_120, level)).toBe(2)
  })

  test('an id that comes again after its window counts again', () => {
    const ids = new KnownIds()
    ids.add(hashOf('a'), { offset: 1, timestamp: 1_000 }, 100, level)
    ids.add(hashOf('a'), { offset: 9, timestamp: 1_200 }, 100, level)
    expect(ids.get(hashOf('a'), 1_250)).toEqual({ offset: 9, timestamp: 1_200 })
    expect(ids.size).toBe(1)
    const restored = new KnownIds(ids.rows.entries(), ids.rows.lastNumber)
    expect(restored.get(hashOf('a'), 1_250)).toEqual({ offset: 9, timestamp: 1_200 })
    expect(restored.needed(1_250, level)).toBe(1)
  })

  test('ids can be used again after their window while one with a longer window counts', () => {
    const ids = new KnownIds()
    ids.add(hashOf('long'), { offset: 0, timestamp: 1_000 }, 86_400_000, level)
    const addAll = (offset: number, timestamp: number): void => {
      for (let i = 0; i < 300; i++) ids.add(hashOf(`${i}`), { offset: offset + i, timestamp }, 20, level)
    }
    addAll(1, 1_000)
    addAll(301, 2_000)
    expect(ids.get(hashOf('299'), 2_000)).toEqual({ offset: 600, timestamp: 2_000 })
    expect(ids.get(hashOf('long'), 2_000)).toEqual({ offset: 0, timestamp: 1_000 })
    expect(ids.size).toBe(301)
  })
})

test('ids with a short window make room while one with a long window counts, from feature level 8 on', () => {
  const ids = new KnownIds()
  const add = (id: string, timestamp: number, windowMs: number, level: number): void =>
    ids.add(hashOf(id), { offset: 0, timestamp }, windowMs, level)
  add('long', 1_000, 10_000, 7)
  for (let i = 0; i < 100; i++) add(`${i}`, 1_000, 20, 7)
  add('a', 2_000, 20, 7)
  expect([ids.size, ids.needed(2_000, 7)]).toEqual([102, 102])
  add('b', 2_000, 500, 8)
  expect([ids.size, ids.needed(2_000, 8)]).toEqual([3, 3])
  expect([2_020, 2_500, 11_000].map(nowMs => ids.needed(nowMs, 8))).toEqual([2, 1, 0])
  const restored = new KnownIds(ids.rows.entries(), ids.rows.lastNumber)
  for (const each of [ids, restored]) each.add(hashOf('c'), { offset: 0, timestamp: 2_100 }, 20, 8)
  expect(ids.size).toBe(3)
  expect(restored.rows.entries()).toEqual(ids.rows.entries())
})

test('ids whose time is over leave room behind a long one after a restart, before any other is added', () => {
  const ids = new KnownIds()
  ids.add(hashOf('long'), { offset: 0, timestamp: 1_000 }, 10_000, 8)
  for (let i = 0; i < 100; i++) ids.add(hashOf(`${i}`), { offset: 1 + i, timestamp: 1_000 }, 20, 8)
  const restored = new KnownIds(ids.rows.entries(), ids.rows.lastNumber)
  expect(restored.needed(2_000, 8)).toBe(1)
})
