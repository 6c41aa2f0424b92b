/** Backup and restore of a topic in which records wait. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { durableCluster } from '../../testing/durable-cluster.ts'
import { freshFolders, startAll } from '../../testing/restored-cluster.ts'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { createBackup } from './create/create-backup.ts'
import { restoreBackup } from './restore-backup.ts'

test('what was due meanwhile comes after a restore, and the rest goes on waiting', { tags: ['slow'] }, async () => {
  const cluster = await durableCluster(1)
  const { url } = await cluster.start(1)
  await fetch(`${url}/v1/topics`, { method: 'POST', body: JSON.stringify({ name: 'mails', partitions: 1 }) })
  const post = async (query: string, value: string): Promise<void> => {
    const response = await fetch(`${url}/v1/topics/mails/records?${query}`, { method: 'POST', body: value })
    expect(response.ok, await response.text()).toBe(true)
  }
  await post('id=soon&delayMs=3000', 'soon')
  await post('id=later&delayMs=3600000&atLatest=2h', 'later')
  await post('id=nightly&cron=0+3+*+*+*&times=9&overlap=g', 'nightly')
  await post('id=paid&idWindowMs=600000', 'paid')
  const waiting = async (from: string): Promise<readonly string[]> => {
    const { schedules } = (await (await fetch(`${from}/v1/topics/mails/schedules`)).json()) as {
      schedules: readonly { readonly id: string }[]
    }
    return schedules.map(({ id }) => id)
  }
  expect(await waiting(url)).toEqual(['soon', 'later', 'nightly'])
  const out = join(temporaryFolder(), 'backup')
  await createBackup({ urls: [url], out })
  await cluster.close()

  const configs = freshFolders(cluster.configs)
  for (const config of configs) await restoreBackup(out, config, { clusterId: 'restored' })
  const [restored] = await startAll(configs)
  await expect.poll(() => waiting(restored!.url), { timeout: 20_000 }).toEqual(['later', 'nightly'])
  expect(await (await fetch(`${restored!.url}/v1/topics/mails/schedules`)).json()).toMatchObject({
    schedules: [{ latestDue: expect.any(Number) }, { times: 9, overlap: { group: 'g' } }],
  })
  const again = await fetch(`${restored!.url}/v1/topics/mails/records?id=paid`, { method: 'POST', body: 'again' })
  expect(await again.json()).toMatchObject({ records: [{ offset: 0, duplicate: true }] })
  const records = await fetch(`${restored!.url}/v1/topics/mails/records?from=earliest&max=10`)
  expect((await records.text()).match(/soon|later|nightly|paid|again/g)).toEqual(['paid', 'soon'])
  await restored!.close()
})
