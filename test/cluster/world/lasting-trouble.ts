/** Nodes and their clients live with a fault for minutes. What they use must stay level. */
import assert from 'node:assert/strict'
import { type Client, connect, type MillraceError, type Topic, text } from '@millrace/client'
import { TcpProxy } from '@millrace/raft-node/testing'
import { sleep } from '@millrace/record/real-timers'
import { TestProvider } from '@millrace/test-provider'
import { trusting } from '../../../packages/broker/src/testing/account-node.ts'
import type { SimulatedWorld } from '../../../packages/testkit/src/world/index.ts'
import { type ClusterOptions, startCluster, type TestCluster } from '../../end-to-end/base/testkit.ts'
import { VALID_DAYS } from '../table/base/stage.ts'
import { assertLevelUsage } from './usage.ts'

/** So large that the caches with a limit of bytes are full within a minute, and that a record which is kept shows. */
const JOB = 'x'.repeat(32 * 1_024)
const APPEND_MS = 1_000

/** The console's history fills for a day, on purpose. */
function start({ settings, ...options }: ClusterOptions = {}): Promise<TestCluster> {
  return startCluster({ secure: false, ...options, settings: { 'console.historyBytesMax': 0, ...settings } })
}

/** Makes a call at an interval until the run ends. @returns how often it has ended with `ok`, and with each error code */
function repeat(intervalMs: number, call: () => Promise<unknown>): Record<string, number> {
  const outcomes: Record<string, number> = {}
  const count = async (): Promise<void> => {
    const outcome = await call().then(
      () => 'ok',
      ({ code }: MillraceError) => code,
    )
    outcomes[outcome] = (outcomes[outcome] ?? 0) + 1
  }
  setInterval(() => void count(), intervalMs)
  return outcomes
}

async function createJobs(client: Client): Promise<Topic<string>> {
  await client.topics.ensure('jobs', { partitions: 3 })
  await client.groups.ensure('jobs', 'work')
  return client.topic('jobs', { value: text })
}

/** Each node keeps the last 64 reads for its workers, which would take minutes to fill at the usual rate. */
async function fillCaches(jobs: Topic<string>, value: string): Promise<void> {
  for (let count = 0; count < 3 * 70; count++)
    await Promise.all([jobs.append({ partition: count % 3, value }), sleep(10)])
}

/** Starts a producer, a reader and a worker. An error of the last two fails the run. @returns the outcomes of the appends */
async function startLoad(client: Client, value = JOB): Promise<Record<string, number>> {
  const jobs = await createJobs(client)
  const read = async (): Promise<void> => {
    for await (const _ of jobs.read({ from: 'earliest', live: true }));
  }
  void Promise.all([read(), jobs.consume({ group: 'work' }).run(() => undefined).finished])
  await fillCaches(jobs, value)
  return repeat(APPEND_MS, () => jobs.append({ value }))
}

/** Each fails by throwing. The end of the run ends its processes. */
export const LASTING_TROUBLES: Readonly<Record<string, (world: SimulatedWorld) => Promise<void>>> = {
  async 'a node stays down'(world) {
    const cluster = await start()
    const appends = await startLoad(cluster.connect())
    await cluster.nodes[2]!.stop()
    await assertLevelUsage(world)
    assert.deepEqual(Object.keys(appends), ['ok'])
  },

  async 'an OpenID provider stays away, while one caller has a known key and another a new one'(world) {
    const provider = await TestProvider.start()
    const settings = { 'auth.openid': trusting(provider) as never }
    const cluster = await start({ nodes: 1, secure: true, validDays: VALID_DAYS, settings })
    const exp = Math.floor(Date.now() / 1_000) + 86_400
    const appends = await startLoad(cluster.connect({ token: provider.token({ exp }) }))
    await provider.goAway('hang')
    provider.keys.add()
    const newcomer = cluster.connect({ token: provider.token({ exp }) })
    const calls = repeat(1_000, () => newcomer.topics.list())
    await assertLevelUsage(world)
    assert.deepEqual([Object.keys(appends), Object.keys(calls)], [['ok'], ['UNREACHABLE']])
  },

  async 'the disks stay full'(world) {
    const cluster = await start()
    const appends = await startLoad(cluster.connect(), 'job')
    for (const { node } of cluster.nodes) world.host(`node-${node}`).freeBytes = 2 ** 20
    await assertLevelUsage(world)
    assert.ok(appends.APPEND_TIMEOUT! > (appends.ok ?? 0), JSON.stringify(appends))
  },

  async 'the target of results stays dead'(world) {
    const cluster = await start()
    const client = cluster.connect()
    const jobs = await createJobs(client)
    await client.topics.ensure('archive', { partitions: 3, replication: 1 })
    const { partition } = (await client.topics.describe('archive')).partitions.find(({ nodes }) => nodes[0] === 3)!
    const result = client.topic('archive', { value: text }).record({ partition, value: 'result' })
    jobs
      .consume({ group: 'work' })
      .run(({ value }, delivery) => delivery.ack({ append: value === JOB ? [] : [result] }))
    await fillCaches(jobs, JOB)
    await cluster.nodes[2]!.stop()
    for (const source of [0, 1, 2]) await jobs.append({ partition: source, value: 'with a result' })
    const appends = repeat(APPEND_MS, () => jobs.append({ value: JOB }))
    await assertLevelUsage(world)
    // Level is not enough: in 10 s, two a second from each of three outboxes and the client. Raft dials another port.
    const dialled = (): number => world.ports.dialled(cluster.nodes[2]!.layout.ports.client)
    const before = dialled()
    const connections = await sleep(10_000).then(() => dialled() - before)
    assert.ok(connections > 0 && connections <= 4 * 2 * 10, `${connections} connections`)
    let waiting = 0
    for (const { layout } of cluster.nodes.slice(0, 2)) {
      const metrics = await (await cluster.fetch(`${layout.adminUrl}/metrics`)).text()
      waiting += Number(/^millrace_outbox_records\{.*\} (\d+)$/m.exec(metrics)?.[1] ?? 0)
    }
    assert.deepEqual([waiting, Object.keys(appends)], [3, ['ok']])
  },

  async 'clients keep vanishing while they read and hold a job'(world) {
    const cluster = await start()
    await createJobs(cluster.connect())
    const visits = repeat(5_000, async () => {
      const proxy = await TcpProxy.to(cluster.nodes[0]!.layout.ports.client)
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
    // Each visitor leaves two idle cursors of the log behind, whose buffers take an hour to reach their limit of 16 MiB.
    // The heap rises and falls by 400 KiB, in cycles that are longer than a window.
    await assertLevelUsage(world, { withBuffers: false, apart: 3 })
    assert.deepEqual(Object.keys(visits), ['ok'])
  },
}
