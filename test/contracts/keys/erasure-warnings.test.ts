// @module-tag slow
/** Calls that keep an erasure from reaching its data succeed with a warning, in the SDK, over HTTP and in the command. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, text } from '@millrace/client'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { runMillrace } from '../../end-to-end/base/testkit.ts'

let broker: Broker
let client: Client
let topics = 0

beforeAll(async () => {
  broker = await startBroker()
  client = connect(broker)
})
afterAll(async () => {
  await client.close()
  await broker.close()
})

/** A topic whose group `sync` has not begun a job at offset 0, and the erasing tombstone at offset 1. */
async function withUnreadTombstone(): Promise<string> {
  const name = `people-${topics++}`
  await client.topics.create(name, { partitions: 1, keys: true })
  await client.groups.ensure(name, 'sync')
  const topic = client.topic(name, { value: text })
  await topic.append({ key: 'bob', value: 'address' })
  await topic.erase('ann')
  return name
}

/** The same topic after the group has parked both. */
async function withParkedTombstone(): Promise<string> {
  const name = await withUnreadTombstone()
  const topic = client.topic(name, { value: text })
  const worker = topic.consume({ group: 'sync' }).run((_, delivery) => delivery.park('down'))
  await worker.ready
  await expect.poll(async () => (await client.groups.describe(name, 'sync')).partitions[0]!.parked).toBe(2)
  await worker.stop()
  return name
}

async function warningsOf(call: () => Promise<unknown>): Promise<unknown[]> {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
  await call()
  return warn.mock.calls.map(([message]) => message)
}

async function warningsOver(method: string, path: string, body: object): Promise<unknown> {
  const response = await fetch(`${broker.url}/v1/topics/${path}`, { method, body: JSON.stringify(body) })
  expect(response.status).toBe(200)
  return ((await response.json()) as { readonly warnings?: unknown }).warnings
}

const SKIPPED = [expect.stringMatching(/^group sync of people-\d+ has skipped 1 unread tombstone of erased keys/)]
const tombstone = { partition: 0, offset: 1 }

test.for<[string, object, (name: string) => Promise<unknown>]>([
  ['drop', {}, name => client.groups.drop(name, 'sync')],
  ['drop', { reason: 'down' }, name => client.groups.drop(name, 'sync', { reason: 'down' })],
  ['cancel', tombstone, name => client.groups.cancel(name, 'sync', tombstone)],
])('%s with %o warns of an unread tombstone, and skips it', async ([route, body, call]) => {
  const [bySdk, byHttp] = [await withParkedTombstone(), await withParkedTombstone()]
  expect(await warningsOf(() => call(bySdk))).toEqual(SKIPPED)
  expect(await warningsOver('POST', `${byHttp}/groups/sync/${route}`, body)).toEqual(SKIPPED)
  expect(await client.topic(bySdk, { value: text }).erasure('ann')).toMatchObject({ groupsBehind: [] })
  expect(await warningsOf(() => call(bySdk))).toEqual([])
  expect(await warningsOver('POST', `${byHttp}/groups/sync/${route}`, body)).toBeUndefined()
})

test('a seek warns of an unread tombstone that it skips, also in a dry run', async () => {
  const [bySdk, byHttp] = [await withUnreadTombstone(), await withUnreadTombstone()]
  const { groups } = client
  expect(await warningsOf(() => groups.seek(bySdk, 'sync', 'latest', { dryRun: true }))).toEqual([
    expect.stringContaining('would skip 1 unread tombstone'),
  ])
  expect(await warningsOf(() => groups.seek(bySdk, 'sync', 'latest'))).toEqual(SKIPPED)
  expect(await warningsOver('POST', `${byHttp}/groups/sync/seek`, { to: 'latest' })).toEqual(SKIPPED)
  expect(await client.topic(bySdk, { value: text }).erasure('ann')).toMatchObject({ groupsBehind: [] })
  expect(await warningsOf(() => groups.seek(bySdk, 'sync', 'latest'))).toEqual([])
})

test('calls that leave the tombstone to the group do not warn of it', async () => {
  const name = await withParkedTombstone()
  const { groups } = client
  expect(await warningsOf(() => groups.seek(name, 'sync', 'latest'))).toEqual([
    expect.stringContaining('keeps 2 unfinished records'),
  ])
  expect(await warningsOf(() => groups.drop(name, 'sync', { partition: 0, offsets: [0] }))).toEqual([])
  expect(await warningsOf(() => groups.retry(name, 'sync'))).toEqual([])
  expect(await warningsOf(() => groups.seek(name, 'sync', tombstone))).toEqual([])
})

test.for([
  ['drop', withParkedTombstone, []],
  ['seek', withUnreadTombstone, ['--to', 'latest']],
] as const)('groups %s prints the warning, and succeeds', async ([how, prepare, flags]) => {
  const args = ['groups', how, await prepare(), 'sync', ...flags, '--url', broker.url]
  expect(await runMillrace(args)).toMatchObject({
    exitCode: 0,
    stderr: expect.stringMatching(/^warning: group sync of people-\d+ has skipped 1 unread tombstone/m),
  })
})

test('groups drop --reason prints one total for all partitions', async () => {
  await client.topics.create('spread', { partitions: 2, keys: true })
  const topic = client.topic('spread', { value: text })
  for (const key of ['ann', 'bob', 'cyd', 'dan', 'eve', 'fay']) await topic.erase(key)
  const worker = topic.consume({ group: 'sync' }).run((_, delivery) => delivery.park('down'))
  await worker.ready
  const parked = async () => (await client.groups.describe('spread', 'sync')).partitions.map(({ parked }) => parked)
  await expect.poll(async () => (await parked()).reduce((sum, count) => sum + count)).toBe(6)
  await worker.stop()
  expect(await parked()).not.toContain(0)
  const { stderr } = await runMillrace(['groups', 'drop', 'spread', 'sync', '--reason', 'down', '--url', broker.url])
  expect(stderr.match(/skipped \d+ unread/g)).toEqual(['skipped 6 unread'])
  expect(await parked()).toEqual([0, 0])
})

test('added partitions cause a warning that the topic can never be erased', async () => {
  await client.topics.create('grown', { partitions: 1 })
  const never = [expect.stringMatching(/can never get `keys`.*never be erased/)]
  expect(await warningsOf(() => client.topics.alter('grown', { partitions: 1, retentionMs: 0 }))).toEqual([])
  expect(await warningsOf(() => client.topics.alter('grown', { partitions: 2 }))).toEqual(never)
  expect(await warningsOver('PATCH', 'grown', { partitions: 3 })).toEqual(never)
  const { stderr } = await runMillrace(['topics', 'alter', 'grown', '--partitions', '4', '--url', broker.url])
  expect([stderr]).toEqual(never)
})
