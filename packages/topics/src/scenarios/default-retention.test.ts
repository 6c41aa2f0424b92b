// @module-tag slow
/** Topics that got an age limit of seven days below feature level 23, where it was the default. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { TopicChanges, TopicConfig } from '../base/topic-config.ts'
import { MemoryStateStore } from '../checkpoints/memory-state-store.ts'
import { MemoryCluster } from '../testing/memory-cluster.ts'
import { batch } from '../testing/partition-fixture.ts'
import { pausingClock } from '../testing/pausing-clock.ts'

const DAY_MS = 86_400_000
const WEEK_MS = 7 * DAY_MS

let cluster: MemoryCluster
let knownLevel: number
let skippedMs: number

beforeEach(async () => {
  knownLevel = 22
  skippedMs = 0
  const retentionClock = {
    ...pausingClock(),
    wallMs: () => Date.now() + skippedMs,
    uptimeMs: () => performance.now() + skippedMs,
  }
  const states = new Map<number, MemoryStateStore>()
  const openState = (node: number): MemoryStateStore => {
    states.set(node, states.get(node)?.crash() ?? new MemoryStateStore())
    return states.get(node)!
  }
  cluster = await MemoryCluster.found(2, openState, {
    knownLevel: () => knownLevel,
    retentionIntervalMs: 20,
    retentionClock,
  })
  await cluster.onLeader(leader => leader.create({ name: 'first', ifNotExists: true }))
  await until(() => cluster.topics(1).featureLevel === 22)
})
afterEach(() => cluster.stopAll())

const until = (holds: () => boolean): Promise<boolean> => vi.waitUntil(holds, { timeout: 20_000, interval: 10 })
const configOf = (name: string): TopicConfig => cluster.catalogueLeader()!.describe(name).config
const logStartOf = (name: string): number => cluster.leader(name, 0)!.core.logStartOffset

async function ensure(name: string, config: TopicChanges): Promise<void> {
  const request = { name, config: { partitions: 1, ...config }, ifNotExists: true }
  const { topic } = await cluster.onLeader(leader => leader.create(request))
  await cluster.opened(topic)
}

async function upgrade(): Promise<void> {
  knownLevel = 23
  await until(() => cluster.ids.every(id => cluster.topics(id).featureLevel === 23))
}

/** Appends to the topics, and lets eight days pass. Resolves when retention has judged all of them. */
async function ageRecords(names: readonly string[]): Promise<void> {
  for (const name of names) await cluster.appendUntilStored(name, 0, batch('a'))
  const witnesses = ['witness-1', 'witness-2']
  for (const name of witnesses) {
    await ensure(name, {})
    await cluster.appendUntilStored(name, 0, batch('a'))
  }
  skippedMs += 8 * DAY_MS
  // The second witness loses its record in a later pass than the first.
  for (const name of witnesses) {
    await cluster.onLeader(leader => leader.alter(name, { retentionMs: DAY_MS }))
    await until(() => logStartOf(name) > 0)
  }
}

test('the limit removes nothing while the cluster is still at the old level', async () => {
  await ensure('old', { retentionMs: WEEK_MS })
  await ageRecords(['old'])
  expect(logStartOf('old')).toBe(0)
})

test('the new level lifts the limit, and leaves other limits alone', async () => {
  await ensure('old', { retentionMs: WEEK_MS, retentionBytes: 1_000_000 })
  await ensure('daily', { retentionMs: DAY_MS })
  await upgrade()
  for (const id of [1, 2]) await cluster.stop(id)
  for (const id of [1, 2]) await cluster.start(id)
  await ensure('old', {})
  expect(configOf('old')).toMatchObject({ retentionMs: 0, retentionBytes: 1_000_000, ageLimitLifted: true })
  expect(configOf('daily').retentionMs).toBe(DAY_MS)
  expect(configOf('daily')).not.toHaveProperty('ageLimitLifted')
  await ageRecords(['old'])
  expect(logStartOf('old')).toBe(0)
})

test('seven days hold once somebody has chosen them', async () => {
  for (const name of ['ensured', 'altered']) await ensure(name, { retentionMs: WEEK_MS })
  await upgrade()
  await ensure('ensured', { retentionMs: WEEK_MS })
  await cluster.onLeader(leader => leader.alter('altered', { retentionMs: WEEK_MS }))
  await ensure('new', { retentionMs: WEEK_MS })
  const names = ['ensured', 'altered', 'new']
  await ageRecords(names)
  await until(() => names.every(name => logStartOf(name) > 0))
  for (const name of names) expect(configOf(name)).not.toHaveProperty('ageLimitLifted')
})

test.for<[TopicChanges, boolean]>([
  [{ retentionMs: 0 }, false],
  [{ untilConsumed: true }, false],
  [{ retentionBytes: 5 }, true],
  [{ partitions: 2 }, true],
])('after the change %j, the topic is marked: %s', async ([changes, isMarked]) => {
  await ensure('old', { retentionMs: WEEK_MS })
  await upgrade()
  await cluster.onLeader(leader => leader.alter('old', changes))
  expect(configOf('old').retentionMs).toBe(0)
  expect(configOf('old').ageLimitLifted === true).toBe(isMarked)
})
