/** Dead letters on three durable nodes. */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { fileURLToPath } from 'node:url'
import { bytes, type Client, text } from '@millrace/client'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { filesWith } from '../base/files-with.ts'
import { startCluster, type TestCluster } from '../base/testkit.ts'

const WAIT = { timeout: 90_000, interval: 100 }
const LONG = { timeout: 240_000 }
const JOBS = 10_000

let cluster: TestCluster
let client: Client
beforeAll(async () => {
  cluster = await startCluster({ secure: false })
  client = cluster.connect()
}, LONG.timeout)
afterAll(async () => {
  await client?.close()
  await cluster?.[Symbol.asyncDispose]()
})

function startWorker(): ChildProcess {
  const args = ['--conditions=millrace-source', fileURLToPath(new URL('dead-letters-worker.ts', import.meta.url))]
  const worker = spawn(process.execPath, args, { env: { ...process.env, ...cluster.programEnv }, stdio: 'inherit' })
  onTestFinished(() => void worker.kill('SIGKILL'))
  return worker
}

/** The sum of a count over the partitions; NaN while one has no leader. */
async function total(topic: string, count: 'unsettled' | 'lettersWaiting'): Promise<number> {
  const { partitions } = await client.groups.describe(topic, 'pay', { partial: true })
  return partitions.reduce((sum, partition) => sum + (partition.leaderNode === 0 ? Number.NaN : partition[count]), 0)
}

async function connectedMembers(): Promise<number[]> {
  const { partitions } = await client.groups.describe('charges', 'pay', { partial: true })
  return partitions.map(({ members }) => members.filter(({ connected }) => connected).length)
}

test('each parking gets exactly one letter while workers and leaders are killed', LONG, async () => {
  for (const name of ['charges', 'declined']) await client.topics.create(name, { partitions: 3, keys: true })
  const deadLetters = { topic: 'declined', drop: true }
  await client.groups.ensure('charges', 'pay', { attemptsMax: 2, backoffMinMs: 10, deathsMax: 100, deadLetters })
  const jobs = Array.from({ length: JOBS }, (_, i) => ({ key: `order-${i}`, value: `${i}` }))
  await client.topic('charges', { value: text }).appendMany(jobs)
  const workers = [startWorker(), startWorker()]
  for (const [round, left] of [8_500, 6_000, 3_500].entries()) {
    await expect.poll(() => total('charges', 'unsettled'), WAIT).toBeLessThan(left)
    const { partitions } = await client.topics.describe(round === 1 ? 'declined' : 'charges')
    const leader = cluster.nodes.find(({ node }) => node === partitions[round]!.leaderNode) ?? cluster.nodes[round]!
    await leader.crash()
    await leader.restart()
    // A leader that has never seen the worker would wait 45 s for it.
    await expect.poll(connectedMembers, WAIT).toEqual([2, 2, 2])
    workers.shift()!.kill('SIGKILL')
    workers.push(startWorker())
  }
  await expect.poll(() => total('charges', 'unsettled'), WAIT).toBe(0)
  await expect.poll(() => total('charges', 'lettersWaiting'), WAIT).toBe(0)
  const batches = await Array.fromAsync(client.topic('declined', { value: text }).read({ from: 'earliest' }))
  const letters = batches.flatMap(({ records }) =>
    records.map(({ key, value, failure }) => `${key} ${value} ${failure?.error}`),
  )
  const failing = jobs.filter(({ value }) => value.endsWith('0'))
  expect(letters.sort()).toEqual(failing.map(({ key, value }) => `${key} ${value} declined`).sort())
})

test(
  'after erasures in both topics no file has the value, although the letter waited for its topic',
  LONG,
  async () => {
    await client.topics.create('secrets', { partitions: 1, keys: true })
    const { partitions } = await client.topics.create('leaked', { partitions: 1, keys: true, replication: 1 })
    const home = cluster.nodes.find(({ node }) => node === partitions[0]!.nodes[0])!
    await client.groups.ensure('secrets', 'pay', { deadLetters: { topic: 'leaked', drop: true } })
    const [secrets, leaked] = ['secrets', 'leaked'].map(name => client.topic(name, { value: bytes }))
    const value = randomBytes(20_000)
    const files = () =>
      filesWith(
        cluster.nodes.map(({ layout }) => layout.dataDir),
        new Map([['value', value.subarray(100, 124)]]),
      )
    await home.stop()
    await using _worker = secrets!
      .consume({ group: 'pay' })
      .run(({ isTombstone }, delivery) => isTombstone || delivery.park('no'))
    await secrets!.append({ key: 'ann', value })
    const reason = async () => (await client.groups.describe('secrets', 'pay')).partitions[0]!.lettersReason
    await expect.poll(reason, WAIT).toContain('leaked/0 takes no records')
    await secrets!.erase('ann', { now: true })
    const reasons = async () => (await secrets!.erasure('ann')).pending.map(({ reason }) => reason)
    await expect.poll(reasons, WAIT).toContain('a dead letter has not reached leaked yet')
    await home.restart()
    await expect.poll(() => secrets!.erasure('ann'), WAIT).toMatchObject({ state: 'done', deadLetters: ['leaked'] })
    expect(files()).not.toEqual([])
    expect(await leaked!.erase('ann', { now: true })).toEqual({ found: true })
    await expect.poll(() => leaked!.erasure('ann'), WAIT).toMatchObject({ state: 'done' })
    expect(files()).toEqual([])
  },
)
