// @module-tag slow
/** A survivor that was further behind in one partition than in another. */
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { durableCluster } from '../../testing/durable-cluster.ts'
import { JobNode } from '../../testing/job-node.ts'
import { startAll } from '../../testing/restored-cluster.ts'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { recoverNode } from './recover-node.ts'

/** `orders` (Raft group 1) sends two results to `paid` (2). The log of `group` loses everything after the first. */
async function recoveredWithout(group: number) {
  const cluster = await durableCluster(1)
  onTestFinished(() => cluster.close())
  const config = cluster.configs[0]!
  const log = join(config.dataDir, 'log/groups', String(group))
  const earlier = join(temporaryFolder(), 'log')
  const first = new JobNode(await cluster.start(1))
  await first.createTopics('orders', 'paid')
  await first.newResult('orders', 'paid')
  await first.delivered()
  await cluster.close()
  cpSync(log, earlier, { recursive: true })

  const [again] = await startAll([config])
  const second = new JobNode(again!)
  await second.newResult('orders', 'paid')
  await second.delivered()
  await again!.close()
  rmSync(log, { recursive: true })
  cpSync(earlier, log, { recursive: true })

  const { mismatches, unreconciled } = await recoverNode(config, { acceptDataLoss: true })
  expect(unreconciled).toEqual([])
  const [recovered] = await startAll([config])
  onTestFinished(() => recovered!.close())
  return { mismatches, node: new JobNode(recovered!) }
}

test('a new result is not taken for a repeat of one that its partition has lost', async () => {
  const { mismatches, node } = await recoveredWithout(1)
  await node.newResult('orders', 'paid')
  await expect.poll(() => node.records('paid'), { timeout: 20_000 }).toBe(3)
  expect(mismatches).toEqual([{ kind: 'repeated', from: 'orders/0', to: 'paid/0' }])
})

test('results that their target has lost are reported, and new ones arrive', async () => {
  const { mismatches, node } = await recoveredWithout(2)
  expect(mismatches).toEqual([{ kind: 'lost', from: 'orders/0', to: 'paid/0', offset: 1 }])
  await node.newResult('orders', 'paid')
  await expect.poll(() => node.records('paid'), { timeout: 20_000 }).toBe(2)
})
