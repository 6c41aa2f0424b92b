/** What programs and people are told when no replica of a partition can go on. The entry is refused by a planted defect. */
// @module-tag slow
import { join } from 'node:path'
import { type Client, connect, type Topic, text } from '@millrace/client'
import { Kafka, logLevel } from 'kafkajs'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import {
  clusterConfigs,
  type DurableCluster,
  durableClusterOf,
} from '../../../packages/broker/src/testing/durable-cluster.ts'
import { problemsOf } from '../../../packages/console/src/cluster/problems.ts'
import { freePorts, runMillrace, temporaryFolder } from '../../../packages/testkit/src/index.ts'
import { PartitionMachine } from '../../../packages/topics/src/features/partition-machine.ts'
import '../../end-to-end/base/without-turbofan.mjs'

const REASON = /jobs\/0 has halted.*entry \d+.*a planted defect/
const HALTED = { code: 'PARTITION_HALTED', message: expect.stringMatching(REASON) }

/** It belongs to partition 0. */
const KEY = 'c'
/** It belongs to partition 1. */
const OTHER_KEY = 'a'

type Applying = { applyFrame(frame: { bytes: Uint8Array }): unknown }

let cluster: DurableCluster
let client: Client
let jobs: Topic<string>
let urls: string[]
let brokers: string[]

beforeEach(async () => {
  const prototype = PartitionMachine.prototype as unknown as Applying
  const { applyFrame } = prototype
  vi.spyOn(prototype, 'applyFrame').mockImplementation(function (this: Applying, frame) {
    if (Buffer.from(frame.bytes).includes('poison')) throw new Error('a planted defect')
    return applyFrame.call(this, frame)
  })
  // The fourth node has no replica of one partition.
  const configs = await clusterConfigs(4)
  brokers = (await freePorts(4)).map(port => `127.0.0.1:${port}`)
  const nodes = configs[0]!.cluster.nodes.map((node, at) => ({ ...node, kafkaAddress: brokers[at]! }))
  cluster = await durableClusterOf(
    configs.map((config, at) => ({
      ...config,
      cluster: { ...config.cluster, nodes },
      listen: { ...config.listen, kafka: brokers[at]! },
    })),
  )
  urls = (await Promise.all(configs.map(({ node }) => cluster.start(node)))).map(({ url }) => url)
  client = connect(urls)
  await client.topics.create('jobs', { partitions: 2, replication: 3 })
  await client.groups.ensure('jobs', 'workers')
  jobs = client.topic('jobs', { value: text })
  await jobs.append({ partition: 0, value: 'before' })
  // It is in the log, so nobody may say that it is not stored.
  await expect(jobs.append({ partition: 0, value: 'poison' })).rejects.toMatchObject({ ...HALTED, outcome: 'unknown' })
  await expect.poll(() => replicas().filter(replica => replica?.core.halt !== undefined)).toHaveLength(3)
}, 90_000)

afterEach(async () => {
  vi.restoreAllMocks()
  await client.close()
  await cluster.close()
})

const replicas = () => cluster.nodes.map(node => node!.context.topics.partition('jobs', 0))
const millrace = (...args: string[]) => runMillrace(args, { env: { MILLRACE_URL: urls.join(',') } })

async function post(url: string, body: unknown): Promise<{ readonly status: number; readonly text: string }> {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })
  return { status: response.status, text: await response.text() }
}

async function readInto(values: string[], topic = jobs): Promise<string[]> {
  for await (const { records } of topic.read({ from: 'earliest', partitions: [0] }))
    for (const { value } of records) values.push(value)
  return values
}

test('the SDK is told so through every node, after the records that lie before the entry', async () => {
  for (const url of urls) {
    await using other = connect(url)
    const topic = other.topic('jobs', { value: text })
    await expect(topic.append({ partition: 0, value: 'x' })).rejects.toMatchObject({ ...HALTED, outcome: 'not_stored' })
    await expect(topic.schedule({ key: KEY, value: 'x', delayMs: 1_000 })).rejects.toMatchObject(HALTED)
    const values: string[] = []
    await expect(readInto(values, topic)).rejects.toMatchObject(HALTED)
    expect(values).toEqual(['before'])
  }
})

test('a worker says so and goes on in other partitions, and ends when all have halted', async () => {
  const handled: string[] = []
  const said: string[] = []
  client.status$.subscribe(status => said.push(JSON.stringify(status)))
  const worker = jobs.consume({ group: 'workers' }).run(({ value }) => void handled.push(value))
  const ended = worker.finished.catch((error: unknown) => error)
  await expect.poll(() => said).toContainEqual(expect.stringMatching(REASON))
  await jobs.append({ partition: 1, value: 'elsewhere' })
  await expect.poll(() => handled).toEqual(['elsewhere'])
  await expect(jobs.append({ partition: 1, value: 'poison' })).rejects.toMatchObject({ code: HALTED.code })
  expect(await ended).toMatchObject({ code: HALTED.code })
})

test('so are callers over HTTP, who still get the jobs of other partitions', async () => {
  const halted = { status: 503, text: expect.stringMatching(REASON) }
  for (const url of urls) {
    const topic = `${url}/v1/topics/jobs`
    expect(await post(`${topic}/records?partition=0`, 'x')).toEqual(halted)
    expect(await post(`${topic}/groups/workers/take`, {})).toEqual(halted)
    const read = await (await fetch(`${topic}/records?from=earliest&partition=0`)).text()
    expect(read).toMatch(/before[\s\S]*PARTITION_HALTED/)
  }
  const take = `${urls[0]}/v1/topics/jobs/groups/workers/take`
  await jobs.append({ partition: 1, value: 'elsewhere' })
  expect((await post(take, {})).text).toContain('elsewhere')
  const waiting = post(`${take}?waitMs=30000`, {})
  await jobs.schedule({ key: OTHER_KEY, value: 'later', delayMs: 3_000 })
  expect((await waiting).text).toContain('later')
})

test('Kafka clients read what lies before the entry, and their appends fail', async () => {
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { retries: 3 } })
  const producer = kafka.producer({ retry: { retries: 0 } })
  await producer.connect()
  await expect(producer.send({ topic: 'jobs', messages: [{ partition: 0, value: 'x' }] })).rejects.toThrow(/Disk error/)
  await producer.disconnect()
  const admin = kafka.admin()
  expect(await admin.fetchTopicOffsets('jobs')).toContainEqual({ partition: 0, low: '0', high: '1', offset: '1' })
  await admin.disconnect()
})

async function expectHaltInDescriptions(): Promise<void> {
  const described = await millrace('groups', 'describe', 'jobs', 'workers')
  expect(described).toMatchObject({ exitCode: 1, stdout: expect.stringMatching(REASON) })
  const listed = await millrace('groups', 'records', 'jobs', 'workers')
  expect(listed).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('this list is incomplete') })
  const withReplica = urls[replicas().findIndex(replica => replica !== undefined)]!
  expect((await millrace('topics', 'describe', 'jobs', '--url', withReplica)).stdout).toMatch(REASON)
  for (const url of urls) {
    await using other = connect(url)
    await expect(other.groups.describe('jobs', 'workers')).rejects.toMatchObject({ code: 'PARTITION_HALTED' })
    const { partitions } = await other.topics.describe('jobs')
    expect(partitions.map(({ haltReason }) => haltReason)).toEqual([HALTED.message, undefined])
  }
  const status = await millrace('cluster', 'status')
  expect(status.stdout).toMatch(REASON)
  expect(status.stdout).toContain('millrace cluster lost-range jobs 0')
  const { text: nodes } = await post(`${urls[0]}/millrace.v1alpha1.ConsoleService/DescribeNodes`, {})
  const rows = JSON.parse(nodes).nodes.map((row: object) => ({ problems: [], ...row }))
  expect(problemsOf({ ...JSON.parse(nodes), nodes: rows })).toContainEqual({
    text: expect.stringMatching(REASON),
    isWarning: false,
  })
  const { listen } = cluster.configs[replicas().findIndex(replica => replica !== undefined)]!
  expect(await (await fetch(`http://${listen.admin}/metrics`)).text()).toMatch(/^millrace_halted_replicas(\{.*\})? 1$/m)
}

// After an election, the replicas confirm the halt again. Descriptions do not wait for that.
test('cluster status, descriptions, the console and the metrics name it', () =>
  vi.waitFor(expectHaltInDescriptions, { timeout: 90_000 }))

test('lost-range skips the entry when it is told to, and then there are appends and backups again', async () => {
  const shown = await millrace('cluster', 'lost-range', 'jobs', '0')
  expect(shown).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('nothing was changed') })
  expect(shown.stdout).toMatch(/^jobs\/0: no replica can apply entry \d+: a planted defect/)
  expect(await millrace('cluster', 'lost-range', 'jobs', '0', '--accept-data-loss')).toMatchObject({ exitCode: 0 })
  await using other = connect(urls)
  await other.topic('jobs', { value: text }).append({ partition: 0, value: 'after' })
  expect(await readInto([])).toEqual(['before', 'poison', 'after'])
  // The client that was told of the halt goes on as well.
  await jobs.append({ partition: 0, value: 'again' })
  using folder = temporaryFolder('backup')
  expect(await millrace('backup', 'create', '--out', join(folder.path, 'backup'))).toMatchObject({ exitCode: 0 })
})
