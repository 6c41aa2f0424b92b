/** Backup and restore of a topic with streams. */
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { durableCluster } from '../../testing/durable-cluster.ts'
import { freshFolders, startAll } from '../../testing/restored-cluster.ts'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { createBackup } from './create/create-backup.ts'
import { restoreBackup } from './restore-backup.ts'

function send(stream: string, method: string, body: string, headers: Record<string, string> = {}): Promise<Response> {
  return fetch(stream, { method, body, headers: { 'content-type': 'text/plain', ...headers } })
}

function produce(stream: string, sequence: number, body: string): Promise<Response> {
  return send(stream, 'POST', body, { 'producer-id': 'model', 'producer-epoch': '0', 'producer-seq': `${sequence}` })
}

test('streams keep their data, offsets, producers and ends', { tags: ['slow'] }, async () => {
  const cluster = await durableCluster(1)
  onTestFinished(cluster.close)
  const { url } = await cluster.start(1)
  await fetch(`${url}/v1/topics`, {
    method: 'POST',
    body: JSON.stringify({ name: 'chats', partitions: 2, keys: true }),
  })
  const before = `${url}/v1/streams/chats`
  await send(`${before}/open`, 'PUT', '')
  const offset = (await produce(`${before}/open`, 0, 'one ')).headers.get('stream-next-offset')
  await produce(`${before}/open`, 1, 'two ')
  await send(`${before}/closed`, 'PUT', 'all', { 'stream-closed': 'true' })
  await send(`${before}/deleted`, 'PUT', 'gone')
  await send(`${before}/deleted`, 'DELETE', '')
  const out = join(temporaryFolder(), 'backup')
  await createBackup({ urls: [url], out })
  await cluster.stop(1)

  const configs = freshFolders(cluster.configs)
  for (const config of configs) await restoreBackup(out, config, { clusterId: 'restored' })
  const [restored] = await startAll(configs)
  onTestFinished(() => restored!.close())
  const after = `${restored!.url}/v1/streams/chats`
  const textOf = async (path: string) => (await fetch(`${after}/${path}`)).text()
  await expect.poll(() => textOf('open'), { timeout: 20_000 }).toBe('one two ')
  expect((await produce(`${after}/open`, 1, 'two ')).status).toBe(204)
  expect((await produce(`${after}/open`, 2, 'three')).status).toBe(200)
  expect(await textOf(`open?offset=${offset}`)).toBe('two three')
  await expect.poll(() => textOf('closed'), { timeout: 20_000 }).toBe('all')
  expect((await send(`${after}/closed`, 'POST', 'more')).status).toBe(409)
  expect((await fetch(`${after}/deleted`)).status).toBe(404)
})
