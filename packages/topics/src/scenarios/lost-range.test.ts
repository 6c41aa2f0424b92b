/** The ranges that an operator can abandon, and what a partition's replicas store for them. */
import { FrameKind } from '@millrace/record'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MemoryStateStore } from '../checkpoints/memory-state-store.ts'
import type { HostedPartition } from '../features/build-partition.ts'
import { MemoryCluster } from '../testing/memory-cluster.ts'
import { idempotent } from '../testing/partition-fixture.ts'

const POLL = { timeout: 10_000, interval: 5 }

/** Restarts a node with four records. The middle two are damaged, and its checkpoint covers the first `checkpointed`. */
async function damagedReplica(level: number, checkpointed: number): Promise<HostedPartition> {
  const stores = [new MemoryStateStore(), new MemoryStateStore()]
  // The second node holds the feature level down.
  const cluster = await MemoryCluster.found(2, node => stores[node - 1]!, { knownLevel: () => level })
  onTestFinished(() => cluster.stopAll())
  const { topic } = await cluster.onLeader(topics =>
    topics.create({ name: 't', config: { replication: 1 }, ifNotExists: true }),
  )
  await cluster.opened(topic)
  const { node } = topic.partitions[0]!.replicas[0]!
  const {
    core: { machine, group, level: clusterLevel },
  } = cluster.replica(node, 't', 0)!
  await vi.waitUntil(() => clusterLevel.current === level, POLL)
  for (let count = 1; count <= 4; count++) {
    await cluster.appendUntilStored('t', 0, idempotent('a', count - 1))
    if (count === checkpointed) await machine.checkpoint()
  }
  // A killed node still shuts down in this process, which would write a checkpoint.
  vi.spyOn(machine, 'checkpoint').mockResolvedValue(machine.applied)
  cluster.kill(node)
  cluster.damage(node, group, machine.applied.index - 2, machine.applied.index - 1)
  await cluster.start(node)
  return await vi.waitUntil(() => {
    const replica = cluster.replica(node, 't', 0)
    const status = replica?.handle.status()
    return (
      status?.role === 'leader' &&
      status.commit === status.lastIndex &&
      replica?.core.level.current === level &&
      replica
    )
  }, POLL)
}

test('a range that blocks is abandoned although the checkpoint lies inside it', async () => {
  const { handle, machine } = await damagedReplica(21, 2)
  expect(await handle.giveUpDamage([], true)).toMatchObject({ firstOffset: 1, nextOffset: 3, holds: true })
  expect([machine.nextOffset, machine.losses.isHeld, handle.log.holes]).toEqual([4, true, []])
})

test('below feature level 21, a range that blocks gets no fillers and holds nothing', async () => {
  const { handle, machine } = await damagedReplica(20, 1)
  expect(await handle.giveUpDamage([], true)).not.toHaveProperty('holds')
  expect([machine.nextOffset, machine.losses, handle.log.holes.length]).toEqual([4, { ranges: [], isHeld: false }, 1])
})

test('any range that was applied can be abandoned from feature level 21 on', async () => {
  const [before, since] = [await damagedReplica(20, 4), await damagedReplica(21, 4)]
  await expect(before.handle.giveUpDamage([], false)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  expect(await since.handle.giveUpDamage([], false)).toMatchObject({ firstOffset: 1, nextOffset: 3 })
})

/** Two records are damaged on node 1, which leads, and on node 2. Node 3 has them, and is down. */
async function damagedMajority() {
  const cluster = await MemoryCluster.found(3, () => new MemoryStateStore())
  onTestFinished(() => cluster.stopAll())
  const { topic } = await cluster.onLeader(topics =>
    topics.create({ name: 't', config: { replication: 3 }, ifNotExists: true }),
  )
  await cluster.opened(topic)
  await cluster.lead('t', 0, 1)
  const on = (node: number): HostedPartition => cluster.replica(node, 't', 0)!
  await vi.waitUntil(() => on(1).core.level.current >= 21, POLL)
  for (let count = 0; count < 4; count++) await cluster.appendUntilStored('t', 0, idempotent('a', count))
  const {
    core: { group, machine },
  } = on(1)
  const end = machine.applied.index
  await vi.waitUntil(() => [2, 3].every(node => on(node).machine.applied.index === end), POLL)
  await cluster.stop(3)
  for (const node of [1, 2]) cluster.damage(node, group, end - 2, end - 1)
  const kindsOn = async (node: number) => {
    await vi.waitUntil(() => on(node).machine.losses.ranges.length > 0 && on(node).handle.log.holes.length === 0, POLL)
    return (await on(node).handle.log.read(end - 2, end, 1_000_000)).map(({ header }) => header.kind)
  }
  const reporters = () => cluster.events.filter(({ message }) => message.includes('can read')).map(({ node }) => node)
  return { cluster, on, group, end, kindsOn, reporters }
}

test('a follower that has stored the loss, but not applied it, takes no entries from the skipped node', async () => {
  const { cluster, on, group, end, kindsOn, reporters } = await damagedMajority()
  // The leader is cut off before it can announce the commit, or supply its fillers.
  cluster.network.setFilter((from, _to, { group: sentFor, message }) => {
    const announces = from === 1 && sentFor === group && 'commit' in message && message.commit > end
    if (announces) cluster.network.isolate(1)
    return !announces
  })
  await on(1).handle.giveUpDamage([3], true)
  expect(on(2).machine.losses.ranges).toEqual([])
  expect(await kindsOn(1)).toEqual([FrameKind.filler, FrameKind.filler])
  cluster.kill(1)
  // No other leader is elected until the skipped node has offered its entries.
  cluster.network.setFilter((_from, _to, sent) => sent.group !== group)
  await cluster.start(3)
  await vi.waitUntil(() => cluster.node(3).repairs().framesServed > 0, POLL)
  cluster.network.setFilter(undefined)
  expect(await kindsOn(2)).toEqual([FrameKind.filler, FrameKind.filler])
  expect(reporters()).toEqual([])
})

test('a follower that took the entries before it stored their loss reports that', async () => {
  const { cluster, on, group, end, kindsOn, reporters } = await damagedMajority()
  cluster.network.setFilter((_from, _to, sent) => sent.group !== group || sent.message.type !== 'append')
  const abandoned = on(1).handle.giveUpDamage([3], true)
  await vi.waitUntil(() => on(1).handle.log.end.index > end, POLL)
  await cluster.start(3)
  await vi.waitUntil(() => on(2).handle.log.holes.length === 0, POLL)
  cluster.network.setFilter(undefined)
  await abandoned
  expect(await kindsOn(1)).toEqual([FrameKind.filler, FrameKind.filler])
  await expect.poll(reporters, POLL).toEqual([2])
})
