/** Durable nodes and their clients live with a fault for minutes of a fast clock. What they use must stay level. */
// @module-tag slow
import { type Client, type ConnectOptions, connect, text } from '@millrace/client'
import { nodeDisk } from '@millrace/log-store'
import { TcpProxy } from '@millrace/raft-node/testing'
import { FEATURE_LEVEL, type MillraceError } from '@millrace/record'
import { clearInterval, setInterval, sleep } from '@millrace/record/real-timers'
import { TestProvider } from '@millrace/test-provider'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { nodeLog } from '../../packages/broker/src/node/node-log.ts'
import { trusting } from '../../packages/broker/src/testing/account-node.ts'
import { type DurableCluster, durableCluster } from '../../packages/broker/src/testing/durable-cluster.ts'
import { countedLog, expectLevelUsage } from './usage.ts'

const { runClock } = await vi.hoisted(() => import('./fast-clock.ts'))
afterAll(runClock())

/** The console's history fills for a day, on purpose. */
const WITHOUT_HISTORY = { 'console.historyBytesMax': 0 }
/** So large that the caches with a limit of bytes are full within a minute, and that a record which is kept shows. */
const JOB = 'x'.repeat(32 * 1_024)
const APPEND_MS = 1_000

async function startCluster(count: number, settings: Record<string, unknown> = {}): Promise<DurableCluster> {
  const cluster = await durableCluster(count, { ...WITHOUT_HISTORY, ...settings }, nodeLog('info', 0, countedLog))
  onTestFinished(cluster.close)
  const nodes = await Promise.all(cluster.configs.map(({ node }) => cluster.start(node)))
  while (nodes.some(({ context }) => context.topics.featureLevel < FEATURE_LEVEL)) await sleep(100)
  await Promise.all(nodes.map(({ checksTokens }) => checksTokens))
  return cluster
}

function connectTo({ nodes }: DurableCluster, options: ConnectOptions = {}): Client {
  const urls = nodes.map(node => node!.url)
  const client = connect(urls, options)
  onTestFinished(() => client.close().catch(() => undefined))
  return client
}

/** Makes a call at an interval until the test ends. @returns how often it has ended with `ok`, and with each error code */
function repeat(intervalMs: number, call: () => Promise<unknown>): Record<string, number> {
  const outcomes: Record<string, number> = {}
  const count = async (): Promise<void> => {
    const outcome = await call().then(
      () => 'ok',
      ({ code }: MillraceError) => code,
    )
    outcomes[outcome] = (outcomes[outcome] ?? 0) + 1
  }
  const timer = setInterval(() => void count(), intervalMs)
  onTestFinished(() => clearInterval(timer))
  return outcomes
}

/** A producer, a reader and a worker on the topic `jobs`. @returns the outcomes of the appends */
async function startLoad(client: Client, value = JOB): Promise<Record<string, number>> {
  await client.topics.ensure('jobs', { partitions: 3 })
  await client.groups.ensure('jobs', 'work')
  const jobs = client.topic('jobs', { value: text })
  const reading = new AbortController()
  const read = async (): Promise<void> => {
    for await (const _ of jobs.read({ from: 'earliest', live: true, signal: reading.signal }));
  }
  const reader = read().catch((error: unknown) => expect.soft(reading.signal.aborted, String(error)).toBe(true))
  const worker = jobs.consume({ group: 'work' }).run(() => undefined)
  onTestFinished(async () => {
    reading.abort()
    await reader
    await worker.stop()
  })
  return repeat(APPEND_MS, () => jobs.append({ value }))
}

test('a node stays down', async () => {
  const cluster = await startCluster(3)
  const appends = await startLoad(connectTo(cluster))
  await cluster.stop(3)
  await expectLevelUsage()
  expect(Object.keys(appends)).toEqual(['ok'])
})

test('an OpenID provider stays away, while one caller has a known key and another a new one', async () => {
  await using provider = await TestProvider.start()
  const cluster = await startCluster(1, { 'auth.enabled': true, 'auth.openid': trusting(provider) })
  const exp = Math.floor(Date.now() / 1_000) + 86_400
  const appends = await startLoad(connectTo(cluster, { token: provider.token({ exp }) }))
  await provider.goAway('hang')
  provider.keys.add()
  const newcomer = connectTo(cluster, { token: provider.token({ exp }) })
  const calls = repeat(1_000, () => newcomer.topics.list())
  await expectLevelUsage()
  expect(Object.keys(appends)).toEqual(['ok'])
  expect(Object.keys(calls)).toEqual(['UNREACHABLE'])
})

test('the disks stay full', async () => {
  const cluster = await startCluster(3)
  const appends = await startLoad(connectTo(cluster), 'job')
  // Not a spy, which would keep every call.
  const { freeBytes } = nodeDisk
  onTestFinished(() => void Object.assign(nodeDisk, { freeBytes }))
  nodeDisk.freeBytes = async () => cluster.configs[0]!.storage.diskReserveBytes - 1
  await expectLevelUsage()
  expect(appends.APPEND_TIMEOUT).toBeGreaterThan(appends.ok ?? 0)
})

test('the target of results stays dead', async () => {
  const cluster = await startCluster(3)
  const client = connectTo(cluster)
  await client.topics.ensure('jobs', { partitions: 3 })
  await client.topics.ensure('archive', { partitions: 3, replication: 1 })
  const { partitions } = cluster.nodes[0]!.context.topics.describe('archive')
  const { partition } = partitions.find(({ replicas }) => replicas[0]!.node === 3)!
  const jobs = client.topic('jobs', { value: text })
  const result = client.topic('archive', { value: text }).record({ partition, value: 'result' })
  const worker = jobs
    .consume({ group: 'work' })
    .run(({ value }, delivery) => delivery.ack({ append: value === JOB ? [] : [result] }))
  onTestFinished(() => worker.stop())
  await cluster.stop(3)
  for (const source of [0, 1, 2]) await jobs.append({ partition: source, value: 'with a result' })
  const appends = repeat(APPEND_MS, () => jobs.append({ value: JOB }))
  const { connections } = await expectLevelUsage()
  // Level is not enough: in 30 s, two a second from each of three outboxes, two nodes and the client.
  expect(connections).toBeLessThanOrEqual(6 * 2 * 30)
  const waiting = cluster.nodes.flatMap(node => node?.context.topics.results.progress() ?? [])
  expect(waiting.reduce((sum, { records }) => sum + records, 0)).toBe(3)
  expect(Object.keys(appends)).toEqual(['ok'])
})

test('clients keep vanishing while they read and hold a job', async () => {
  const cluster = await startCluster(3)
  const client = connectTo(cluster)
  await client.topics.ensure('jobs', { partitions: 3 })
  await client.groups.ensure('jobs', 'work')
  const visits = repeat(5_000, async () => {
    const proxy = await TcpProxy.to(cluster.nodes[0]!.address.port)
    const visitor = connect(`http://${proxy.address}`, { routing: 'any', closeTimeoutMs: 1 })
    const jobs = visitor.topic('jobs', { value: text })
    jobs.observe({ from: 'latest' }).subscribe({ error: () => undefined })
    await jobs.append({ value: 'job' })
    const held = Promise.withResolvers<void>()
    const worker = jobs.consume({ group: 'work' }).run(async (_, { signal }) => {
      held.resolve()
      await sleep(Number.POSITIVE_INFINITY, signal)
    })
    worker.finished.catch(() => undefined)
    await held.promise
    // The node learns only that the connection has ended, as it does from its system when a machine has gone.
    await proxy.close()
    await visitor.close()
  })
  await expectLevelUsage()
  expect(Object.keys(visits)).toEqual(['ok'])
})
