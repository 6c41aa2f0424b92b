import { expect, test } from 'vitest'
import type { Clock } from '../base/clock.ts'
import { leaseMsOf } from '../base/lease-duration.ts'
import { TIMING_DEFAULTS } from '../base/timing.ts'
import { Lateness } from '../consensus/lateness.ts'
import type { GroupReplica } from '../replica/group-replica.ts'
import { GROUPS_TICKED_SINGLY_MAX, TICK_PHASES, Ticker } from './ticker.ts'

const TICK_MS = 100
const TIMING = { ...TIMING_DEFAULTS, heartbeatMs: TICK_MS, electionTimeoutMinMs: 10 * TICK_MS }

/** A clock that jumps from timer to timer; each fires late by `lateMs`. */
function jumpingClock(lateMs = () => 0): { clock: Clock; runUntil(ms: number): number } {
  let nowMs = 0
  let due: { atMs: number; run: () => void } | undefined
  const clock = {
    monotonicMs: () => nowMs,
    setTimer: (delayMs: number, run: () => void) => {
      due = { atMs: nowMs + delayMs + lateMs(), run }
      return { cancel: () => undefined }
    },
  } as unknown as Clock
  const runUntil = (ms: number): number => {
    let wakes = 0
    while (due !== undefined && due.atMs <= ms) {
      nowMs = due.atMs
      wakes++
      due.run()
    }
    return wakes
  }
  return { clock, runUntil }
}

function started(
  groups: readonly number[],
  { leased = [], lateMs }: { leased?: readonly number[]; lateMs?: () => number } = {},
): {
  ticks: Map<number, number[]>
  quiet: number[]
  beats: number[]
  replicas: Set<GroupReplica>
  runUntil(ms: number): number
} {
  const { clock, runUntil } = jumpingClock(lateMs)
  const ticks = new Map<number, number[]>()
  const quiet: number[] = []
  const beats: number[] = []
  const lateness = new Lateness(clock, TIMING)
  const replicaOf = (group: number): GroupReplica => {
    ticks.set(group, [])
    const tick = (count: number): void => {
      for (let i = 0; i < count; i++) ticks.get(group)!.push(clock.monotonicMs())
    }
    return { group, tick, leased: leased.includes(group) } as unknown as GroupReplica
  }
  const replicas = new Set(groups.map(replicaOf))
  const quietTick = (): void => void quiet.push(clock.monotonicMs())
  new Ticker({
    clock,
    tickMs: TICK_MS,
    ticksPerBatch: 3,
    replicas,
    quietTick,
    lateness,
    quietBeat: () => void beats.push(clock.monotonicMs()),
    beforeTicks: () => undefined,
    mayTick: () => true,
  }).start()
  return { ticks, quiet, beats, replicas, runUntil }
}

test('groups that are not quiet tick once per tick, each phase in its quarter', () => {
  const { ticks, quiet, runUntil } = started([0, 1, 2, 3, 5])
  expect(runUntil(1_000)).toBe(10 * TICK_PHASES)
  expect(quiet).toHaveLength(10)
  for (const times of ticks.values()) expect(times).toHaveLength(10)
  expect(ticks.get(1)).toEqual(ticks.get(5))
  expect(new Set([0, 1, 2, 3].map(group => ticks.get(group)![0]! % TICK_MS)).size).toBe(4)
  for (const times of ticks.values()) for (let i = 1; i < 10; i++) expect(times[i]! - times[i - 1]!).toBe(TICK_MS)
})

test('many groups get three ticks at a time, and as many in total as few groups, also while their number changes', () => {
  const many = Array.from({ length: GROUPS_TICKED_SINGLY_MAX + 1 }, (_, group) => group)
  const { ticks, quiet, replicas, runUntil } = started(many)
  runUntil(9_000)
  expect(quiet).toHaveLength(90)
  // The first ones come singly.
  for (const times of ticks.values()) expect(new Set(times).size).toBeLessThanOrEqual(32)
  const [one] = replicas
  for (let ms = 9_100; ms <= 18_000; ms += TICK_MS) {
    if (!replicas.delete(one!)) replicas.add(one!)
    runUntil(ms)
  }
  for (const group of many.slice(1)) expect(Math.abs(ticks.get(group)!.length - 180)).toBeLessThan(3)
})

test('a voter under leases counts no election timeout before the lease is over, however late timers are', () => {
  const leased = [0, 5, 10, 11]
  const many = Array.from({ length: GROUPS_TICKED_SINGLY_MAX + 8 }, (_, group) => group)
  let seed = 7
  const random = (): number => {
    seed = (seed * 48_271) % 2_147_483_647
    return seed / 2_147_483_647
  }
  const lateMs = (): number => (random() < 0.1 ? 3 * TICK_MS * random() : 0)
  const { ticks, replicas, runUntil } = started(many, { leased, lateMs })
  const restless = [...replicas].slice(-12)
  for (let ms = 0; ms <= 100_000; ms += 5 * TICK_MS) {
    // Now they are many, now few.
    for (const replica of restless) if (random() < 0.5 && !replicas.delete(replica)) replicas.add(replica)
    runUntil(ms)
  }
  for (const group of leased) {
    const times = ticks.get(group)!
    // A message came just before the first of ten ticks.
    const least = Math.min(...times.slice(9).map((ms, i) => ms - times[i]!))
    expect(times.length).toBeGreaterThan(500)
    expect(least).toBeGreaterThan(leaseMsOf(TIMING) / 0.8 - 1)
  }
})

test('a late node ticks every group once in the time of a batch, and returns to its phases afterwards', () => {
  const many = Array.from({ length: GROUPS_TICKED_SINGLY_MAX + 1 }, (_, group) => group)
  let lateMs = 2 * TICK_MS
  const { ticks, beats, runUntil } = started(many, { lateMs: () => lateMs })
  runUntil(20_000)
  const longestGap = (times: readonly number[]) => Math.max(...times.slice(1).map((ms, i) => ms - times[i]!))
  // A cycle of twelve phases would take 24 ticks.
  for (const times of ticks.values()) expect(longestGap(times)).toBeLessThanOrEqual(4 * TICK_MS)
  expect([ticks.get(5)!.length <= 20_000 / (3 * TICK_MS), longestGap(beats)]).toEqual([true, 2 * TICK_MS])
  lateMs = 0
  runUntil(30_000)
  const before = ticks.get(5)!.length
  runUntil(39_000)
  expect(ticks.get(5)!.length - before).toBe(90)
})

test('where all groups are quiet the process wakes once per tick', () => {
  const { quiet, runUntil } = started([])
  expect(runUntil(1_000)).toBe(10)
  expect(quiet).toHaveLength(10)
})

test.each([1, 2, 3, 4])('a group that wakes while its phase is left out ticks within two ticks: group %i', group => {
  const { ticks, replicas, runUntil } = started([])
  runUntil(1_000)
  const woken: number[] = []
  replicas.add({ group, tick: () => void woken.push(1) } as unknown as GroupReplica)
  runUntil(1_000 + 2 * TICK_MS)
  expect([woken.length >= 1, ticks.size]).toEqual([true, 0])
  runUntil(2_000 + 2 * TICK_MS)
  expect(woken.length).toBeGreaterThanOrEqual(10)
})
