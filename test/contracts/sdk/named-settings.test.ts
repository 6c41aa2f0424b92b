/** A setting that a program names takes effect, or the call fails. A mere restart undoes no operator's change. */
import { hash } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type NewGroupOptions, type TopicConfig, text } from '@millrace/client'
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest'

const DAY_MS = 86_400_000
const PROGRAM_TOKEN = 'program'
const DIFFER = { code: 'SETTINGS_DIFFER' }

let broker: Broker
let admin: Client
/** May consume all topics and append to `failed`, but not manage. */
let program: Client
let topic: string
let topics = 0

async function post(path: string, body: object, token = broker.adminToken): Promise<{ status: number; text: string }> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
  const response = await fetch(`${broker.url}/${path}`, { method: 'POST', headers, body: JSON.stringify(body) })
  return { status: response.status, text: await response.text() }
}

beforeAll(async () => {
  broker = await startBroker({ settings: { 'auth.enabled': true }, topics: { failed: {} } })
  admin = connect(broker.url, { token: broker.adminToken })
  const grants = [
    { permission: 'PERMISSION_CONSUME', topics: '*' },
    { permission: 'PERMISSION_APPEND', topics: 'failed' },
  ]
  const tokenHash = hash('sha256', PROGRAM_TOKEN, 'base64')
  const identity = { name: 'program', grants }
  expect(await post('millrace.v1alpha1.AccessService/CreateIdentity', { identity, tokenHash })).toMatchObject({
    status: 200,
  })
  program = connect(broker.url, { token: PROGRAM_TOKEN })
})
afterAll(async () => {
  await Promise.all([admin.close(), program.close()])
  await broker.close()
})
beforeEach(() => {
  topic = `topic-${++topics}`
  // Adding partitions warns.
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  return () => warn.mockRestore()
})

const ensure = async (config: TopicConfig): Promise<TopicConfig> =>
  (await admin.topics.ensure(topic, config)).topic.config
const group = () => admin.groups.describe(topic, 'g')

/** Starts and stops a worker, as a deploy does. */
async function deploy(options: NewGroupOptions, client = program): Promise<void> {
  const worker = client
    .topic(topic, { value: text })
    .consume({ group: 'g', ...options })
    .run(() => undefined)
  worker.finished.catch(() => undefined)
  await worker.ready
  await worker.stop()
}

test('a changed setting of a topic takes effect, and the others stay', async () => {
  await ensure({ retentionMs: DAY_MS, eraseWithinMs: 1_000 })
  expect(await ensure({ retentionMs: 0, keys: true })).toMatchObject({
    retentionMs: 0,
    keys: true,
    eraseWithinMs: 1_000,
  })
})

test("a restart leaves an operator's setting of a topic, and a changed program replaces it", async () => {
  await ensure({ retentionMs: 2 * DAY_MS })
  for (const retentionMs of [3 * DAY_MS, DAY_MS]) {
    await admin.topics.alter(topic, { retentionMs })
    expect(await ensure({ retentionMs: 2 * DAY_MS })).toMatchObject({ retentionMs })
  }
  expect(await ensure({ retentionMs: 4 * DAY_MS })).toMatchObject({ retentionMs: 4 * DAY_MS })
})

test.each<[TopicConfig, TopicConfig, string]>([
  [{}, { retentionMs: DAY_MS }, '--retention 1d'],
  [{ retentionMs: DAY_MS }, { retentionMs: 1_500 }, '--retention 1500ms'],
  [{ retentionBytes: 2_000_000 }, { retentionBytes: 1_000_000 }, '--retention-bytes 1000000'],
  [{}, { retention: 'consumed' }, '--retention consumed'],
  [{ retention: 'consumed' }, { retentionMs: DAY_MS }, '--retention 1d'],
  [{ keys: true }, { keep: 'latest' }, '--keep latest'],
  [{ cleanupPolicy: 'compact', retentionMs: DAY_MS }, { cleanupPolicy: 'delete' }, '--cleanup-policy delete'],
  [{ keys: true, keep: 'latest', compactionLagMs: DAY_MS }, { compactionLagMs: 0 }, '--compaction-lag 0'],
  [{ keys: true }, { tombstoneRetentionMs: 60_000 }, '--tombstone-retention 1m'],
  [{ partitions: 1 }, { partitions: 2 }, '--partitions 2'],
])('a program removes no records and moves no keys: %j to %j', async (first, second, flag) => {
  const before = await ensure(first)
  const message = expect.stringContaining(`millrace topics alter ${topic} ${flag}`)
  await expect(ensure({ ...second, eraseWithinMs: 5 })).rejects.toMatchObject(DIFFER)
  await expect(ensure(second)).rejects.toMatchObject({ ...DIFFER, message })
  expect(await post('v1/topics', { name: topic, ifNotExists: true, ...second })).toMatchObject({ status: 409 })
  expect((await admin.topics.describe(topic)).config).toEqual(before)
  const altered = await admin.topics.alter(topic, second)
  expect(await ensure(second)).toEqual(altered.config)
})

test('no age limit replaces the retention consumed, and the rollback fails', async () => {
  await ensure({ retention: 'consumed' })
  expect(await ensure({ retentionMs: 0 })).not.toHaveProperty('retention')
  await expect(ensure({ retention: 'consumed' })).rejects.toMatchObject(DIFFER)
})

test('a program may name fewer partitions only if the topic once had them', async () => {
  await ensure({ partitions: 2 })
  await admin.topics.alter(topic, { partitions: 3 })
  expect(await ensure({ partitions: 2 })).toMatchObject({ partitions: 3 })
  await expect(ensure({ partitions: 1 })).rejects.toMatchObject(DIFFER)
})

test("a worker's changed settings are in effect when it is ready, and Activity shows the change", async () => {
  await ensure({})
  await deploy({ order: 'none', ratePerSecond: 100, backoffMaxMs: 900_000 })
  const settings = {
    ratePerSecond: 5,
    keyConcurrency: 2,
    backoffMinMs: 600_000,
    deadLetters: { topic: 'failed', drop: true },
  }
  await deploy(settings)
  expect(await group()).toMatchObject({ ...settings, order: 'none', backoffMaxMs: 900_000 })
  const { text: events } = await post('millrace.v1alpha1.ConsoleService/ListEvents', { filter: `${topic}/g` })
  expect(JSON.parse(events).events).toMatchObject([
    { identity: 'program', message: expect.stringMatching(/^change .*ratePerSecond/) },
  ])
  await program.groups.ensure(topic, 'g', { deadLetters: null })
  expect(await group()).not.toHaveProperty('deadLetters')
  expect(await post(`v1/topics/${topic}/groups`, { group: 'g', attemptsMax: 2 })).toMatchObject({ status: 200 })
  expect(await group()).toMatchObject({ attemptsMax: 2 })
})

test("a restart leaves an operator's setting of a group, which changes only with manage", async () => {
  await ensure({})
  await deploy({ ratePerSecond: 100 })
  await admin.groups.alter(topic, 'g', { ratePerSecond: 5 })
  for (const client of [program, admin]) await deploy({ ratePerSecond: 100, attemptsMax: 4 }, client)
  expect(await group()).toMatchObject({ ratePerSecond: 5, attemptsMax: 4 })
  // Naming the operator's value does not make it the program's.
  await deploy({ ratePerSecond: 5 })
  const message = expect.stringContaining(`millrace groups alter ${topic} g --rate-per-second 50`)
  await expect(deploy({ ratePerSecond: 50 })).rejects.toMatchObject({ ...DIFFER, message })
  const claim = { topic, group: 'g', options: { settings: { ratePerSecond: 50 } }, mayManage: true }
  for (const method of ['CreateGroup', 'TakeRecords']) {
    const { mayManage: _, ...plain } = claim
    const answer = await post(
      `millrace.v1alpha1.GroupService/${method}`,
      method === 'CreateGroup' ? claim : plain,
      PROGRAM_TOKEN,
    )
    expect(answer.text).toContain('needs the permission manage')
  }
  await deploy({ ratePerSecond: 50 }, admin)
  expect(await group()).toMatchObject({ ratePerSecond: 50 })
})

test('another order fails before any record is handled', async () => {
  await ensure({})
  await admin.groups.ensure(topic, 'g', { order: 'none' })
  await admin.topic(topic, { value: text }).append({ value: 'job' })
  for (const order of ['key', 'partition'] as const) {
    await expect(deploy({ order })).rejects.toMatchObject(DIFFER)
    await expect(admin.groups.ensure(topic, 'g', { order })).rejects.toMatchObject(DIFFER)
    expect(await post(`v1/topics/${topic}/groups`, { group: 'g', order })).toMatchObject({ status: 409 })
  }
  expect((await group()).partitions.reduce((sum, { unsettled }) => sum + unsettled, 0)).toBe(1)
})

test('of two programs that create a group at once, neither has its settings ignored', async () => {
  await ensure({})
  await Promise.all([{ attemptsMax: 2 }, { deathsMax: 7 }].map(settings => admin.groups.ensure(topic, 'g', settings)))
  expect(await group()).toMatchObject({ attemptsMax: 2, deathsMax: 7 })
})

test('a worker of several topics refuses a limit that each topic would get whole', () => {
  const both = ['urgent', 'bulk'].map(name => admin.topic(name, { value: text }))
  for (const limit of ['ratePerSecond', 'keyRatePerSecond', 'keyConcurrency'])
    expect(() => admin.consume(both, { group: 'g', order: 'none', [limit]: 5 })).toThrow(
      `${limit}: each of urgent, bulk`,
    )
})

test('the catalogue remembers who has set what over a restart', { tags: ['slow'] }, async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'millrace-settings-'))
  onTestFinished(() => rm(dataDir, { recursive: true }))
  const start = async (retentionMs: number, run: (client: Client) => Promise<unknown>): Promise<void> => {
    await using own = await startBroker({ dataDir, topics: { jobs: { retentionMs } } })
    await using client = connect(own)
    await client.groups.ensure('jobs', 'g', { attemptsMax: 2 })
    await run(client)
  }
  const expectSettings = (retentionMs: number) => async (client: Client) => {
    expect((await client.topics.describe('jobs')).config).toMatchObject({ retentionMs })
    expect(await client.groups.describe('jobs', 'g')).toMatchObject({ attemptsMax: 9 })
  }
  await start(2 * DAY_MS, async client => {
    await client.topics.alter('jobs', { retentionMs: DAY_MS })
    await client.groups.alter('jobs', 'g', { attemptsMax: 9 })
  })
  await start(2 * DAY_MS, expectSettings(DAY_MS))
  await start(3 * DAY_MS, expectSettings(3 * DAY_MS))
})

test('a setting that is on or off changes in both directions, by a program and by an operator', async () => {
  await ensure({})
  for (const passParked of [true, false, true]) {
    await deploy({ passParked })
    expect(await group()).toMatchObject({ passParked })
  }
  expect(await admin.groups.alter(topic, 'g', { passParked: false })).toMatchObject({ passParked: false })
  await deploy({ passParked: true })
  expect(await group()).toMatchObject({ passParked: false })
})
