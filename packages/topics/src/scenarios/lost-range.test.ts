/** Tests which ranges a partition's only replica lets an operator abandon, and what it stores for them. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { MemoryStateStore } from '../checkpoints/memory-state-store.ts'
import type { HostedReplica } from '../features/hosted-replica.ts'
import { MemoryCluster } from '../testing/memory-cluster.ts'
import { idempotent } from '../testing/partition-fixture.ts'

const POLL = { timeout: 10_000, interval: 5 }

/** Restarts a node with four records. The middle two are damaged, and its checkpoint covers the first `checkpointed`. */
async function damagedReplica(level: number, checkpointed: number): Promise<HostedReplica> {
  const stores = [new MemoryStateStore(), new MemoryStateStore()]
  // The second node holds the feature level down.
  const cluster = await MemoryCluster.found(2, node => stores[node - 1]!, { knownLevel: () => level })
  onTestFinished(() => cluster.stopAll())
  const { topic } = await cluster.onLeader(topics =>
    topics.create({ name: 't', config: { replication: 1 }, ifNotExists: true }),
  )
  await cluster.opened(topic)
  const { node } = topic.partitions[0]!.replicas[0]!
  const { machine, group, level: clusterLevel } = cluster.replica(node, 't', 0)!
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
      status?.role === 'leader' && status.commit === status.lastIndex && replica?.level.current === level && replica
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
