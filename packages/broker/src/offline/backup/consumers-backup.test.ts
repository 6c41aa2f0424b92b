/** Backup and restore of a topic with a consumer group at work. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { durableCluster } from '../../testing/durable-cluster.ts'
import { expectHashes, freshFolders, startAll } from '../../testing/restored-cluster.ts'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { createBackup } from './create/create-backup.ts'
import { restoreBackup } from './restore-backup.ts'

interface Taken {
  readonly offset: number
  readonly fence: number
  readonly receipt: string
  readonly attempt: number
}

async function post(url: string, body: unknown = {}): Promise<unknown> {
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(body) })
  expect(response.ok, await response.clone().text()).toBe(true)
  return await response.json()
}

test('a restored group knows what was done and who held what, and its fences go on rising', {
  tags: ['slow'],
}, async () => {
  const cluster = await durableCluster(1)
  const { url } = await cluster.start(1)
  await post(`${url}/v1/topics`, { name: 'orders', partitions: 1 })
  for (let i = 0; i < 6; i++) await post(`${url}/v1/topics/orders/records`, { i })
  const group = `${url}/v1/topics/orders/groups/billing`
  const take = async (from: string, query: string): Promise<readonly Taken[]> =>
    ((await post(`${from}/take?${query}`)) as { records: readonly Taken[] }).records
  const held = await take(group, 'max=4&leaseMs=600000')
  expect(held.map(({ offset }) => offset)).toEqual([0, 1, 2, 3])
  const [first, second, third] = held.map(({ receipt }) => receipt)
  await post(`${group}/settle`, { ack: [first, third], park: [{ receipt: second, reason: 'no such customer' }] })
  const out = join(temporaryFolder(), 'backup')
  const manifest = await createBackup({ urls: [url], out })
  await cluster.close()

  const configs = freshFolders(cluster.configs)
  for (const config of configs) await restoreBackup(out, config, { clusterId: 'restored' })
  const [restored] = await startAll(configs)
  await expectHashes(restored!, manifest)
  const again = `${restored!.url}/v1/topics/orders/groups/billing`
  const records = await take(again, 'max=10&waitMs=1000')
  expect(records.map(({ offset }) => offset)).toEqual([4, 5])
  // Offset 3 still belongs to its holder.
  await post(`${again}/settle`, { release: [{ receipt: held[3]!.receipt }] })
  const late = await take(again, 'max=10&waitMs=20000')
  expect(late).toMatchObject([{ offset: 3 }])
  const fences = [...held, ...records, ...late].map(({ fence }) => fence)
  expect(fences).toEqual(fences.toSorted((a, b) => a - b))
  expect(new Set(fences).size).toBe(3)
  const described = (await (await fetch(again)).json()) as { partitions: readonly { failed: unknown }[] }
  expect(described.partitions[0]!.failed).toMatchObject([{ offset: 1, error: 'no such customer' }])
  await restored!.close()
})
