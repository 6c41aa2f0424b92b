// @module-tag slow
/** How the members of a group share a backlog, in simulated time. */
import { expect, test } from 'vitest'
import { type FleetResult, runFleet, type WorkerPlan } from '../../../testing/worker-fleet.ts'
import { CONSUMER_LIMITS } from '../tables/consumer-limits.ts'

const RECORDS = 400_000
const HOT = 5_000
/** The frames of so many short records fit into the cache. */
const CACHED_OFFSETS = 4 * CONSUMER_LIMITS.openMax

/** Pseudo-random keys. `special` may choose another key for a record. */
function drawnKeys(count: number, special?: (offset: number) => number | undefined): Uint32Array {
  let state = 1
  return Uint32Array.from({ length: RECORDS }, (_, offset) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
    return special?.(offset) ?? 1 + Math.floor((state / 2 ** 32) * count)
  })
}

function fleet(count: number, jobMs: number, more: Partial<WorkerPlan> = {}): WorkerPlan[] {
  return Array.from({ length: count }, () => ({ handlers: 16, jobMs, ...more }))
}

/** The share of the handlers' time in which they worked. */
function utilisation({ ms, handled }: FleetResult, workers: readonly WorkerPlan[]): number {
  const possible = workers.map(({ handlers, jobMs, joinsAtMs = 0 }) => ((ms - joinsAtMs) * handlers) / jobMs)
  return handled.reduce((sum, count) => sum + count) / possible.reduce((sum, count) => sum + count)
}

test('fast members get few, large hand-outs', () => {
  const result = runFleet({ keys: drawnKeys(1_000), workers: fleet(16, 0.25) })
  expect(RECORDS / result.handOuts).toBeGreaterThan(250)
})

test.each([
  { name: 'one member', workers: fleet(1, 0.1) },
  { name: 'equal members', workers: fleet(16, 1) },
  { name: 'slow jobs', workers: fleet(16, 20) },
  { name: 'a fast and a slow member', workers: [...fleet(1, 0.25), ...fleet(1, 5)] },
  { name: 'members of two speeds', workers: [...fleet(8, 1), ...fleet(8, 4)] },
  { name: 'members that join later', workers: [...fleet(4, 10), ...fleet(4, 10, { joinsAtMs: 2_000 })] },
])('with $name, a healthy backlog stays near the scan, and is not deferred', ({ workers }) => {
  const result = runFleet({ keys: drawnKeys(1_000), workers })
  expect(result.deferred).toBe(0)
  expect(result.spread).toBeLessThan(CACHED_OFFSETS)
  expect(utilisation(result, workers)).toBeGreaterThan(0.9)
})

test.each([4, 16])('with %i members, keys that occur once do not draw the scan away from the others', count => {
  const keys = drawnKeys(1_000, offset => (offset % 5_000 === 0 ? HOT + offset : undefined))
  const result = runFleet({ keys, workers: fleet(count, 1) })
  expect(result.deferred).toBe(0)
  expect(result.spread).toBeLessThan(CACHED_OFFSETS)
})

test('a slow member passes on the keys that fall behind', () => {
  const workers = [...fleet(15, 1), ...fleet(1, 50)]
  const { handledMs, ms } = runFleet({ keys: drawnKeys(1_000), workers })
  // The slow member would take 20 s for the records of one key.
  expect(ms).toBeLessThan(5_000)
  expect(handledMs.subarray(0, RECORDS / 8).reduce((last, at) => Math.max(last, at))).toBeLessThan(1_500)
})

test('a slow member passes on a busy key while a fast member is idle', () => {
  const workers = [...fleet(1, 100, { handlers: 2 }), ...fleet(1, 0.1, { joinsAtMs: 50 })]
  expect(runFleet({ keys: new Uint32Array(300).fill(HOT), workers }).ms).toBeLessThan(1_000)
})

test.each([
  { name: 'scattered', isBlocked: (offset: number) => offset % 3 === 0 },
  { name: 'in a row longer than the scan leads', isBlocked: (offset: number) => offset > 50_000 && offset < 150_000 },
])('the records of a blocked key, $name, do not slow the others', ({ isBlocked }) => {
  const workers = fleet(16, 2)
  const keys = drawnKeys(1_000, offset => (isBlocked(offset) ? HOT : undefined))
  expect(utilisation(runFleet({ keys, workers, blocked: new Set([HOT]) }), workers)).toBeGreaterThan(0.9)
})

test('the only member that has records is not held to an equal share', () => {
  const keys = new Uint32Array(RECORDS).fill(HOT)
  const result = runFleet({ keys, workers: fleet(16, 0.01) })
  expect(RECORDS / result.handOuts).toBeGreaterThan(2 * (CONSUMER_LIMITS.openMax / 16))
})

test.each([
  { name: 'one hot key', hotKeys: 1, workers: fleet(1, 0.1, { handlers: 1 }) },
  { name: 'fewer hot keys than handlers', hotKeys: 200, workers: fleet(1, 10, { handlers: 256 }) },
])('a record behind the backlog of $name does not wait for it', ({ hotKeys, workers }) => {
  const cold = 200_000
  // At first there are enough keys, so the scan stops.
  const keys = drawnKeys(hotKeys)
    .subarray(0, cold + 1)
    .map((key, offset) => (offset < 20_000 ? 1 + (offset % 1_000) : key))
  keys[cold] = HOT
  const { handledMs, ms } = runFleet({ keys, workers })
  expect(handledMs[cold]).toBeLessThan(ms / 4)
})

test.each([
  { name: 'one member', workers: fleet(1, 1) },
  { name: 'several members', workers: fleet(4, 1, { handlers: 4 }) },
])('with $name, each of several records behind hot keys starts soon', ({ workers }) => {
  const isCold = (offset: number): boolean => offset >= 100_000 && offset % 20_000 === 0
  const keys = drawnKeys(20, offset => (isCold(offset) ? offset : undefined)).subarray(0, 250_000)
  const { handledMs, ms } = runFleet({ keys, workers })
  expect(Math.max(...handledMs.filter((_, offset) => isCold(offset)))).toBeLessThan(ms / 10)
})

test.each([
  { name: 'a thousand keys', keys: drawnKeys(1_000, offset => (offset % 5 === 0 ? HOT : undefined)) },
  { name: 'keys that occur once', keys: drawnKeys(1, offset => (offset % 5 === 0 ? HOT : HOT + offset)) },
])('a hot key among $name does not take the credit that they need', ({ keys }) => {
  const { handledMs, ms } = runFleet({ keys: keys.subarray(0, 200_000), workers: fleet(1, 1, { handlers: 64 }) })
  const othersMs = handledMs.reduce((last, at, offset) => (keys[offset] === HOT ? last : Math.max(last, at)), 0)
  expect(othersMs).toBeLessThan(ms / 8)
})

test('a slow member with much credit does not take the room of the others', () => {
  const keys = new Uint32Array(RECORDS).map((_, offset) => offset + 1)
  const workers = [...fleet(1, 0.25), ...fleet(3, 100, { credit: 100_000 })]
  const { handledMs } = runFleet({ keys, workers })
  const soon = handledMs.filter(ms => ms < 10_000).length
  expect(soon).toBeGreaterThan(RECORDS - CONSUMER_LIMITS.openMax)
})
