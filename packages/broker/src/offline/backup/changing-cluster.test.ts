/** Backups without a cut, of a cluster that changes while it is copied. */
import { join } from 'node:path'
import { keyHash, MillraceError, partitionOf } from '@millrace/record'
import { expect, onTestFinished, test, vi } from 'vitest'
import { durableCluster } from '../../testing/durable-cluster.ts'
import { freshFolders, startAll } from '../../testing/restored-cluster.ts'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { createBackup } from './create/create-backup.ts'
import { restoreBackup } from './restore-backup.ts'

/** Called before a group is copied. */
const hooks = vi.hoisted(() => ({ beforeCopy: async (_group: number): Promise<void> => undefined }))

vi.mock('@millrace/topics', async original => ({ ...(await original<object>()), CUT_LEVEL: Number.POSITIVE_INFINITY }))

vi.mock('./create/group-source.ts', async importOriginal => {
  const source = await importOriginal<typeof import('./create/group-source.ts')>()
  const withGroupCopy: typeof source.withGroupCopy = async (from, request, signal, use) => {
    const { group } = request
    await hooks.beforeCopy(group)
    return source.withGroupCopy(from, request, signal, use)
  }
  return { ...source, withGroupCopy }
})

interface Answer {
  readonly records: readonly { readonly receipt: string }[]
  readonly topics: readonly { readonly name: string }[]
}

async function call(method: string, url: string, body?: unknown): Promise<Answer> {
  const response = await fetch(url, { method, ...(body !== undefined && { body: JSON.stringify(body) }) })
  expect(response.ok, await response.clone().text()).toBe(true)
  return (response.status === 204 ? {} : await response.json()) as Answer
}

/** Partitions of its topics belong to the groups 1, 2 and so on. */
async function runningNode() {
  const cluster = await durableCluster(1, { 'retention.intervalMs': '1s' })
  onTestFinished(() => cluster.close())
  const { url } = await cluster.start(1)
  return { cluster, url, topics: `${url}/v1/topics` }
}

test('what began, ended and grew meanwhile fits together after a restore', { tags: ['slow'] }, async () => {
  const { cluster, url, topics } = await runningNode()
  for (const name of ['gone', 'orders', 'removed']) await call('POST', topics, { name, partitions: 1 })
  for (let i = 0; i < 5; i++) await call('POST', `${topics}/orders/records`, { i })
  const [gone, orders, removed] = [1, 2, 3]
  const copied: number[] = []
  hooks.beforeCopy = async group => {
    copied.push(group)
    if (group === gone) await call('DELETE', `${topics}/gone`)
    if (group === removed) await call('DELETE', `${topics}/orders/groups/short`)
    if (group !== orders || copied.filter(each => each === orders).length > 1) return
    const billing = `${topics}/orders/groups/billing`
    const { records } = await call('POST', `${billing}/take?max=10`)
    await call('POST', `${billing}/settle`, { ack: records.map(({ receipt }) => receipt) })
    await call('POST', `${topics}/orders/groups/short/take?max=1`)
    await call('PATCH', `${topics}/orders`, { partitions: 3 })
    await call('POST', `${topics}/orders/records?partition=2`, 'in a new partition')
    await call('POST', topics, { name: 'new', partitions: 1 })
  }
  const out = join(temporaryFolder(), 'backup')
  const manifest = await createBackup({ urls: [url], out })
  expect(manifest.leftOut).toEqual(['new'])
  expect(manifest.groups.map(({ topic, partition }) => `${topic}/${partition}`)).toEqual([
    '/0',
    'orders/0',
    'orders/1',
    'orders/2',
    'removed/0',
  ])
  await cluster.close()

  const configs = freshFolders(cluster.configs)
  for (const config of configs) await restoreBackup(out, config, { clusterId: 'restored' })
  const [restored] = await startAll(configs)
  onTestFinished(() => restored!.close())
  const restoredTopics = `${restored!.url}/v1/topics`
  const list = await call('GET', restoredTopics)
  expect(list.topics.map(({ name }) => name).toSorted()).toEqual(['orders', 'removed'])
  const took = async (group: string): Promise<number> =>
    (await call('POST', `${restoredTopics}/orders/groups/${group}/take?max=10&waitMs=1000`)).records.length
  expect({ billing: await took('billing'), audit: await took('audit') }).toEqual({ billing: 1, audit: 6 })
})

test('a partition is copied from where it is now, and not at all where it was deleted', {
  tags: ['slow'],
}, async () => {
  const { url, topics } = await runningNode()
  for (const name of ['moved', 'deleted']) await call('POST', topics, { name, partitions: 1 })
  const copied: number[] = []
  hooks.beforeCopy = async group => {
    copied.push(group)
    if (group === 0 || copied.filter(each => each === group).length > 1) return
    if (group === 2) await call('DELETE', `${topics}/deleted`)
    // As a node answers that had the partition until a moment ago.
    throw new MillraceError('UNKNOWN_PARTITION', `group ${group} does not run on node 1`)
  }
  const { groups } = await createBackup({ urls: [url], out: join(temporaryFolder(), 'backup') })
  expect(groups.map(({ topic }) => topic)).toEqual(['', 'moved'])
  // After each failure the catalogue says where the partition is.
  expect(copied).toEqual([0, 1, 0, 1, 2, 0, 0])
})

test.for(['moved', 'moved and left the log'])(
  'a scheduled record is released after a restore, although another has %s between two copies',
  {
    tags: ['slow'],
  },
  async fate => {
    const { cluster, url, topics } = await runningNode()
    await call('POST', topics, { name: 'mails', partitions: 1 })
    await call('PATCH', `${topics}/mails`, { partitions: 2 })
    const key = [...'abcdefgh'].find(each => partitionOf(keyHash(Buffer.from(each)), 2) === 1)
    const remind = async (at: string, id: string): Promise<void> => {
      const records = `${at}/v1/topics/mails/records`
      await call('POST', `${records}?key=${key}&id=${id}&delayMs=1`, id)
      await vi.waitFor(async () => expect(await (await fetch(records)).text()).toContain(id), { timeout: 10_000 })
    }
    const pay = (at: string) => call('POST', `${at}/v1/topics/mails/records?id=paid&idWindowMs=600000&partition=0`, 1)
    await pay(url)
    // It waits in partition 0, which is copied already.
    hooks.beforeCopy = async group => {
      if (group !== 2) return
      await remind(url, 'first')
      if (fate === 'moved') return
      const host = cluster.nodes[0]!.context.topics
      await host.partition('mails', 1)!.core.startLogAt(1)
      await expect.poll(() => host.retention().recordsTrimmed).toBe(1)
    }
    const out = join(temporaryFolder(), 'backup')
    await createBackup({ urls: [url], out })
    await cluster.close()

    const configs = freshFolders(cluster.configs)
    for (const config of configs) await restoreBackup(out, config, { clusterId: 'restored' })
    const [restored] = await startAll(configs)
    onTestFinished(() => restored!.close())
    await remind(restored!.url, 'second')
    expect(await pay(restored!.url)).toMatchObject({ records: [{ duplicate: true }] })
  },
)
