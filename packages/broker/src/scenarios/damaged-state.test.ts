// @module-tag slow
/** A node starts with a damaged `state/data.mdb`. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { LogService } from '@millrace/proto'
import { expect, onTestFinished, test } from 'vitest'
import { durableCluster } from '../testing/durable-cluster.ts'

test('the file stays aside, and erasures stay pending, until every replica has its state again', async () => {
  const cluster = await durableCluster(1)
  onTestFinished(() => cluster.close())
  const { url } = await cluster.start(1)
  const post = async (path: string, body: string) => (await fetch(`${url}/v1/${path}`, { method: 'POST', body })).ok
  for (const name of ['closed', 'orders']) {
    await expect.poll(() => post('topics', JSON.stringify({ name, partitions: 1, ifNotExists: true }))).toBe(true)
    await expect.poll(() => post(`topics/${name}/records`, 'kept')).toBe(true)
  }
  await cluster.stop(1)
  const pathOf = (name: string): string => join(cluster.configs[0]!.dataDir, name)
  const [aside, base] = [pathOf('aside/state-1.mdb'), pathOf('log/groups/1/base')]
  const intactBase = readFileSync(base)
  writeFileSync(base, 'damaged')
  writeFileSync(pathOf('state/data.mdb'), 'damaged')
  const pendingReasons = async (): Promise<string[]> => {
    const request = { topic: 'orders', key: Buffer.from('key') }
    const { pending } = await cluster.nodes[0]!.context.call(LogService.method.describeErasure, request)
    return pending.map(({ reason }) => reason)
  }

  await cluster.start(1)
  await expect.poll(async () => (await fetch(`${url}/v1/topics/orders/records`)).text()).toContain('kept')
  // The node looks twice a second whether it may delete the file.
  await new Promise(resolve => setTimeout(resolve, 1_200))
  expect(await pendingReasons()).toEqual([`a damaged state is still in ${aside}`])

  await cluster.stop(1)
  writeFileSync(base, intactBase)
  await cluster.start(1)
  await expect.poll(pendingReasons).toEqual([])
  expect(existsSync(aside)).toBe(false)
})
