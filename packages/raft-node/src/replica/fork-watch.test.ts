import { MemoryLogStore } from '@millrace/log-store/memory'
import { TestLog, written } from '@millrace/log-store/testing'
import { expect, onTestFinished, test } from 'vitest'
import { birthRecord } from '../group/initial-record.ts'
import { configurationOf, replicaOn, TestCluster } from '../testing/test-cluster.ts'
import { until } from '../testing/until.ts'

const GROUP = 7
const configuration = configurationOf([1, 2, 3])
const base = birthRecord({ clusterId: 'test', group: GROUP, createIndex: 3, createTimestamp: 1000, configuration })

/** A store that has committed one record in this term. */
async function storeWith(node: number, term: number): Promise<MemoryLogStore> {
  const store = new MemoryLogStore()
  const log = await store.create(GROUP, { replicaId: replicaOn(node), base })
  await written(log, { frames: new TestLog(GROUP, base).append(1, { term }), commit: 2, ballot: { term, vote: 0 } })
  return store.reopen()
}

test('the leader of the majority keeps running when a forked follower reports the fork first', async () => {
  const c = new TestCluster({ openStore: node => storeWith(node, node === 3 ? 2 : 3) })
  onTestFinished(() => c.stop())
  for (const node of [1, 2]) await c.startNode(node)
  await c.append('before')
  await c.startNode(3)
  const halts = () => c.nodeIds.filter(node => c.up.get(node)!.events.some(({ message }) => message.includes('halted')))
  await until('a replica has halted', () => halts().length > 0)
  expect(halts()).toEqual([3])
  await c.append('after')
  const events = [1, 2].flatMap(node => c.up.get(node)!.events.map(({ message }) => message))
  expect(events).toContainEqual(expect.stringContaining('has forked from this one: it has reported that'))
})
