/** Topics on one node that leads and commits alone: what is opened, and what is removed. */
import { LogError } from '@millrace/log-store'
import { MemoryLogStore, MemorySnapshotStores } from '@millrace/log-store/memory'
import { takeSnapshot } from '@millrace/log-store/testing'
import { birthGroup, type NodeEvent } from '@millrace/raft-node'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { MemoryStateStore } from './checkpoints/memory-state-store.ts'
import type { TopicsOptions } from './host/topics-options.ts'
import { FakeGroup } from './testing/fake-group.ts'
import { FakeNode } from './testing/fake-node.ts'
import { identityNamed, tokenHashOf } from './testing/identity-fixture.ts'
import { batch, idempotent } from './testing/partition-fixture.ts'
import { topicsOptions } from './testing/topics-options.ts'
import type { TopicHost } from './topic-host.ts'
import { openTopics } from './topic-host.ts'

let logStore: MemoryLogStore
let stateStore: MemoryStateStore
let snapshots: MemorySnapshotStores
let node: FakeNode
let topics: TopicHost
let events: NodeEvent[]

beforeEach(async () => {
  events = []
  await found()
})
afterEach(() => topics.shutdown())

async function found(): Promise<void> {
  logStore = new MemoryLogStore()
  stateStore = new MemoryStateStore()
  snapshots = new MemorySnapshotStores()
  await birthGroup(logStore, { clusterId: 'c', group: 0, nodes: [1], nodeId: 1 })
  await start()
}

async function start(replaySlowly = false, options: Partial<TopicsOptions> = {}): Promise<void> {
  node = new FakeNode(logStore, replaySlowly)
  topics = await openTopics(
    topicsOptions({
      node,
      logStore,
      stateStore,
      snapshots,
      nodeId: 1,
      nodes: [{ node: 1, clientUrl: 'http://1', peerAddress: '1:1' }],
      log: event => events.push(event),
      ...options,
    }),
  )
}

/** Restarts the process with the data that was flushed. */
async function restart(clean: boolean): Promise<void> {
  await topics.shutdown()
  if (clean) await node.shutdown()
  logStore = logStore.reopen()
  stateStore = stateStore.crash()
  snapshots = snapshots.reopen()
  await start()
}

/** A generous limit for busy machines: nothing here tests speed. */
const until = <T>(holds: () => T) => vi.waitUntil(holds, { timeout: 20_000, interval: 5 })
const opened = (topic: string, partition = 0) => until(() => topics.partition(topic, partition))

async function append(topic: string, b = batch('abc')): Promise<unknown> {
  const partition = await opened(topic)
  return new Promise(resolve => partition.append(b, { stored: resolve, failed: resolve }))
}

const catalogueState = () => topics.stateHashes()[0]?.hash

describe('create', () => {
  test('opens the partitions that the catalogue places here', async () => {
    const { topic, created } = await topics.create({ name: 'orders', ifNotExists: false })
    expect([topic.partitions.length, topic.config.replication, created]).toEqual([3, 1, true])
    expect(await append('orders')).toMatchObject({ baseOffset: 0, count: 3 })
    expect(topics.list().map(t => t.name)).toEqual(['orders'])
    await opened('orders', 2)
    expect(topics.replicas().map(r => `${r.topic}/${r.partition}`)).toEqual(['/0', 'orders/0', 'orders/1', 'orders/2'])
    expect(topics.leaderOf('orders', 0)).toBe(1)
  })

  test('refuses names, ranges and foreign configurations', async () => {
    await topics.create({ name: 'orders', ifNotExists: false })
    const create = (name: string, config = {}) => topics.create({ name, config, ifNotExists: false })
    await expect(create('no/slash')).rejects.toMatchObject({ code: 'INVALID_NAME' })
    await expect(create('many', { partitions: 1_025 })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    await expect(create('wide', { replication: 2 })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    await expect(create('orders', { partitions: 4 })).rejects.toMatchObject({ code: 'TOPIC_EXISTS' })
    expect(await create('orders')).toMatchObject({ created: false })
  })

  test('on a node that does not lead the catalogue names the leader', async () => {
    node.group(0)!.stepDown('unknown')
    const refusal = expect.objectContaining({
      code: 'NOT_LEADER',
      details: { leaderNode: 2, term: expect.any(Number) },
    })
    await expect(topics.create({ name: 'orders', ifNotExists: true })).rejects.toEqual(refusal)
    await expect(topics.delete('orders')).rejects.toEqual(refusal)
  })

  test('has an unknown result when leadership is lost before it is committed', async () => {
    await topics.create({ name: 'first', ifNotExists: false })
    node.group(0)!.autoCommit = false
    const creating = topics.create({ name: 'orders', ifNotExists: false })
    await until(() => node.group(0)!.proposals.length > 0)
    node.group(0)!.stepDown('unknown')
    await expect(creating).rejects.toMatchObject({ code: 'LEADERSHIP_LOST', outcome: 'unknown' })
  })
})

test('the leader of the catalogue retries the registration of the nodes', async () => {
  await topics.shutdown()
  const message = 'the leadership is being transferred'
  const propose = vi.spyOn(FakeGroup.prototype, 'propose')
  onTestFinished(() => propose.mockRestore())
  propose.mockReturnValueOnce({ type: 'dropped', reason: 'transferring', message })
  await found()
  await until(() => topics.members.nodes().length === 1)
  expect(events.map(event => event.message)).toContainEqual(expect.stringContaining(message))
})

test('unknown topics and partitions are refused', async () => {
  await topics.create({ name: 'orders', ifNotExists: false })
  expect(() => topics.describe('nothing')).toThrow(expect.objectContaining({ code: 'UNKNOWN_TOPIC' }))
  expect(() => topics.partition('nothing', 0)).toThrow(expect.objectContaining({ code: 'UNKNOWN_TOPIC' }))
  for (const partition of [-1, 3, 0.5]) {
    expect(() => topics.partition('orders', partition)).toThrow(expect.objectContaining({ code: 'UNKNOWN_PARTITION' }))
  }
})

describe('restart', () => {
  test.each([true, false])('opens everything again, with what was stored (clean stop: %s)', async clean => {
    await topics.create({ name: 'orders', ifNotExists: false })
    await append('orders', idempotent('abc', 0))
    const before = catalogueState()
    await restart(clean)
    expect(catalogueState()).toBe(before)
    expect(await append('orders', idempotent('abc', 0))).toMatchObject({ baseOffset: 0, duplicate: true })
    expect(await append('orders', idempotent('d', 1))).toMatchObject({ baseOffset: 3, duplicate: false })
    await until(() => topics.replicas().length === 4)
  })

  test('replays the log when a checkpoint is damaged, and reports that', async () => {
    await topics.create({ name: 'orders', ifNotExists: false })
    await append('orders', idempotent('abc', 0))
    await topics.shutdown()
    await node.shutdown()
    for (const group of [0, 1]) {
      stateStore.damage(group, values => {
        const [key, value] = [...values].at(-1)!
        values.set(
          key,
          value.map(byte => byte ^ 1),
        )
      })
    }
    await stateStore.flush()
    await restart(false)
    expect(await append('orders', idempotent('abc', 0))).toMatchObject({ duplicate: true })
    const warned = events.filter(e => e.level === 'warn').map(e => e.group)
    expect(warned).toEqual([0, 1])
  })
})

describe('a lost replica', () => {
  test('stays closed, is reported, and is never created again', async () => {
    await topics.create({ name: 'orders', ifNotExists: false })
    await opened('orders', 2)
    await topics.shutdown()
    await logStore.drop(1)
    await restart(false)
    await opened('orders', 1)
    await until(() => topics.failed().length > 0)
    expect(topics.partition('orders', 0)).toBeUndefined()
    expect(topics.failed()).toMatchObject([{ plan: { group: 1 }, error: { code: 'REPLICA_LOST' } }])
    expect(events).toContainEqual(expect.objectContaining({ level: 'error', group: 1 }))
    expect(logStore.groups().map(l => l.group)).not.toContain(1)
  })

  test('is not reported while the catalogue may be behind its deletion', async () => {
    await topics.create({ name: 'orders', ifNotExists: false })
    await opened('orders', 2)
    await topics.shutdown()
    await logStore.drop(1)
    const current = Promise.withResolvers<number>()
    const readIndex = vi.spyOn(FakeGroup.prototype, 'readIndex').mockReturnValue(current.promise)
    onTestFinished(() => readIndex.mockRestore())
    await restart(false)
    await opened('orders', 2)
    await topics.delete('orders')
    current.resolve(0)
    await until(() => logStore.groups().length === 1)
    expect([topics.failed(), events.filter(({ level }) => level === 'error')]).toEqual([[], []])
  })

  test('and is refused by the log store, too', async () => {
    await topics.create({ name: 'orders', ifNotExists: false })
    await opened('orders', 2)
    await topics.shutdown()
    const reason = new LogError('REPLICA_LOST', 'no base record')
    logStore = logStore.reopen()
    vi.spyOn(logStore, 'refused').mockReturnValue([{ group: 2, reason }])
    const create = vi.spyOn(logStore, 'create')
    await start()
    await until(() => topics.failed().length > 0)
    expect(topics.failed()[0]?.error).toBe(reason)
    expect(create).not.toHaveBeenCalled()
  })
})

test('a node without a catalogue never founds one', async () => {
  const empty = new MemoryLogStore()
  const options = {
    node: new FakeNode(empty),
    logStore: empty,
    stateStore,
    snapshots,
    nodeId: 1,
    nodes: [],
    log: () => undefined,
  }
  await expect(openTopics(topicsOptions(options))).rejects.toMatchObject({ code: 'REPLICA_LOST' })
  expect(empty.groups()).toEqual([])
})

test('the creation of a replica is retried after a full disk', async () => {
  vi.spyOn(logStore, 'create').mockRejectedValueOnce(new LogError('IO', 'no space left'))
  await topics.create({ name: 'orders', config: { partitions: 1 }, ifNotExists: false })
  await until(() => topics.failed().length > 0)
  expect(await append('orders')).toMatchObject({ baseOffset: 0 })
  expect(topics.failed()).toEqual([])
})

describe('delete', () => {
  test('closes the replicas, refuses further calls, and removes the groups', async () => {
    await topics.create({ name: 'orders', ifNotExists: false })
    const partition = await opened('orders')
    await topics.delete('orders')
    await until(() => logStore.groups().length === 1)
    expect(topics.list()).toEqual([])
    const answer = await new Promise((resolve, reject) =>
      partition.append(batch('a'), { stored: reject, failed: resolve }),
    )
    expect(answer).toMatchObject({ code: 'UNKNOWN_TOPIC' })
    await topics.create({ name: 'orders', config: { partitions: 1 }, ifNotExists: false })
    expect(await append('orders')).toMatchObject({ baseOffset: 0 })
    expect(topics.describe('orders').partitions[0]!.group).toBe(4)
  })

  test('is finished after a restart', async () => {
    await topics.create({ name: 'orders', ifNotExists: false })
    await opened('orders', 2)
    const drop = vi.spyOn(logStore, 'drop').mockImplementation(() => new Promise(() => undefined))
    await topics.delete('orders')
    await until(() => drop.mock.calls.length > 0)
    logStore = logStore.reopen()
    await start()
    await until(() => logStore.groups().length === 1)
  })

  test('removes the snapshots of its groups before their logs', async () => {
    await topics.create({ name: 'orders', config: { partitions: 1 }, ifNotExists: false })
    await opened('orders')
    await takeSnapshot(await snapshots.open(1), 10)
    const drop = vi.spyOn(snapshots, 'drop').mockRejectedValueOnce(new LogError('IO', 'no space left'))
    const dropLog = vi.spyOn(logStore, 'drop')
    await topics.delete('orders')
    await until(() => drop.mock.calls.length === 1)
    expect([dropLog.mock.calls, logStore.groups().length]).toEqual([[], 2])
    await until(() => logStore.groups().length === 1)
    expect((await snapshots.open(1)).list()).toEqual([])
  })

  test('is not undone while the log is replayed', async () => {
    await topics.create({ name: 'orders', ifNotExists: false })
    await opened('orders', 2)
    await topics.delete('orders')
    await until(() => logStore.groups().length === 1)
    await topics.shutdown()
    logStore = logStore.reopen()
    const create = vi.spyOn(logStore, 'create')
    await start(true)
    await until(() => topics.catalogue.leading)
    await topics.create({ name: 'events', config: { partitions: 1 }, ifNotExists: false })
    await opened('events')
    expect(create.mock.calls.map(([group]) => group)).toEqual([4])
    expect(events.filter(e => e.level === 'error')).toEqual([])
  })

  test('corrupt catalogue snapshot never deletes topics', async () => {
    await topics.create({ name: 'orders', ifNotExists: false })
    await opened('orders', 2)
    await topics.shutdown()
    // An empty catalogue, as after a bad restore.
    const catalogue = logStore.groups()[0]!
    await catalogue.reset(catalogue.base)
    stateStore = new MemoryStateStore()
    await restart(false)
    // The state is in force when another entry is applied to it, and a shutdown waits for what was begun.
    await until(() => topics.featureLevel > 1)
    expect(topics.list()).toEqual([])
    await topics.shutdown()
    expect(logStore.groups().map(l => l.group)).toEqual([0, 1, 2, 3])
  })
})

test('shutdown wakes readers and refuses appends', async () => {
  await topics.create({ name: 'orders', ifNotExists: false })
  const partition = await opened('orders')
  const woken = vi.fn()
  partition.core.waitAbove(0, woken)
  await topics.shutdown()
  expect(woken).toHaveBeenCalledOnce()
  const refusal = await new Promise((resolve, reject) =>
    partition.append(batch('a'), { stored: reject, failed: resolve }),
  )
  expect(refusal).toMatchObject({ code: 'SHUTTING_DOWN' })
  await expect(topics.create({ name: 'b', ifNotExists: true })).rejects.toMatchObject({ code: 'SHUTTING_DOWN' })
})

test('a new replica never reads snapshots of an earlier one', async () => {
  await takeSnapshot(await snapshots.open(1), 10)
  await topics.create({ name: 'orders', config: { partitions: 1 }, ifNotExists: false })
  expect(await append('orders')).toMatchObject({ baseOffset: 0 })
  expect((await snapshots.open(1)).list()).toEqual([])
})

describe('alter', () => {
  test('opens the partitions that were added, which begin empty', async () => {
    await topics.create({ name: 'orders', config: { partitions: 1 }, ifNotExists: false })
    await until(() => topics.featureLevel >= 3)
    const { partitions } = await topics.alter('orders', { partitions: 2 })
    expect([partitions.length, topics.describe('orders').config.retentionMs]).toEqual([2, 0])
    expect((await opened('orders', 1)).core.highWatermark).toBe(0)
  })

  test('is refused while a node does not know it, and names that node', async () => {
    await topics.shutdown()
    await found()
    await topics.shutdown()
    const nodes = [1, 2].map(id => ({ node: id, clientUrl: `http://${id}`, peerAddress: `${id}:1` }))
    await start(false, { nodes, levelOf: () => ({ known: 2, holds: false }) })
    await topics.create({ name: 'orders', ifNotExists: false })
    await expect(topics.alter('orders', { partitions: 8 })).rejects.toMatchObject({
      code: 'UNSUPPORTED',
      message: expect.stringMatching(/upgrade node 2$/),
    })
  })
})

describe('identities', () => {
  const tokenHash = tokenHashOf(0xab)
  const create = (name: string) =>
    topics.identities.create({ identity: identityNamed(name), tokenHash, onlyFirst: false })

  test('are found by name, token or certificate, and each change is reported', async () => {
    await topics.shutdown()
    const onIdentities = vi.fn()
    await start(false, { onIdentities })
    await until(() => topics.featureLevel >= 4)
    // Once at the start, and not for other changes.
    expect(onIdentities).toHaveBeenCalledTimes(1)
    const billing = await create('billing')
    expect(billing).toMatchObject({ name: 'billing', id: 1, createTimeMs: expect.any(Number) })
    await until(() => onIdentities.mock.calls.length === 2)
    const identity = identityNamed('ann@example.com', { usesCertificate: true })
    const ann = await topics.identities.create({ identity, tokenHash: new Uint8Array(0), onlyFirst: false })
    await until(() => onIdentities.mock.calls.length === 3)
    const { identities } = topics
    expect(identities.list()).toEqual([ann, billing])
    expect([identities.named('billing'), identities.withToken('ab'.repeat(32))]).toEqual([billing, billing])
    expect([identities.withCertificate(ann.name), identities.withCertificate('billing')]).toEqual([ann, undefined])
    await identities.revoke('billing')
    await until(() => onIdentities.mock.calls.length === 4)
    expect([identities.withToken('ab'.repeat(32)), identities.list()]).toEqual([undefined, [ann]])
  })

  test('that break a rule are refused before they are proposed', async () => {
    await until(() => topics.featureLevel >= 4)
    const { end } = node.group(0)!.log
    await expect(create('a b')).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    await expect(topics.identities.revoke('a b')).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    expect(node.group(0)!.log.end).toEqual(end)
    await create('billing')
    await expect(create('billing')).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringMatching(/^identity billing exists/),
    })
    await expect(topics.identities.revoke('orders')).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  })

  test('can only be changed on the leader of the catalogue', async () => {
    await until(() => topics.featureLevel >= 4)
    node.group(0)!.stepDown('unknown')
    const refusal = { code: 'NOT_LEADER', details: { leaderNode: 2 } }
    await expect(create('billing')).rejects.toMatchObject(refusal)
    await expect(topics.identities.revoke('billing')).rejects.toMatchObject(refusal)
  })

  test('are refused while a node does not know them, and that node is named', async () => {
    await topics.shutdown()
    logStore = new MemoryLogStore()
    stateStore = new MemoryStateStore()
    await birthGroup(logStore, { clusterId: 'c', group: 0, nodes: [1], nodeId: 1 })
    const nodes = [1, 2].map(id => ({ node: id, clientUrl: `http://${id}`, peerAddress: `${id}:1` }))
    await start(false, { nodes, levelOf: () => ({ known: 3, holds: false }) })
    await until(() => topics.featureLevel === 3)
    const refusal = {
      code: 'UNSUPPORTED',
      message: expect.stringMatching(/identities need .* 4, .* 3: upgrade node 2$/),
    }
    await expect(create('billing')).rejects.toMatchObject(refusal)
    await expect(topics.identities.revoke('billing')).rejects.toMatchObject(refusal)
  })
})
