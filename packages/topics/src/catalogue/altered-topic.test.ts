/** Topics that change while they exist: what the catalogue makes of it, and what is left of them when they are deleted. */
import { FEATURE_LEVEL } from '@millrace/record'
import { beforeEach, expect, test } from 'vitest'
import { TOPIC_DEFAULTS, type TopicChanges } from '../base/topic-config.ts'
import { decodeCatalogue, encodeAll } from './catalogue-checkpoint.ts'
import { type CatalogueCommand, decodeCommand, encodeCommand } from './catalogue-command.ts'
import type { CatalogueResult } from './catalogue-result.ts'
import { CatalogueState } from './catalogue-state.ts'
import { JOBS_LEVEL } from './feature-levels.ts'
import { desiredMembersByGroup, WantedReplicas } from './wanted-replicas.ts'

const NODES = [1, 2, 3, 4, 5]
const FOUNDED = { replicas: NODES.map(node => ({ replica: node, node })), nextReplica: 6 }

let state: CatalogueState
let index: number
beforeEach(() => {
  state = new CatalogueState(undefined, () => undefined)
  index = 1
  for (const node of NODES) run({ type: 'registerNode', node, clientUrl: `http://${node}`, peerAddress: `${node}:1` })
})

/** Every command goes through its bytes, and the state through a checkpoint. */
function run(command: CatalogueCommand): CatalogueResult {
  index += 1
  const result = state.apply(decodeCommand(encodeCommand(command, FEATURE_LEVEL)), { index, timestamp: index })
  state = new CatalogueState(decodeCatalogue(encodeAll(state)), () => undefined)
  return result
}

function create(name: string, partitions = 2, replication = 1): void {
  const config = { ...TOPIC_DEFAULTS, partitions, replication }
  run({ type: 'createTopic', name, config, ifNotExists: false, nodes: NODES })
}

const alter = (name: string, changes: TopicChanges, id = state.topic(name)?.info.id ?? 0) =>
  run({ type: 'alterTopic', name, id, changes, nodes: NODES })
const reason = (result: CatalogueResult): string => (result.type === 'refused' ? result.error.message : result.type)
const configOf = (name: string) => state.topic(name)!.info.config
const groupsOf = (name: string) => state.topic(name)!.info.partitions.map(({ group }) => group)

test('only what is named changes', () => {
  create('orders')
  const { config, partitions } = state.topic('orders')!.info
  expect(reason(alter('orders', { retentionMs: 5 }))).toBe('topic')
  expect(state.topic('orders')!.info).toMatchObject({ config: { ...config, retentionMs: 5 }, partitions })
  alter('orders', { retentionBytes: 7 })
  expect(configOf('orders')).toEqual({ ...config, retentionMs: 5, retentionBytes: 7 })
})

test('a limit ends the wait for consumers, and the other way round', () => {
  create('orders')
  alter('orders', { untilConsumed: true })
  expect(configOf('orders')).toMatchObject({ untilConsumed: true, retentionMs: 0, retentionBytes: 0 })
  alter('orders', { partitions: 3 })
  expect(configOf('orders').untilConsumed).toBe(true)
  alter('orders', { retentionMs: 5 })
  expect(configOf('orders')).not.toHaveProperty('untilConsumed')
})

test('keys and cleanupPolicy stay until a change ends them, and then nothing of them is stored', () => {
  create('orders')
  const before = encodeAll(state)
  alter('orders', { keys: true, cleanupPolicy: 'compact' })
  alter('orders', { retentionMs: TOPIC_DEFAULTS.retentionMs, partitions: 2 })
  expect(configOf('orders')).toMatchObject({ keys: true, cleanupPolicy: 'compact' })
  alter('orders', { keys: false, cleanupPolicy: 'delete' })
  expect(encodeAll(state)).toEqual(before)
})

test('of keys and more partitions the later one is refused, and both are in one change', () => {
  for (const name of ['keyed', 'grown']) create(name)
  expect(reason(alter('keyed', { keys: true, partitions: 3 }))).toMatch(/both keys and more .* create a new topic/)
  expect(configOf('keyed')).not.toHaveProperty('keys')
  alter('keyed', { keys: true })
  expect(reason(alter('keyed', { partitions: 3 }))).toMatch(/both keys and more .* create a new topic/)
  expect(groupsOf('keyed')).toHaveLength(2)
  alter('grown', { partitions: 3 })
  expect(reason(alter('grown', { keys: true }))).toMatch(/partitions were added.* create a new topic/)
  expect(reason(alter('keyed', { keys: false, partitions: 3 }))).toBe('topic')
  expect(reason(alter('keyed', { keys: true }))).toMatch(/partitions were added/)
})

test('a topic is not both compact and kept until consumed', () => {
  create('orders')
  alter('orders', { cleanupPolicy: 'compact,delete' })
  expect(reason(alter('orders', { untilConsumed: true }))).toMatch(/does not go with retention consumed/)
  expect(reason(alter('orders', { untilConsumed: true, cleanupPolicy: 'delete' }))).toBe('topic')
  expect(reason(alter('orders', { cleanupPolicy: 'compact' }))).toMatch(/does not go with retention consumed/)
  expect(reason(alter('orders', { cleanupPolicy: 'compact', retentionMs: 0 }))).toBe('topic')
})

test('a cleanup policy of a newer version is not skipped', () => {
  create('orders')
  expect(() => alter('orders', { cleanupPolicy: 'archive' as 'compact' })).toThrow('needs newer software')
})

test('more replicas go to the nodes that have the fewest, and fewer leave the first ones', () => {
  create('orders', 5)
  const before = state.topic('orders')!.info.partitions
  alter('orders', { replication: 3 })
  const after = state.topic('orders')!.info.partitions
  const load = new Map<number, number>()
  for (const { partition, replicas } of after) {
    expect(replicas[0]).toEqual(before[partition]!.replicas[0])
    expect(new Set(replicas.map(({ node }) => node)).size).toBe(3)
    for (const { node } of replicas) load.set(node, (load.get(node) ?? 0) + 1)
  }
  expect(Math.max(...load.values()) - Math.min(...load.values())).toBeLessThanOrEqual(2)
  alter('orders', { replication: 1 })
  expect(state.topic('orders')!.info.partitions).toEqual(before)
  alter('orders', { replication: 2 })
  // Ids of replicas are never used again.
  const [first] = groupsOf('orders')
  expect(desiredMembersByGroup(state).get(first!)!.replicas[1]!.replica).toBeGreaterThan(3)
})

test('refusals name the rule', () => {
  create('orders', 4)
  expect(reason(alter('orders', { partitions: 3 }))).toMatch(/has 4 partitions: there can be more, not fewer/)
  expect(reason(alter('orders', { replication: 6 }))).toMatch(/replication 6 is above the number of nodes, 5/)
  expect(reason(alter('orders', { partitions: 8 }, 99))).toMatch(/no topic orders/)
  expect(reason(alter('others', { partitions: 8 }))).toMatch(/no topic others/)
})

test('a topic knows how many partitions it has had', () => {
  create('orders')
  const [counters] = encodeAll(state)
  state = new CatalogueState({ ...decodeCatalogue(encodeAll(state)), featureLevel: JOBS_LEVEL }, () => undefined)
  const id = state.topic('orders')!.info.id
  for (const partitions of [3, 5, 5])
    state.apply(
      { type: 'alterTopic', name: 'orders', id, changes: { partitions }, nodes: NODES },
      { index, timestamp: partitions },
    )
  const [topic] = decodeCatalogue([counters!, ...encodeAll(state).slice(1)]).topics
  expect(topic!.growths).toEqual([
    { partitions: 2, timestamp: 3 },
    { partitions: 3, timestamp: 5 },
  ])
})

test('a grown topic takes all of its groups with it when it is deleted, and no others', () => {
  create('before')
  create('orders')
  create('between')
  alter('orders', { partitions: 4 })
  create('after')
  alter('orders', { partitions: 5 })
  expect(groupsOf('orders')).toEqual([3, 4, 7, 8, 11])
  const own = groupsOf('orders')
  run({ type: 'deleteTopic', name: 'orders' })
  const wanted = new WantedReplicas(state, 1, '')
  const deleted = Array.from({ length: 13 }, (_, group) => group).filter(group => wanted.isDeleted(group))
  expect(deleted).toEqual(own)
})

test('a drained node gives its replicas away where there is a node for them, and gets nothing new', () => {
  create('orders', 6, 3)
  create('all', 1, 5)
  expect(reason(run({ type: 'drainNode', node: 2, undo: false }))).toBe('drained')
  const nodesOf = (name: string) =>
    state.topic(name)!.info.partitions.map(({ replicas }) => replicas.map(place => place.node))
  expect(nodesOf('orders').flat()).not.toContain(2)
  expect(nodesOf('orders').every(nodes => new Set(nodes).size === 3)).toBe(true)
  expect(nodesOf('all').flat()).toContain(2)
  expect([state.nodesFor(3), state.nodesFor(5)]).toEqual([[1, 3, 4, 5], NODES])
  run({ type: 'drainNode', node: 2, undo: true })
  expect(state.nodesFor(3)).toEqual(NODES)
})

test('partitions get the replicas for which there were too few nodes before', () => {
  create('orders', 2, 2)
  for (const node of [1, 2, 3]) run({ type: 'drainNode', node, undo: false })
  const counts = () => state.topic('orders')!.info.partitions.map(({ replicas }) => replicas.length)
  alter('orders', { replication: 3 })
  expect(counts()).toEqual([2, 2])
  run({ type: 'drainNode', node: 1, undo: true })
  expect(counts()).toEqual([3, 3])
  alter('orders', { replication: 4 })
  run({ type: 'registerNode', node: 6, clientUrl: 'http://6', peerAddress: '6:1' })
  expect(counts()).toEqual([3, 3])
  alter('orders', { replication: 4 })
  expect(counts()).toEqual([4, 4])
})

test('a node stays as long as a partition would take no records without it', () => {
  create('single', 1, 1)
  create('pair', 1, 2)
  for (const node of [2, 3, 4]) run({ type: 'removeNode', node, catalogue: FOUNDED })
  expect(reason(run({ type: 'drainNode', node: 1, undo: false }))).toMatch(
    /^pair\/0 has one of 2 replicas on node 1.*Add a node/,
  )
  run({ type: 'removeNode', node: 5, catalogue: FOUNDED })
  alter('pair', { replication: 1 })
  run({ type: 'removeNode', node: 5, catalogue: FOUNDED })
  expect(reason(run({ type: 'drainNode', node: 1, undo: false }))).toMatch(/^single\/0 has its only replica on node 1/)
})

test('a topic whose replication nobody has chosen grows with the cluster, and others stay', () => {
  state = new CatalogueState(undefined, () => undefined)
  run({ type: 'registerNode', node: 1, clientUrl: 'http://1', peerAddress: '1:1' })
  for (const [name, replicationBy] of [
    ['grows', 'default'],
    ['chosen', 'choice'],
    ['old', undefined],
  ] as const) {
    const config = { ...TOPIC_DEFAULTS, partitions: 2, replication: 1, ...(replicationBy && { replicationBy }) }
    run({ type: 'createTopic', name, config, ifNotExists: false, nodes: [1] })
  }
  const replicas = () => ['grows', 'chosen', 'old'].map(name => state.topic(name)!.info.partitions[1]!.replicas.length)
  const found = { replicas: [{ replica: 1, node: 1 }], nextReplica: 2 }
  for (const [node, expected] of [
    [2, 2],
    [3, 3],
    [4, 3],
  ] as const) {
    run({ type: 'admitNode', node, replace: false, catalogue: found })
    run({ type: 'claimNode', node, folder: `f${node}`, clientUrl: `http://${node}`, peerAddress: `${node}:1` })
    expect(replicas()).toEqual([expected, 1, 1])
  }
  expect(configOf('grows').replication).toBe(3)
  alter('old', { replication: 1 })
  expect(configOf('old').replicationBy).toBe('choice')
})

test('replicas are spread over racks, also when a topic grows and when nodes are drained', () => {
  const rackOf = (node: number): string => (node <= 2 ? 'a' : node <= 4 ? 'b' : 'c')
  for (const node of NODES) run({ type: 'updateNode', node, changes: { rack: rackOf(node) } })
  const racks = () =>
    state.topic('orders')!.info.partitions.map(({ replicas }) => new Set(replicas.map(({ node }) => rackOf(node))).size)
  create('orders', 6, 3)
  expect(racks()).toEqual([3, 3, 3, 3, 3, 3])
  alter('orders', { replication: 1 })
  alter('orders', { replication: 3, partitions: 7 })
  expect(racks()).toEqual([3, 3, 3, 3, 3, 3, 3])
  run({ type: 'drainNode', node: 1, undo: false })
  expect(racks()).toEqual([3, 3, 3, 3, 3, 3, 3])
})

test('an address that an operator gave counts instead of those in configurations, and the rack stays', () => {
  run({ type: 'updateNode', node: 2, changes: { clientUrl: 'http://new' } })
  run({ type: 'updateNode', node: 2, changes: { rack: 'a' } })
  expect(state.node(2)).toEqual({ node: 2, clientUrl: 'http://new', peerAddress: '2:1', rack: 'a', isChosen: true })
  run({ type: 'updateNode', node: 2, changes: { rack: '' } })
  expect(state.rackOf(2)).toBeUndefined()
  expect(reason(run({ type: 'updateNode', node: 9, changes: { rack: 'a' } }))).toMatch(/node 9 does not belong/)
})
