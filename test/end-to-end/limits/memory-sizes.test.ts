// @module-tag turbofan
/**
 * Compares what a node's memory account says with what its process keeps, for each kind. Prints the bytes of one item.
 * The suite `end-to-end` includes this file only with `TEST_ALL=1`, as the night does.
 */
import { connect } from 'node:net'
import { join } from 'node:path'
import { text as readText } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, text } from '@millrace/client'
import { expect, it, onTestFinished, vi } from 'vitest'
import { startCluster, type TestCluster, temporaryFolder } from '../base/testkit.ts'
import {
  accountOf,
  appendWithIds,
  createGroups,
  type Fill,
  inPortions,
  namesFrom,
  openFlows,
  scheduleFlows,
  scheduleRecords,
  sumOf,
} from './state-memory.ts'

const POLL = { timeout: 60_000, interval: 100 }
const PATIENT = { appendTimeoutMs: 60_000, connectTimeoutMs: 60_000, attemptTimeoutMs: 60_000 }
const PARTITIONS = 16
/** The account may be this many times the real memory. */
const RATIO = { min: 0.8, max: 1.6 }
const SAMPLES = 4
const SAMPLE_MS = 500

const jobs = (client: Client) => client.topic('jobs', { value: text })
const appendJobs: Fill = (client, keys) => jobs(client).appendMany(keys.map(key => ({ key, value: 'job' })))

type Step = (client: Client, names: readonly string[], cluster: TestCluster) => Promise<unknown>

const all =
  (...steps: readonly Step[]): Step =>
  async (...args) => {
    for (const step of steps) await step(...args)
  }

/** Has the group `work` settle one record for each name. */
function work(outcome: 'ack' | 'park'): Fill {
  return async (client, { length }) => {
    const consumption = jobs(client).consume({ group: 'work', attemptsMax: 1 })
    let handled = 0
    const handle = (): void => {
      handled++
      if (outcome === 'park') throw new Error('the supplier has answered with 503 Service Unavailable; try again later')
    }
    await using _worker = consumption.run(handle, { concurrency: 256 })
    await vi.waitUntil(() => handled >= length, POLL)
  }
}

/** Starts a member for each name, and waits until all have joined. */
function members(groupOf: (name: string) => string): Fill {
  return (client, names) =>
    inPortions(names, name => {
      const consumption = jobs(client).consume({ group: groupOf(name) })
      return consumption.run(() => undefined).ready
    })
}

const commitPositions: Fill = (client, names) => inPortions(names, name => client.groups.seek('jobs', name, 'latest'))

const readers: Fill = (client, names) =>
  inPortions(names, async () => {
    const read = client.topic('reports', { value: text }).read({ from: 'earliest', live: true })
    await read[Symbol.asyncIterator]().next()
  })

const eraseKeys: Fill = async (client, names) => {
  await client.topics.ensure('people', { keys: true })
  await inPortions(names, name => client.topic('people', { value: text }).erase(name))
}

/** Appends a record of one paused key for each name, and waits until a job behind them has run. */
const deferRecords: Fill = async (client, names) => {
  await client.groups.ensure('jobs', 'work', { attemptsMax: 1 })
  await client.groups.pause('jobs', 'work', { key: 'dead' })
  // With such values, the first records already fill the leader's cache of frames.
  const value = 'x'.repeat(100)
  await jobs(client).appendMany([...names.map(() => 'dead'), 'alive'].map(key => ({ partition: 0, key, value })))
  await work('ack')(client, ['alive'])
}

const pauseKeys: Fill = async (client, names) => {
  await client.groups.ensure('reports', 'work')
  await inPortions(names, key => client.groups.pause('reports', 'work', { key }))
}

/** Streams leave memory after half a minute, so partition-streams.test.ts measures them with a stopped clock. */
const KINDS: readonly (readonly [name: string, count: number, fill: Step, samples?: number])[] = [
  ['a scheduled record', 40_000, scheduleRecords],
  ['an id', 60_000, appendWithIds],
  ['a flow with a job that is done', 10_000, all(openFlows, work('ack'))],
  ['a waiting flow', 8_000, scheduleFlows],
  ['a group in 16 partitions', 200, all(createGroups, commitPositions)],
  ['a parked record', 30_000, all(appendJobs, work('park'))],
  ['a deferred record', 1_000_000, deferRecords],
  ['a paused key', 20_000, pauseKeys],
  ['a member in 16 partitions', 300, members(() => 'work')],
  ['a group with a member in 16 partitions', 100, members(name => name)],
  ['a reader', 500, readers],
  // A node holds 3 MB for several seconds after these calls, which is most of what the keys take.
  ['an erased key', 10_000, eraseKeys, 20],
]

/** Puts a meter into the node that starts next. @returns a function that measures the node's live bytes */
function installMeter(folder: string): (cluster: TestCluster) => Promise<number> {
  vi.stubEnv('NODE_OPTIONS', `--import=${new URL('memory-meter.ts', import.meta.url)}`)
  vi.stubEnv('MEMORY_METER', folder)
  onTestFinished(() => void vi.unstubAllEnvs())
  return async ({ nodes }) => Number(await readText(connect(join(folder, String(nodes[0]!.pid)))))
}

it('partitions keep no applied records outside the tail cache', async () => {
  using folder = temporaryFolder('memory')
  const liveBytes = installMeter(folder.path)
  await using cluster = await startCluster({ nodes: 1, secure: false, settings: { 'storage.tailCacheBytesMax': 0 } })
  await using client = cluster.connect(PATIENT)
  const [partitions, value] = [100, 'x'.repeat(200_000)]
  await client.topics.create('jobs', { partitions })
  await jobs(client).append({ value })
  const before = await liveBytes(cluster)
  for (let partition = 0; partition < partitions; partition++) await jobs(client).append({ partition, value })
  await expect
    .poll(() => liveBytes(cluster), { timeout: 20_000 })
    .toBeLessThan(before + (partitions * value.length) / 2)
})

it.for(KINDS)('the account has about the real size of %s', async ([name, count, fill, samples = SAMPLES]) => {
  using folder = temporaryFolder('memory')
  const liveBytes = installMeter(folder.path)
  await using cluster = await startCluster({ nodes: 1, secure: false, settings: { 'storage.tailCacheBytesMax': 0 } })
  await using client = cluster.connect(PATIENT)
  await client.topics.create('jobs', { partitions: PARTITIONS })
  await client.topics.create('reports', { partitions: 1 })
  await client.topic('reports', { value: text }).append({ value: 'for readers' })
  // The first large write, which may also be a checkpoint of the journal, allocates 2 MiB of aligned buffers.
  await client.topics.create('large', { partitions: 1 })
  await client.topic('large', { value: text }).append({ value: 'x'.repeat(100_000) })
  const measure = async (): Promise<{ real: number; accounted: number }> => ({
    real: await liveBytes(cluster),
    accounted: sumOf(await accountOf(cluster)),
  })
  // The first items also make the node compile code and allocate buffers.
  const first = count / 4
  await fill(client, namesFrom(0, first), cluster)
  // Checkpoints, reports and calls that have just ended hold megabytes for a moment, so the least of several samples counts.
  let before = await measure()
  for (let sample = 1; sample < samples; sample++) {
    const next = await sleep(SAMPLE_MS).then(measure)
    if (next.real < before.real) before = next
  }
  for (let done = 0; done < count; done += first) await fill(client, namesFrom(first + done, first), cluster)
  let line = ''
  await vi.waitFor(
    async () => {
      const after = await measure()
      const [real, accounted] = [after.real - before.real, after.accounted - before.accounted]
      line = `${name}: ${Math.round(real / count)} bytes, ${Math.round(accounted / count)} in the account`
      expect(accounted / real, line).toBeGreaterThan(RATIO.min)
      expect(accounted / real, line).toBeLessThan(RATIO.max)
    },
    { timeout: 20_000, interval: 1_000 },
  )
  process.stdout.write(`${line}\n`)
})
