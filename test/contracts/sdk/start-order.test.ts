/** A service may start before its broker. */
import { startBroker } from '@millrace/broker'
import { connect } from '@millrace/client'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../../../packages/testkit/src/temporary-folder.ts'

/** The address of a broker that has stopped. */
async function deadUrl(options: Parameters<typeof startBroker>[0] = {}): Promise<string> {
  await using broker = await startBroker({ ...options, port: 0 })
  return broker.url
}

test('ensure waits for the broker, while queries and other changes fail at once', async () => {
  // The topic is stored beforehand, because a broker serves calls before it has created its `topics`.
  using folder = temporaryFolder('start-order')
  const url = await deadUrl({ dataDir: folder.path, topics: { jobs: {} } })
  await using client = connect(url, { connectTimeoutMs: 60_000 })
  const ensured = Promise.all([client.topics.ensure('parcels'), client.groups.ensure('jobs', 'g')])
  for (const call of [client.topics.list(), client.topics.create('other'), client.groups.describe('jobs', 'g')].map(
    one => one.catch(({ code }) => code),
  ))
    expect(await call).toBe('UNREACHABLE')
  await using _broker = await startBroker({ port: Number(new URL(url).port), dataDir: folder.path })
  expect(await ensured).toMatchObject([{ created: true }, true])
})

test('the wait of ensure ends with connectTimeoutMs, a signal or the client', async () => {
  const url = await deadUrl()
  await using brief = connect(url, { connectTimeoutMs: 100 })
  await expect(brief.topics.ensure('parcels')).rejects.toMatchObject({ code: 'UNREACHABLE', outcome: 'not_stored' })
  const client = connect(url, { connectTimeoutMs: 60_000 })
  await expect(client.topics.ensure('parcels', {}, { signal: AbortSignal.timeout(50) })).rejects.toMatchObject({
    code: 'CANCELLED',
  })
  const closed = expect(client.groups.ensure('jobs', 'g')).rejects.toMatchObject({ code: 'SHUTTING_DOWN' })
  await client.close()
  await closed
})

test('connect takes a list with commas, and names one that lacks a scheme', async () => {
  const dead = await deadUrl()
  await using broker = await startBroker({ port: 0 })
  await using client = connect(`${dead}, ${broker.url},`)
  expect(await client.topics.list()).toEqual([])
  for (const list of [`${dead},127.0.0.1:7071`, 'http://a,b', ','])
    expect(() => connect(list)).toThrow('is not a URL like')
})
