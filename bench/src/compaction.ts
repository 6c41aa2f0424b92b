/** Appends changes of many keys at a fixed rate, with and without compaction in turn, and compares latency and disk space. */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { setFlagsFromString } from 'node:v8'
import { Histogram } from '@millrace/cli/bench'
import { bytes, type Topic } from '@millrace/client'
import { collectYoungBuffersFirst } from '@millrace/client/v8'
import { startCluster } from '@millrace/testkit'
import { builtCli } from './built-program.ts'
import { mebibytes } from './catch-up/promises.ts'
import { describeMachine } from './peers/report.ts'
import { print } from './print.ts'
import { grouped } from './statistics.ts'
import { storedBytes } from './stored-files.ts'
import { untilInterrupted } from './until-interrupted.ts'

const TOPIC = 'state'
const KEY_BYTES = 12
const VALUE_BYTES = 188
const CALL_RECORDS = 500
const LOOK_UPS = 2_000
/** The turns without compaction are shorter. They run before and after, so their difference shows the noise of the machine. */
const BASELINE_SHARE = 0.05
/** Coprime to the number of keys, so that each round changes every key once, in a scattered order. */
const KEY_STEP = 7_919

const utf8 = new TextEncoder()

interface Load {
  readonly nodes: number
  readonly keys: number
  readonly changes: number
  /** Records a second. */
  readonly rate: number
  readonly segmentBytesMax: string
}

/** `pnpm bench soak --compact [--changes 100] [--rate 50000] [--one-node] [--quick]` */
export async function benchCompaction(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      changes: { type: 'string' },
      rate: { type: 'string' },
      'one-node': { type: 'boolean' },
      quick: { type: 'boolean' },
    },
  })
  const numbers = { changes: Number(values.changes ?? (values.quick ? 10 : 100)), rate: Number(values.rate ?? 50_000) }
  for (const name of ['changes', 'rate'] as const) {
    if (Number.isSafeInteger(numbers[name]) && numbers[name] > 0) continue
    process.stderr.write(`bench soak: --${name} must be a positive whole number, not "${values[name]}"\n`)
    process.exitCode = 2
    return
  }
  const size = values.quick ? { keys: 20_000, segmentBytesMax: '2MiB' } : { keys: 1_000_000, segmentBytesMax: '128MiB' }
  const load = { ...size, ...numbers, nodes: values['one-node'] ? 1 : 3 }
  const baseline = { ...load, changes: Math.ceil(load.changes * BASELINE_SHARE) }
  collectYoungBuffersFirst()
  // After one burst, V8 would allocate all records as old objects, and the client's pauses would decide the percentiles.
  setFlagsFromString('--no-allocation-site-pretenuring')
  print(describeMachine())
  print(`${grouped(load.keys)} keys, at ${grouped(load.rate)} records/s, with replication ${load.nodes}`)
  await untilInterrupted(async signal => {
    await measure('all', baseline, signal)
    await measure('latest', load, signal)
    await measure('all', baseline, signal)
  })
}

async function measure(keep: 'all' | 'latest', load: Load, signal: AbortSignal): Promise<void> {
  const settings = { 'storage.segmentBytesMax': load.segmentBytesMax }
  await using cluster = await startCluster({ nodes: load.nodes, processes: (await builtCli()).LocalCluster, settings })
  await using client = cluster.connect()
  const liveBytes = load.keys * (KEY_BYTES + VALUE_BYTES)
  // Without compaction, retention keeps the disk from filling up.
  await client.topics.create(TOPIC, {
    partitions: 1,
    keys: true,
    keep,
    retentionBytes: keep === 'all' ? 2 * liveBytes : 0,
  })
  const topic = client.topic(TOPIC, { key: bytes, value: bytes })
  print(`keep ${keep}, ${load.changes} changes, in ${Math.ceil((load.keys * (load.changes + 1)) / load.rate)} s:`)
  const appended = appendAll(topic, load, signal)
  let peakBytes = 0
  while ((await Promise.race([appended, sleep(500)])) === undefined)
    peakBytes = Math.max(peakBytes, await storedBytes(cluster.nodes[0]!.layout.dataDir))
  print(`  appends: ${percentiles(await appended)}`)
  print(`  latest: ${percentiles(await lookUp(topic, load))}`)
  if (keep === 'all') return
  print(`  disk of a node, at most: ${mebibytes(peakBytes)}, ${(peakBytes / liveBytes).toFixed(2)} times the live size`)
  await readBack(topic, load)
}

/** Each latency counts from the time at which the call was due. The round that creates the keys warms up. */
async function appendAll(
  topic: Topic<Uint8Array, Uint8Array>,
  { keys, changes, rate }: Load,
  signal: AbortSignal,
): Promise<Histogram> {
  // The client shares the processors with the nodes, so it encodes the keys only once.
  const keyBytes = new Uint8Array(keys * KEY_BYTES)
  for (let i = 0; i < keys; i++) utf8.encodeInto(keyOf((i * KEY_STEP) % keys), keyBytes.subarray(i * KEY_BYTES))
  const latencies = new Histogram()
  const calls: Promise<void>[] = []
  const startMs = performance.now()
  for (let sent = 0; sent < keys * (changes + 1); sent += CALL_RECORDS) {
    const dueMs = startMs + (1_000 * sent) / rate
    const waitMs = dueMs - performance.now()
    if (waitMs > 0) await sleep(waitMs, undefined, { signal })
    const value = valueIn(Math.floor(sent / keys))
    const records = Array.from({ length: CALL_RECORDS }, (_, i) => {
      const at = ((sent + i) % keys) * KEY_BYTES
      return { key: keyBytes.subarray(at, at + KEY_BYTES), value }
    })
    calls.push(
      topic.appendMany(records).then(() => {
        if (sent >= keys) latencies.record(Math.max(0, performance.now() - dueMs))
      }),
    )
    if (calls.length > rate / CALL_RECORDS) await calls.shift()
  }
  await Promise.all(calls)
  return latencies
}

/** The first half of the look-ups warms up. */
async function lookUp(topic: Topic<Uint8Array, Uint8Array>, { keys, changes }: Load): Promise<Histogram> {
  const newest = valueIn(changes)
  const latencies = new Histogram()
  for (let i = 0; i < LOOK_UPS; i++) {
    const key = keyOf(Math.floor(Math.random() * keys))
    const startMs = performance.now()
    const record = await topic.latest(utf8.encode(key))
    if (i >= LOOK_UPS / 2) latencies.record(performance.now() - startMs)
    if (record === undefined || !newest.equals(record.value)) throw new Error(`${key} does not have its newest value`)
  }
  return latencies
}

async function readBack(topic: Topic<Uint8Array, Uint8Array>, { keys, changes }: Load): Promise<void> {
  const newest = valueIn(changes)
  const current = new Set<string>()
  const startMs = performance.now()
  let count = 0
  for await (const { records } of topic.read({ from: 'earliest' })) {
    count += records.length
    for (const { key, value } of records) if (newest.equals(value)) current.add(Buffer.from(key!).toString())
  }
  if (current.size !== keys) throw new Error(`only ${current.size} of ${keys} keys have their newest value`)
  print(`  read back: ${grouped(count)} records in ${((performance.now() - startMs) / 1_000).toFixed(1)} s`)
}

function keyOf(number: number): string {
  return String(number).padStart(KEY_BYTES, 'k')
}

function valueIn(round: number): Buffer {
  return Buffer.from(String(round).padEnd(VALUE_BYTES, '.'))
}

function percentiles(latencies: Histogram): string {
  const { p50Ms, p99Ms } = latencies.summary()
  return `p50 ${p50Ms.toFixed(1)} ms, p99 ${p99Ms.toFixed(1)} ms`
}
