// @module-tag slow
/** Backups with a cut, of a cluster that changes between the calls of the command. */
import { join } from 'node:path'
import { MillraceError } from '@millrace/record'
import { expect, onTestFinished, test, vi } from 'vitest'
import { durableCluster } from '../../../testing/durable-cluster.ts'
import { JobNode } from '../../../testing/job-node.ts'
import { expectHashes, freshFolders, startAll } from '../../../testing/restored-cluster.ts'
import { temporaryFolder } from '../../../testing/temporary-folder.ts'
import { restoreBackup } from '../restore-backup.ts'
import { createBackup } from './create-backup.ts'

/** Each hook runs once, before the call of its name: `cut`, `copy GROUP` or `extend GROUP`. */
const { hooks, calls, before } = vi.hoisted(() => {
  const hooks = new Map<string, () => Promise<unknown>>()
  const calls: string[] = []
  const before = async (call: string): Promise<void> => {
    const hook = hooks.get(call)
    hooks.delete(call)
    calls.push(call)
    await hook?.()
  }
  return { hooks, calls, before }
})

vi.mock('./group-source.ts', async importOriginal => {
  const source = await importOriginal<typeof import('./group-source.ts')>()
  const withGroupCopy: typeof source.withGroupCopy = (from, request, ...rest) =>
    before(`${request.range ? 'extend' : 'copy'} ${request.group}`).then(() =>
      source.withGroupCopy(from, request, ...rest),
    )
  const takeCut: typeof source.takeCut = (...args) => before('cut').then(() => source.takeCut(...args))
  return { ...source, withGroupCopy, takeCut }
})

/** The topics have one partition each, so they have the Raft groups 1, 2 and so on. */
async function original(...topics: readonly string[]) {
  calls.length = 0
  const cluster = await durableCluster(1, { 'retention.intervalMs': '1s' })
  onTestFinished(() => cluster.close())
  const running = await cluster.start(1)
  const node = new JobNode(running)
  await node.createTopics(...topics)
  const out = join(temporaryFolder(), 'backup')
  const backUp = (only?: readonly string[]) => createBackup({ urls: [running.url], out, topics: only })
  const restore = async () => {
    await cluster.close()
    const [config] = freshFolders(cluster.configs)
    const { manifest, mismatches } = await restoreBackup(out, config!, { clusterId: 'restored' })
    const [restored] = await startAll([config!])
    onTestFinished(() => restored!.close())
    await expect.poll(() => restored!.context.topics.replicas().length).toBe(manifest.groups.length)
    return { node: new JobNode(restored!), restored: restored!, manifest, mismatches }
  }
  const logOf = (topic: string) => running.context.topics.replicas().find(each => each.topic === topic)!.handle
  return { node, backUp, restore, logOf }
}

const namesOf = ({ groups }: Awaited<ReturnType<typeof createBackup>>): string[] =>
  groups.slice(1).map(({ topic, partition }) => `${topic}/${partition}`)

test('has the jobs and results from after the copies, and nothing from after the cut', async () => {
  const { node, backUp, restore } = await original('orders', 'paid')
  await node.newResult('orders', 'paid')
  hooks.set('cut', () => node.newResult('orders', 'paid').then(() => node.delivered()))
  hooks.set('extend 0', () => node.newResult('orders', 'paid').then(() => node.delivered()))
  const { cutAt, startedAt } = await backUp()
  expect(cutAt! >= startedAt).toBe(true)
  const after = await restore()
  expect([after.mismatches, after.node.records('orders'), after.node.records('paid')]).toEqual([[], 2, 2])
  expect(await after.node.call('POST', '/orders/groups/work/take?waitMs=200')).toMatchObject({ records: [] })
})

test.for([undefined, ['orders']])('has what was created just before the cut, of the topics %j', async only => {
  const { node, backUp, restore } = await original('orders', 'gone')
  hooks.set('cut', async () => {
    await node.call('DELETE', '/gone')
    await node.call('PATCH', '/orders', { partitions: 2 })
    await node.createTopics('new')
    await node.call('POST', '/orders/records?partition=1', 'in a new partition')
    await node.call('POST', '/new/records', 'in a new topic')
  })
  const manifest = await backUp(only)
  expect(namesOf(manifest)).toEqual(['orders/0', 'orders/1', ...(only ? [] : ['new/0'])])
  expect([manifest.leftOut, manifest.groups[2]!.frames.records]).toEqual([only ? ['new'] : [], 1])
  const after = await restore()
  expect(after.mismatches).toEqual([])
  expect(await after.node.call('GET', '/orders/records?partition=1&from=0')).toMatchObject({
    offset: 0,
    value: '"in a new partition"',
  })
})

test('cuts again if a topic is deleted between the cut and its last frames', async () => {
  const { node, backUp } = await original('orders', 'gone')
  hooks.set('extend 2', () => node.call('DELETE', '/gone'))
  expect(namesOf(await backUp())).toEqual(['orders/0'])
  expect(calls.filter(call => call === 'cut')).toHaveLength(2)
})

test('keeps a replica from trimming the frames that are still missing, until it has them', async () => {
  const { node, backUp, restore, logOf } = await original('orders')
  hooks.set('cut', async () => {
    for (const value of 'abc') await node.call('POST', '/orders/records', value)
    await node.call('DELETE', '/orders/records?partition=0&before=2')
    await logOf('orders').trimLog(4)
  })
  const manifest = await backUp()
  expect(calls.filter(call => call === 'copy 1')).toHaveLength(1)
  expect(await logOf('orders').trimLog(4)).toBe(4)
  await expectHashes((await restore()).restored, manifest)
})

test('copies a partition again if its next frames are gone, three times at most', async () => {
  const { backUp } = await original('orders')
  const trimmed = async (): Promise<never> => {
    hooks.set('extend 1', trimmed)
    throw new MillraceError('CHANGE_IN_PROGRESS', 'it was trimmed')
  }
  hooks.set('extend 1', trimmed)
  onTestFinished(() => hooks.clear())
  await expect(backUp()).rejects.toThrow('orders/0 cannot be copied: it was trimmed')
  expect(calls.filter(call => call === 'copy 1')).toHaveLength(4)
}, 60_000)

test('asks a silent node once in each pass over the copies', async () => {
  const { backUp } = await original('orders', 'paid', 'sent')
  hooks.set('cut', () => Promise.reject(new MillraceError('CHANGE_IN_PROGRESS', 'orders/0 has no leader')))
  hooks.set('extend 1', () => Promise.reject(new MillraceError('CONNECTION_LOST', 'it sent nothing')))
  await backUp()
  expect(calls.slice(calls.indexOf('cut'), calls.lastIndexOf('cut'))).toEqual(['cut', 'extend 0', 'extend 1'])
})

test('waits for a node that streams to other backups', async () => {
  const { backUp } = await original('orders')
  const busy = (call: string, times: number) => async (): Promise<never> => {
    if (times > 1) hooks.set(call, busy(call, times - 1))
    throw new MillraceError('THROTTLED', 'the node already streams 4 groups')
  }
  for (const call of ['copy 1', 'extend 1']) hooks.set(call, busy(call, 8))
  expect(namesOf(await backUp())).toEqual(['orders/0'])
  expect(calls.filter(call => call === 'cut')).toHaveLength(1)
}, 60_000)
