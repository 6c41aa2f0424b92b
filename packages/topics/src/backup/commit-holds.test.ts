import { expect, onTestFinished, test, vi } from 'vitest'
import { MemoryStateStore } from '../checkpoints/memory-state-store.ts'
import { MemoryCluster } from '../testing/memory-cluster.ts'
import { idempotent } from '../testing/partition-fixture.ts'

const POLL = { timeout: 10_000, interval: 5 }

/** Node 1 leads a partition, and holds it as the cut 7. */
async function held(holdMs: number) {
  const cluster = await MemoryCluster.found(3, () => new MemoryStateStore())
  onTestFinished(() => cluster.stopAll())
  const create = { name: 't', config: { replication: 3 }, ifNotExists: true }
  await cluster.opened((await cluster.onLeader(topics => topics.create(create))).topic)
  await cluster.lead('t', 0, 1)
  await cluster.appendUntilStored('t', 0, idempotent('a', 0))
  const { handle } = cluster.replica(1, 't', 0)!
  const holds = cluster.topics(1).commitHolds
  const [commit] = holds.hold(7, [handle], holdMs)
  return { cluster, handle, holds, index: commit!.index }
}

test('a leader replicates during a hold, and commits after its release', async () => {
  const { cluster, handle, holds, index } = await held(1_000)
  const appended = cluster.appendUntilStored('t', 0, idempotent('a', 1))
  await vi.waitUntil(() => handle.status().followers.every(({ match }) => match > index), POLL)
  expect(await holds.release(8)).toEqual([])
  expect(await holds.release(7)).toEqual([handle.group])
  await appended
  expect(() => holds.hold(9, [handle], 1_000)).toThrow('a cut was taken just now')
})

test('a hold that has expired is not confirmed once something was committed', async () => {
  const { cluster, holds } = await held(1)
  await cluster.appendUntilStored('t', 0, idempotent('a', 1))
  expect(await holds.release(7)).toEqual([])
})

test('a leader that is cut off does not confirm its hold', async () => {
  const { cluster, holds } = await held(1_000)
  cluster.network.isolate(1)
  expect(await holds.release(7)).toEqual([])
})
