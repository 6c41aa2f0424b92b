/** Changes that come at the same time, before the first one is committed. */

import { afterEach, expect, test } from 'vitest'
import { MemoryStateStore } from '../checkpoints/memory-state-store.ts'
import { MemoryCluster } from '../testing/memory-cluster.ts'
import type { TopicHost } from '../topic-host.ts'
import type { NodeInfo } from './catalogue-command.ts'
import { CatalogueProposals } from './catalogue-proposals.ts'

let cluster: MemoryCluster
/** As a node has learned them last. */
let nodes: readonly NodeInfo[]

afterEach(() => cluster.stopAll())

async function start(): Promise<TopicHost> {
  cluster = await MemoryCluster.found(3, () => new MemoryStateStore(), {
    onNodes: learned => {
      nodes = learned
    },
  })
  await cluster.onLeader(leader => leader.members.raiseFeatureLevel())
  await cluster.onLeader(leader => leader.members.update(3, { rack: '' }))
  return cluster.catalogueLeader()!
}

const nodesOf = (topics: TopicHost, name: string): readonly number[] =>
  topics.describe(name).partitions.flatMap(({ replicas }) => replicas.map(({ node }) => node))

const NEW = { name: 't', config: { partitions: 6, replication: 1 }, ifNotExists: false }

test('a topic that is created while a node is drained gets no replica there', async () => {
  const topics = await start()
  await Promise.all([topics.members.drain(3, false), topics.create(NEW)])
  expect(nodesOf(topics, 't')).not.toContain(3)
})

test('a balance does not undo a change of the replication', async () => {
  const topics = await start()
  await topics.members.drain(3, false)
  await topics.create({ ...NEW, config: { partitions: 6, replication: 2 } })
  await topics.members.drain(3, true)
  const altered = topics.alter('t', { replication: 1 })
  // The change is proposed then, and not committed.
  for (let i = 0; i < 10; i++) await Promise.resolve()
  await Promise.all([altered, topics.members.balance(false)])
  expect(nodesOf(topics, 't')).toHaveLength(6)
})

test('a balance moves nothing to a node that is being drained', async () => {
  const topics = await start()
  await topics.members.drain(3, false)
  await topics.create(NEW)
  await topics.members.drain(3, true)
  await Promise.all([topics.members.drain(3, false), topics.members.balance(false)])
  expect(nodesOf(topics, 't')).not.toContain(3)
})

test('the address in the configuration does not replace one that an operator is just choosing', async () => {
  const topics = await start()
  const { handle } = topics.replicas()[0]!
  // As after a change of the configuration: the catalogue has another address than that.
  const stale = { type: 'registerNode', node: 3, clientUrl: 'http://old', peerAddress: 'old:7080' } as const
  await new CatalogueProposals(handle, topics.level).propose(stale)
  await Promise.all([topics.members.update(3, { clientUrl: 'http://chosen' }), topics.create(NEW)])
  await Promise.all(cluster.ids.map(id => cluster.topics(id).waitCatalogue()))
  expect(nodes.at(-1)).toMatchObject({ node: 3, clientUrl: 'http://chosen' })
})

test('a group keeps all changes, and one that is refused holds up no other', async () => {
  const topics = await start()
  const { topic } = await topics.create(NEW)
  const settings = { attemptsMax: 1, backoffMinMs: 1, backoffMaxMs: 1, deathsMax: 3, isPaused: false }
  const { group } = await topics.consumers.create({
    topicId: topic.id,
    name: 'g',
    order: 'key',
    start: [],
    ...settings,
  })
  const changes = Array.from({ length: 10 }, (_, i) =>
    topics.consumers.alter(group.id, before => {
      if (i === 4) throw new Error('refused')
      return { ...before, attemptsMax: before.attemptsMax + 1 }
    }),
  )
  await Promise.allSettled(changes)
  expect(topics.consumers.find(topic.id, 'g')!.attemptsMax).toBe(10)
})

test('recording the use of a Kafka group does not undo its deletion', async () => {
  const topics = await start()
  const { topic } = await topics.create(NEW)
  const settings = { attemptsMax: 1, backoffMinMs: 1, backoffMaxMs: 1, deathsMax: 3, isPaused: false }
  const unused = { topicId: topic.id, name: 'g', order: 'key', start: [], kafkaUseMs: 1, ...settings } as const
  const { group } = await topics.consumers.create(unused)
  await Promise.all([topics.consumers.delete(group.id), topics.consumers.kafka.recordUse(group)])
  expect(topics.consumers.list()).toEqual([])
})
