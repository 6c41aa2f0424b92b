// @module-tag slow
/** Backups without a cut, while results are on their way, flows end and streams are forked, so that two copies disagree. */
import { join } from 'node:path'
import { keyHash, partitionOf } from '@millrace/record'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { NodeConfig } from '../../base/config/node-config.ts'
import { durableCluster } from '../../testing/durable-cluster.ts'
import { JobNode } from '../../testing/job-node.ts'
import { purgeKey } from '../../testing/purge-key.ts'
import { freshFolders, startAll } from '../../testing/restored-cluster.ts'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { createBackup } from './create/create-backup.ts'
import { restoreBackup } from './restore-backup.ts'
import { verifyBackup } from './verify-backup.ts'

/** What happens before the copy of a group, once. Topics have one partition, so they have the groups 1, 2 and so on. */
const beforeCopy = vi.hoisted(() => new Map<number, () => Promise<void>>())

vi.mock('@millrace/topics', async original => ({ ...(await original<object>()), CUT_LEVEL: Number.POSITIVE_INFINITY }))

vi.mock('./create/group-source.ts', async importOriginal => {
  const source = await importOriginal<typeof import('./create/group-source.ts')>()
  const withGroupCopy: typeof source.withGroupCopy = async (from, request, signal, use) => {
    const { group } = request
    await beforeCopy.get(group)?.()
    beforeCopy.delete(group)
    return source.withGroupCopy(from, request, signal, use)
  }
  return { ...source, withGroupCopy }
})

async function original(...topics: readonly string[]) {
  const cluster = await durableCluster(1)
  onTestFinished(() => cluster.close())
  const node = new JobNode(await cluster.start(1))
  await node.createTopics(...topics)
  const backUp = async (only?: readonly string[]) => {
    const out = await backupOf(cluster.nodes[0]!.url, only)
    await cluster.close()
    return await restored(out, cluster.configs)
  }
  return { node, backUp, url: cluster.nodes[0]!.url }
}

async function backupOf(url: string, topics?: readonly string[]): Promise<string> {
  const out = join(temporaryFolder(), 'backup')
  await createBackup({ urls: [url], out, topics })
  return out
}

async function restored(out: string, configs: readonly NodeConfig[]) {
  const [config] = freshFolders(configs)
  const { mismatches, lostForks, manifest } = await restoreBackup(out, config!, { clusterId: 'restored' })
  const [running] = await startAll([config!])
  onTestFinished(() => running!.close())
  await expect.poll(() => running!.context.topics.replicas().length).toBe(manifest.groups.length)
  const order = manifest.groups.slice(1).map(({ topic }) => topic)
  return { node: new JobNode(running!), url: running!.url, mismatches, lostForks, order }
}

async function mismatchesNow(url: string) {
  return (await verifyBackup(await backupOf(url))).mismatches
}

test('results that both copies have come once, and those of jobs in between are reported', async () => {
  const { node, backUp } = await original('orders', 'paid')
  const release = node.holdTransfers()
  await node.newResult('orders', 'paid')
  await node.call('POST', '/orders/records', 'done between the copies')
  beforeCopy.set(2, async () => {
    await node.doJob('orders', 'paid')
    release()
    await node.delivered()
  })
  const after = await backUp()
  expect(after.mismatches).toEqual([{ kind: 'repeated', from: 'orders/0', to: 'paid/0' }])
  expect(await mismatchesNow(after.url)).toEqual([])
  await after.node.doJob('orders', 'paid')
  await after.node.delivered()
  // The first job's result once, the second one's twice.
  expect(after.node.records('paid')).toBe(3)
})

test('results that only the outbox has arrive after a restore, unless their topic was left out', async () => {
  const { node, backUp } = await original('orders', 'paid', 'mails', 'reports', 'rows')
  await node.newResult('orders', 'paid')
  await node.delivered()
  node.holdTransfers()
  await node.newResult('orders', 'paid')
  await node.newResult('orders', 'mails')
  await node.call('POST', '/reports/records?id=import-7&after=rows/work:1', 'report')
  const after = await backUp(['orders', 'paid', 'reports'])
  expect(after.mismatches).toEqual([
    { kind: 'dropped', from: 'orders/0', to: 'mails/0', records: 1 },
    { kind: 'flowWithoutJobs', topic: 'reports', id: 'import-7', jobs: 'rows' },
  ])
  await expect.poll(() => after.node.records('paid'), { timeout: 20_000 }).toBe(2)
  await after.node.delivered()
})

test('a chain is copied from its first step on, and results that go back are reported as lost', async () => {
  const { node, backUp } = await original('archive', 'shipped', 'paid', 'orders')
  await node.newResult('orders', 'paid')
  await node.doJob('paid', 'shipped')
  await node.doJob('shipped')
  await node.delivered()
  beforeCopy.set(2, async () => {
    await node.newResult('shipped', 'orders')
    await node.delivered()
  })
  const after = await backUp()
  expect(after.order).toEqual(['orders', 'paid', 'shipped', 'archive'])
  expect(after.mismatches).toEqual([{ kind: 'lost', from: 'shipped/0', to: 'orders/0', offset: 1 }])
  expect(await mismatchesNow(after.url)).toEqual([])
  await after.node.newResult('shipped', 'orders')
  await expect.poll(() => after.node.records('orders'), { timeout: 20_000 }).toBe(2)
})

test('a flow is reported if jobs that it has added are lost, and not if they are in an outbox', async () => {
  const { node, backUp } = await original('pages', 'lists', 'reports')
  const addJob = async (id: string) => {
    await node.call('POST', `/lists/records?partOf=reports/${id}`, 'list')
    await node.doJob('lists', 'pages', { topic: 'reports', id })
  }
  beforeCopy.set(2, async () => {
    await addJob('lost')
    await node.delivered()
    node.holdTransfers()
    await addJob('in-transit')
  })
  expect((await backUp()).mismatches).toEqual([
    { kind: 'lost', from: 'lists/0', to: 'pages/0', offset: 0, flows: [{ topic: 'reports', id: 'lost' }] },
  ])
})

test('a flow waits for a job in transit although its partition has one from after the copy of the sender', async () => {
  const { node, backUp } = await original('lists', 'pages', 'reports')
  const flow = { topic: 'reports', id: 'import' }
  await node.call('POST', '/lists/records?partOf=reports/import', 'list')
  await node.call('POST', '/reports/records?id=import&after=work:jobs=1', 'imported')
  beforeCopy.set(2, () => node.doJob('lists', 'pages', flow).then(() => node.delivered()))
  const after = await backUp()
  expect(after.mismatches).toEqual([{ kind: 'repeated', from: 'lists/0', to: 'pages/0' }])
  const described = () => after.node.call('GET', '/reports/flows/import')
  await after.node.doJob('pages')
  const release = after.node.holdTransfers()
  await after.node.doJob('lists', 'pages', flow)
  await expect.poll(described).toMatchObject({ after: [{ needed: 3, appended: 2, ended: 1 }] })
  release()
  await after.node.doJob('pages')
  await expect.poll(described).toMatchObject({ state: 'finished', after: [{ done: 3 }] })
})

test('a flow goes on after a restore, and one that ended between two copies is reported', async () => {
  const { node, backUp } = await original('reports', 'rows', 'pages')
  for (const _ of [1, 2]) await node.call('POST', '/rows/records?partOf=reports/import', 'row')
  await node.call('POST', '/reports/records?id=import&after=rows/work:2', 'imported')
  await node.call('POST', '/reports/records?id=print&after=pages/work:1', 'printed')
  await node.doJob('rows')
  beforeCopy.set(3, async () => {
    await node.call('POST', '/pages/records?partOf=reports/print', 'page')
    await node.doJob('pages')
    await expect.poll(() => node.receivers('pages'), { timeout: 20_000 }).toEqual([])
  })
  const after = await backUp()
  expect(after.order).toEqual(['rows', 'reports', 'pages'])
  expect(after.mismatches).toEqual([{ kind: 'flowEnded', topic: 'reports', id: 'print', isScheduled: true }])
  await after.node.doJob('rows')
  await expect.poll(() => after.node.records('reports'), { timeout: 20_000 }).toBe(1)
  await after.node.call('POST', '/reports/flows/print/finish')
  await expect.poll(() => after.node.records('reports'), { timeout: 20_000 }).toBe(2)
})

test.for(['log', 'kept files'])(
  'a fork in the %s that is newer than the copy of its source is named, and never shows other records',
  async place => {
    const { node, backUp, url } = await original()
    await node.call('POST', '', { name: 'chats', partitions: 2, keys: true })
    const namesIn = (partition: number) =>
      [...'abcdefghijklmnop'].filter(name => partitionOf(keyHash(Buffer.from(name)), 2) === partition)
    const [[source = ''], [early = '', late = '', next = '']] = [namesIn(0), namesIn(1)]
    const write = async (at: string, method: string, name: string, body: string, headers = {}) =>
      (await fetch(`${at}/v1/streams/chats/${name}`, { method, body, headers })).status
    const fork = (at: string, name: string, from = source) =>
      write(at, 'PUT', name, '!', { 'stream-forked-from': from })
    await write(url, 'PUT', source, 'pay')
    await fork(url, early)
    beforeCopy.set(2, async () => {
      await write(url, 'POST', source, ' 10')
      await fork(url, late)
      if (place !== 'log') await purgeKey(url, 'chats', next)
    })
    const after = await backUp()
    const read = async (name: string) => (await fetch(`${after.url}/v1/streams/chats/${name}`)).text()
    expect(after.lostForks).toEqual([{ topic: 'chats', stream: late, source }])
    expect(await read(late)).toContain('STREAM_GONE')
    await write(after.url, 'POST', source, ' 9999')
    const { error } = JSON.parse(await read(late))
    expect(await read(`${late}?offset=${error.details.offset}`)).toBe('!')
    expect([await fork(after.url, next, late), await fork(after.url, next)]).toEqual([410, 201])
    expect([await read(early), await read(next)]).toEqual(['pay!', 'pay 9999!'])
  },
)
