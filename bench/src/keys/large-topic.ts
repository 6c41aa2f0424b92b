/**
 * A topic of ten million records and a million keys: look-ups while another process appends, disk and memory, and how long
 * the node takes to start. The files are in the page cache as far as the machine has room.
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { bytes, connect, type Topic } from '@millrace/client'
import { waitFor } from '@millrace/testkit'
import { AskedProcess } from '../catch-up/asked-process.ts'
import { figure, mebibytes } from '../catch-up/promises.ts'
import { monotonicMs } from '../peers/process-figures.ts'
import { grouped, percentile, threeDigits } from '../statistics.ts'
import { HISTORY_RECORDS, KeyPlan } from './key-plan.ts'
import { appendInCalls, keyOf, VALUE } from './load.ts'
import { type MeasuredNode, TIMEOUT_MS } from './measured-node.ts'
import type { WriterCount, WriterSetup } from './writer-process.ts'

const SIZES = {
  full: { records: 10_000_000, keys: 1_000_000, lookUps: 2_000, histories: 400 },
  quick: { records: 200_000, keys: 20_000, lookUps: 100, histories: 20 },
}
type Size = (typeof SIZES)[keyof typeof SIZES]

const TOPIC = 'large'
const RECORDS_PER_SECOND = 20_000
/** As many keys again as this share of those that are measured are read before, and not counted. */
const WARM_UP_SHARE = 0.25

export async function measureLargeTopic(node: MeasuredNode, name: keyof typeof SIZES): Promise<void> {
  const size = SIZES[name]
  process.stdout.write(`\nlarge: ${grouped(size.records)} records of 100 B, ${grouped(size.keys)} keys\n`)
  const plan = new KeyPlan(size.records, size.keys)
  const topic = await node.createTopic(TOPIC, true)
  const startMs = monotonicMs()
  await appendInCalls(topic, plan.keyAt, VALUE, node.signal)
  figure('appended in', seconds(monotonicMs() - startMs))
  await node.quiet()
  figure('on disk', `keys ${mebibytes(node.folderBytes('keys'))}, log ${mebibytes(node.folderBytes('log'))}`)
  await measureLookUps(node, topic, plan, size)
  await measureStarts(node, plan)
}

async function measureLookUps(node: MeasuredNode, topic: Topic<Uint8Array>, plan: KeyPlan, size: Size): Promise<void> {
  // The writer keeps to the upper half of the keys, and look-ups to the lower one: they never find a young record.
  const setup: WriterSetup = {
    url: node.process.url,
    topic: TOPIC,
    recordsPerSecond: RECORDS_PER_SECOND,
    firstKey: size.keys / 2,
    endKey: size.keys,
  }
  const writer = await AskedProcess.start('../keys/writer-process.ts', setup, 'the writer')
  await using _writer = { [Symbol.asyncDispose]: () => writer.kill() }

  /** One look-up at a time, each of a key that was not read before. */
  const measure = async (what: string, count: number, lookUp: (number: number) => Promise<void>): Promise<void> => {
    const time = async (number: number): Promise<number> => {
      node.signal.throwIfAborted()
      const calledMs = monotonicMs()
      await lookUp(number)
      return monotonicMs() - calledMs
    }
    for (let number = count; number < count * (1 + WARM_UP_SHARE); number++) await time(number)
    const before = (await writer.ask({})) as WriterCount
    const samples: number[] = []
    for (let number = 0; number < count; number++) samples.push(await time(number))
    const after = (await writer.ask({})) as WriterCount
    const rate = (1_000 * (after.acknowledged - before.acknowledged)) / (after.atMs - before.atMs)
    const [p50, p99] = [0.5, 0.99].map(share => threeDigits(percentile(samples, share)))
    figure(what, `p50 ${p50} ms, p99 ${p99} ms of ${grouped(count)}, beside ${grouped(rate)} appended records/s`)
  }

  await measure('latest', size.lookUps, number => checkLatest(topic, plan, plan.historyKeys + number))
  await measure('latest of an absent key', size.lookUps, number => checkLatest(topic, plan, size.keys + number))
  await measure(`history of a key of ${HISTORY_RECORDS} records`, size.histories, key => checkHistory(topic, plan, key))
  figure('memory of the node under this load', mebibytes(node.residentBytes))
}

async function checkLatest(topic: Topic<Uint8Array>, plan: KeyPlan, key: number): Promise<void> {
  assertNewest(plan, key, (await topic.latest(keyOf(key)))?.offset)
}

function assertNewest({ newest }: KeyPlan, key: number, offset: number | undefined): void {
  if (offset !== newest[key]) throw new Error(`the newest record of ${keyOf(key)} is ${newest[key]}, not ${offset}`)
}

async function checkHistory(topic: Topic<Uint8Array>, { keyAt }: KeyPlan, key: number): Promise<void> {
  const offsets: number[] = []
  for await (const { records } of topic.read({ key: keyOf(key), from: 'earliest' }))
    for (const { offset } of records) offsets.push(offset)
  const isRight = offsets.every((offset, at) => keyAt[offset] === key && offset > (offsets[at - 1] ?? -1))
  if (!isRight || offsets.length !== HISTORY_RECORDS)
    throw new Error(`the history of ${keyOf(key)} is wrong: offsets ${offsets.join(', ')}`)
}

async function measureStarts(node: MeasuredNode, plan: KeyPlan): Promise<void> {
  const latest = async (topic: Topic<Uint8Array>) => ({ offset: (await topic.latest(keyOf(0)))?.offset })
  const measureIndexed = async (what: string): Promise<void> =>
    assertNewest(plan, 0, (await measureStart(node, what, latest)).offset)

  await node.process.crash()
  await measureIndexed('start to the first latest, after kill -9')
  await node.process.stop()
  await measureIndexed('the same after a stop')
  await node.process.stop()
  rmSync(join(node.process.layout.dataDir, 'keys'), { recursive: true })
  await measureIndexed('the same after keys/ was deleted')

  await node.client.topics.alter(TOPIC, { keys: false })
  await node.process.stop()
  await measureStart(node, 'start to the first read, without the index', async topic => {
    await using read = topic.read({ from: 'earliest', batchBytesMax: 1_024 })
    return await read.next()
  })
}

/** Starts the node, and asks until it answers. Each attempt has a new client, so that none has learnt to wait long. */
async function measureStart<T extends object>(
  node: MeasuredNode,
  what: string,
  ask: (topic: Topic<Uint8Array>) => Promise<T>,
): Promise<T> {
  const attempt = async (): Promise<T> => {
    await using client = connect(node.process.url, { connectTimeoutMs: 200 })
    return await ask(client.topic(TOPIC, { value: bytes }))
  }
  const startMs = monotonicMs()
  await node.process.restart()
  const readyMs = monotonicMs() - startMs
  const answer = await waitFor(attempt, { what, timeoutMs: TIMEOUT_MS, signal: node.signal })
  const time = `${seconds(monotonicMs() - startMs)} (ready after ${seconds(readyMs)})`
  figure(what, `${time}, processor ${seconds(await node.quiet())}, memory ${mebibytes(node.residentBytes)}`)
  return answer
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(2)} s`
}
