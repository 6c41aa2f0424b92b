// @module-tag slow
/**
 * Nodes are replaced, added and removed while producers append: every acknowledged batch is stored once, at its offset.
 */
import type { NodeEvent } from '@millrace/raft-node'
import { MillraceError } from '@millrace/record'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { MemoryStateStore } from '../checkpoints/memory-state-store.ts'
import type { Appended } from '../partition/partition.ts'
import { MemoryCluster } from '../testing/memory-cluster.ts'
import { idempotent } from '../testing/partition-fixture.ts'
import type { TopicHost } from '../topic-host.ts'

let cluster: MemoryCluster
let stores: Map<number, MemoryStateStore>

beforeEach(async () => {
  stores = new Map()
  cluster = await MemoryCluster.found(3, node => {
    const store = stores.get(node) ?? new MemoryStateStore()
    stores.set(node, store)
    return store
  })
})
afterEach(() => cluster.stopAll())

const until = <T>(holds: () => T) => vi.waitUntil(holds, { timeout: 20_000, interval: 10 })

class Load {
  readonly acknowledged: Appended[][] = []
  #stopped = false
  #running: Promise<unknown> = Promise.resolve()

  start(producers: number): void {
    const produce = async (producer: number): Promise<void> => {
      const id = new Uint8Array(16).fill(producer + 1)
      for (let sequence = 0; !this.#stopped; sequence++) {
        const batch = idempotent('ab', sequence, 0, id)
        this.acknowledged[producer]!.push(await cluster.appendUntilStored('orders', producer % 2, batch))
        await new Promise(resolve => setTimeout(resolve, 2))
      }
    }
    this.acknowledged.push(...Array.from({ length: producers }, () => []))
    this.#running = Promise.all(this.acknowledged.map((_, producer) => produce(producer)))
  }

  async acknowledges(more: number): Promise<void> {
    const least = this.acknowledged.flat().length + more
    await until(() => this.acknowledged.flat().length >= least)
  }

  async stop(): Promise<void> {
    this.#stopped = true
    await this.#running
  }
}

async function underLoad(): Promise<Load> {
  await cluster.onLeader(topics => topics.create({ name: 'orders', config: { partitions: 2 }, ifNotExists: true }))
  const load = new Load()
  load.start(4)
  await load.acknowledges(20)
  return load
}

/** Destroys all data of the node. */
function lose(node: number): void {
  stores.delete(node)
  cluster.kill(node)
}

/** `node:replica` of the voters of each group, if the group has no other members. */
function voters(): Readonly<Record<number, string>> {
  const found: Record<number, string> = {}
  for (const id of cluster.ids) {
    for (const { handle } of cluster.topics(id).replicas()) {
      const { role, configuration } = handle.status()
      const { learners, votersOutgoing, places } = configuration
      if (role !== 'leader' || learners.length + votersOutgoing.length > 0) continue
      const named = places.toSorted((a, b) => a.node - b.node).map(({ node, replica }) => `${node}:${replica}`)
      found[handle.group] = named.join(' ')
    }
  }
  return found
}

async function settle(expected: readonly RegExp[]): Promise<void> {
  await until(() => {
    const found = voters()
    return expected.every((pattern, group) => pattern.test(found[group] ?? ''))
  }).catch(() => expect(voters()).toEqual(expected))
}

/** @param partitions those of which the node has a replica */
async function expectStoredOnce(node: number, load: Load, partitions: readonly number[] = [0, 1]): Promise<void> {
  const end = (partition: number): number =>
    Math.max(...load.acknowledged.flatMap((own, i) => (i % 2 === partition ? own.map(a => a.baseOffset) : [])))
  for (const partition of partitions) {
    await until(() => (cluster.replica(node, 'orders', partition)?.core.highWatermark ?? 0) > end(partition))
    const { frames } = await cluster.replica(node, 'orders', partition)!.core.read(0, 100_000_000)
    for (const [producer, own] of load.acknowledged.entries()) {
      if (producer % 2 !== partition) continue
      const stored = frames.filter(f => f.header.producerId[0] === producer + 1)
      expect(stored.map(f => f.header.sequence)).toEqual(stored.map((_, sequence) => sequence))
      expect(own.map(a => a.baseOffset)).toEqual(stored.slice(0, own.length).map(f => f.header.baseOffset))
    }
  }
}

const REPLACED = [/^1:\d 2:4 3:\d$/, /^1:\d 2:4 3:\d$/, /^1:\d 2:4 3:\d$/]

test('a node with a lost disk is replaced under load, and only the admitted folder gets its place', async () => {
  const load = await underLoad()
  await cluster.onLeader(topics => topics.members.admit(2, true))
  lose(2)
  await cluster.join(2, 'new')
  await settle(REPLACED)
  const claim = { node: 2, clientUrl: 'http://node-2', peerAddress: 'node-2:7080' }
  expect(await cluster.onLeader(topics => topics.members.claim({ ...claim, folder: 'new' }))).toEqual({
    catalogueReplica: 4,
  })
  await expect(cluster.onLeader(topics => topics.members.claim({ ...claim, folder: 'other' }))).rejects.toThrow(
    /node 2 belongs to the cluster with another data folder/,
  )
  await load.acknowledges(20)
  await load.stop()
  for (const node of [1, 2, 3]) await expectStoredOnce(node, load)
  // After a restart it has the same replicas.
  await cluster.stop(2)
  await cluster.start(2)
  await expectStoredOnce(2, load)
}, 40_000)

test('a replaced folder opens no partition, and reports that', async () => {
  const load = await underLoad()
  await load.stop()
  await cluster.onLeader(topics => topics.members.admit(2, true))
  lose(2)
  await cluster.join(2, 'new')
  await settle(REPLACED)
  await until(() => cluster.topics(2).replicas().length === 3)
  await cluster.stop(2)
  await cluster.start(2, '')
  await until(() => cluster.events.some(({ message }) => message.includes('another data folder has taken the place')))
  expect(
    cluster
      .topics(2)
      .replicas()
      .map(({ topic }) => topic),
  ).toEqual([''])
  await cluster.stop(2)
  await cluster.start(2)
  await until(() => cluster.topics(2).replicas().length === 3)
}, 40_000)

test.each([
  ['after the new replica was added', /is added$/],
  ['while the old one is replaced', /takes the vote of| is removed$/],
])(
  'the leader of each group is killed %s: the next one goes on',
  async (_, step) => {
    const load = await underLoad()
    const struck = new Set<number>()
    cluster.onEvent = ({ node, group, message }: NodeEvent & { readonly node: number }) => {
      // One at a time, so that most are back before the next.
      if (group === undefined || !step.test(message) || struck.has(group) || cluster.ids.length < 3) return
      struck.add(group)
      setImmediate(() => {
        if (!cluster.ids.includes(node)) return
        stores.set(node, stores.get(node)!.crash())
        cluster.kill(node)
        setTimeout(() => void cluster.start(node), 100)
      })
    }
    await cluster.onLeader(topics => topics.members.admit(2, true))
    lose(2)
    await cluster.join(2, 'new')
    await settle(REPLACED)
    cluster.onEvent = () => undefined
    expect(struck.size).toBeGreaterThan(0)
    await until(() => cluster.ids.length === 3)
    await load.acknowledges(20)
    await load.stop()
    for (const node of [1, 2, 3]) await expectStoredOnce(node, load)
  },
  40_000,
)

test('a partition begins although it was moved away from its only node while that was down', async () => {
  await until(() => cluster.topics(1).featureLevel >= 3)
  cluster.kill(3)
  const config = { partitions: 3, replication: 1 }
  await cluster.onLeader(topics => topics.create({ name: 'single', config, ifNotExists: true }))
  await cluster.onLeader(topics => topics.members.drain(3, false))
  await cluster.start(3)
  for (const partition of [0, 1, 2]) await cluster.appendUntilStored('single', partition, idempotent('a', 0))
  await until(() => cluster.topics(3).replicas().length === 1)
  expect(cluster.leaders('single', 3)).not.toContain(3)
}, 40_000)

test('a drained node gives up the catalogue whenever it leads it, and the last node cannot be drained', async () => {
  await until(() => cluster.topics(1).featureLevel >= 3)
  const catalogueOn = (node: number) => cluster.topics(node).replicas()[0]!.handle
  for (const node of [1, 2]) await cluster.onLeader(topics => topics.members.drain(node, false))
  await until(() => catalogueOn(3).leading)
  const { term } = catalogueOn(3)
  catalogueOn(3).transferLeadership(1)
  await until(() => catalogueOn(3).leading && catalogueOn(3).term > term)
  const { members } = cluster.topics(3)
  await members.drain(2, true)
  await expect(Promise.all([2, 3].map(node => members.drain(node, false)))).rejects.toThrow('no other node could lead')
}, 40_000)

test('a sixth and a seventh node are learners of the catalogue, until a voter is removed', {
  timeout: 40_000,
}, async () => {
  for (const node of [4, 5, 6, 7]) {
    await cluster.onLeader(topics => topics.members.admit(node, false))
    await cluster.join(node, 'new')
    await until(() => members().split(' ').length === node)
  }
  await until(() => members() === '1 2 3 4 5 6? 7?')
  await cluster.onLeader(topics => topics.create({ name: 'orders', config: { partitions: 7 }, ifNotExists: true }))
  for (const node of [6, 7]) {
    await cluster.topics(node).waitCatalogue()
    expect(cluster.topics(node).describe('orders').partitions).toHaveLength(7)
  }
  await cluster.onLeader(topics => topics.members.remove(1))
  await until(() => /^2 3 4 5 6 7\?$|^2 3 4 5 6\? 7$/.test(members()))
})

test('the last voter of the catalogue cannot be drained in favour of a learner', { timeout: 40_000 }, async () => {
  await until(() => cluster.topics(1).featureLevel >= 3)
  for (const node of [4, 5, 6]) {
    await cluster.onLeader(topics => topics.members.admit(node, false))
    await cluster.join(node, 'new')
    await until(() => members().endsWith(node === 6 ? ' 6?' : ` ${node}`))
  }
  for (const node of [1, 2, 3, 4]) await cluster.onLeader(topics => topics.members.drain(node, false))
  await until(() => cluster.topics(5).replicas()[0]!.handle.leading)
  await expect(cluster.topics(5).members.drain(5, false)).rejects.toThrow('remove a drained node')
})

/** Nodes with a replica of the catalogue according to its leader; those without a vote have a `?`. */
function members(): string {
  const configuration = cluster.catalogueLeader()?.replicas()[0]?.handle.status().configuration
  if (configuration === undefined || configuration.votersOutgoing.length > 0) return ''
  const named = configuration.places.toSorted((a, b) => a.node - b.node)
  return named.map(({ node, replica }) => `${node}${configuration.learners.includes(replica) ? '?' : ''}`).join(' ')
}

test('from three nodes to five and back to three others, one at a time', {
  timeout: 40_000,
}, async () => {
  const load = await underLoad()
  const single = { partitions: 3, replication: 1 }
  await cluster.onLeader(topics => topics.create({ name: 'single', config: single, ifNotExists: true }))
  for (const node of [4, 5]) {
    await cluster.onLeader(topics => topics.members.admit(node, false))
    await cluster.join(node, 'new')
    await settle([new RegExp(` ${node}:`)])
  }
  expect(voters()[0]).toBe('1:1 2:2 3:3 4:4 5:5')
  for (const node of [1, 2]) {
    await cluster.onLeader(topics => topics.members.remove(node))
    // The removed node continues until then: entries that only it has must still be replicated.
    await cluster.stop(node)
    await cluster.start(node)
    await settle([new RegExp(`^(?!${node}:).+`), new RegExp(`^(?!.*${node}:).+`), new RegExp(`^(?!.*${node}:).+`)])
    await load.acknowledges(10)
  }
  const [shared, alone] = [/^3:\d 4:\d 5:\d$/, /^[345]:\d$/]
  await settle([/^3:3 4:4 5:5$/, shared, shared, alone, alone, alone])
  // The removed nodes still run, and ask for votes that they do not get.
  const terms = () =>
    [3, 4, 5].flatMap(id =>
      cluster
        .topics(id)
        .replicas()
        .map(({ handle }) => handle.term),
    )
  // Leaderships may still move to the preferred nodes at first.
  await vi.waitFor(
    async () => {
      const before = terms()
      await load.acknowledges(200)
      expect(terms()).toEqual(before)
    },
    { timeout: 20_000, interval: 10 },
  )
  expect(Object.keys(voters())).toEqual(['0', '1', '2', '3', '4', '5'])
  await load.stop()
  for (const node of [3, 4, 5]) await expectStoredOnce(node, load)
})

test.each([1, 2, 3, 17, 206, 211])(
  'an operator changes topics and drains nodes while others die, and nothing is lost (%d)',
  {
    timeout: 120_000,
  },
  async seed => {
    await cluster.stopAll()
    stores = new Map()
    cluster = await MemoryCluster.found(4, node => {
      const store = stores.get(node) ?? new MemoryStateStore()
      stores.set(node, store)
      return store
    })
    let last = seed
    const random = (below: number): number => {
      last = (last * 48_271) % 2_147_483_647
      return last % below
    }
    const load = await underLoad()
    await until(() => cluster.topics(1).featureLevel >= 3)
    const operate = async (change: (topics: TopicHost) => Promise<unknown>): Promise<void> => {
      await cluster.onLeader(change).catch((error: unknown) => {
        // A drain that would leave a partition without a majority is refused.
        if (!(error instanceof MillraceError && error.code === 'INVALID_ARGUMENT')) throw error
      })
    }
    for (let round = 0; round < 16; round++) {
      const node = 1 + random(4)
      const changes: ((topics: TopicHost) => Promise<unknown>)[] = [
        topics => topics.alter('orders', { replication: 1 + random(4) }),
        topics => topics.alter('orders', { partitions: topics.describe('orders').partitions.length + 1 }),
        topics => topics.members.drain(node, false),
        topics => topics.members.drain(node, true),
        topics => topics.members.balance(false),
      ]
      await operate(changes[random(changes.length)]!)
      if (random(3) === 0) {
        const killed = 1 + random(4)
        stores.set(killed, stores.get(killed)!.crash())
        cluster.kill(killed)
        await new Promise(resolve => setTimeout(resolve, random(400)))
        await cluster.start(killed)
      }
      await load.acknowledges(random(200))
    }
    for (const node of [1, 2, 3, 4]) await operate(topics => topics.members.drain(node, true))
    await operate(topics => topics.alter('orders', { replication: 3 }))
    const placed = () => cluster.topics(1).describe('orders').partitions
    const missing = (): readonly string[] => {
      const found = voters()
      return placed().flatMap(({ group, replicas }) => {
        const wanted = replicas.map(({ node }) => node).sort((a, b) => a - b)
        const there = found[group]?.replace(/:\d+/g, '')
        return replicas.length === 3 && there === wanted.join(' ') ? [] : [`${group}: on ${there}, not on ${wanted}`]
      })
    }
    await until(() => missing().length === 0).catch(() => expect(missing()).toEqual([]))
    await load.acknowledges(20)
    await load.stop()
    for (const node of [1, 2, 3, 4]) {
      const own = placed().filter(({ replicas }) => replicas.some(place => place.node === node))
      await expectStoredOnce(
        node,
        load,
        own.flatMap(({ partition }) => (partition < 2 ? [partition] : [])),
      )
    }
  },
)
