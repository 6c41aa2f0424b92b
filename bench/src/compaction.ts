/** Appends changes of many keys at a fixed rate, without compaction and then with it, and compares latency and disk space. */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Histogram } from '@millrace/cli/bench'
import { type Topic, text } from '@millrace/client'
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
const RECORDS_PER_SECOND = 50_000
const CALL_RECORDS = 500
const LOOK_UPS = 1_000
/** Coprime to the number of keys, so that each round changes every key once, in a scattered order. */
const KEY_STEP = 7_919

interface Load {
  readonly nodes: number
  readonly keys: number
  readonly changes: number
  readonly segmentBytesMax: string
}

/** `pnpm bench soak --compact [--changes 100] [--one-node] [--quick]` */
export async function benchCompaction(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: { changes: { type: 'string' }, 'one-node': { type: 'boolean' }, quick: { type: 'boolean' } },
  })
  const changes = Number(values.changes ?? (values.quick ? 10 : 100))
  if (!Number.isSafeInteger(changes) || changes < 1) {
    process.stderr.write(`bench soak: --changes must be a positive whole number, not "${values.changes}"\n`)
    process.exitCode = 2
    return
  }
  const size = values.quick ? { keys: 20_000, segmentBytesMax: '2MiB' } : { keys: 1_000_000, segmentBytesMax: '128MiB' }
  const nodes = values['one-node'] ? 1 : 3
  print(describeMachine())
  print(
    `${grouped(size.keys)} keys change ${changes} times, at ${grouped(RECORDS_PER_SECOND)} records/s, with replication ${nodes}`,
  )
  await untilInterrupted(async signal => {
    for (const keep of ['all', 'latest'] as const) await measure(keep, { ...size, changes, nodes }, signal)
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
  const topic = client.topic(TOPIC, { value: text })
  const appended = appendAll(topic, load, signal)
  let peakBytes = 0
  while ((await Promise.race([appended, sleep(500)])) === undefined)
    peakBytes = Math.max(peakBytes, await storedBytes(cluster.nodes[0]!.layout.dataDir))
  print(`keep ${keep}:`)
  print(`  appends: ${percentiles(await appended)}`)
  print(`  disk of a node, at most: ${mebibytes(peakBytes)}, ${(peakBytes / liveBytes).toFixed(1)} times the live size`)
  print(`  latest: ${percentiles(await lookUp(topic, load))}`)
  if (keep === 'latest') await readBack(topic, load)
}

/** Each latency counts from the time at which the call was due. The first second warms up. */
async function appendAll(topic: Topic<string>, { keys, changes }: Load, signal: AbortSignal): Promise<Histogram> {
  const latencies = new Histogram()
  const calls: Promise<void>[] = []
  const startMs = performance.now()
  for (let sent = 0; sent < keys * changes; sent += CALL_RECORDS) {
    const dueMs = startMs + (1_000 * sent) / RECORDS_PER_SECOND
    const waitMs = dueMs - performance.now()
    if (waitMs > 0) await sleep(waitMs, undefined, { signal })
    const value = valueIn(Math.floor(sent / keys))
    const records = Array.from({ length: CALL_RECORDS }, (_, i) => ({
      key: keyOf(((sent + i) * KEY_STEP) % keys),
      value,
    }))
    calls.push(
      topic.appendMany(records).then(() => {
        if (sent >= RECORDS_PER_SECOND) latencies.record(Math.max(0, performance.now() - dueMs))
      }),
    )
    if (calls.length > RECORDS_PER_SECOND / CALL_RECORDS) await calls.shift()
  }
  await Promise.all(calls)
  return latencies
}

async function lookUp(topic: Topic<string>, { keys, changes }: Load): Promise<Histogram> {
  const latencies = new Histogram()
  for (let i = 0; i < LOOK_UPS; i++) {
    const key = keyOf(Math.floor(Math.random() * keys))
    const startMs = performance.now()
    const record = await topic.latest(key)
    latencies.record(performance.now() - startMs)
    if (record?.value !== valueIn(changes - 1)) throw new Error(`${key} does not have its newest value`)
  }
  return latencies
}

async function readBack(topic: Topic<string>, { keys, changes }: Load): Promise<void> {
  const newest = valueIn(changes - 1)
  const current = new Set<unknown>()
  const startMs = performance.now()
  let count = 0
  for await (const { records } of topic.read({ from: 'earliest' })) {
    count += records.length
    for (const { key, value } of records) if (value === newest) current.add(key)
  }
  if (current.size !== keys) throw new Error(`only ${current.size} of ${keys} keys have their newest value`)
  print(`  read back: ${grouped(count)} records in ${((performance.now() - startMs) / 1_000).toFixed(1)} s`)
}

function keyOf(number: number): string {
  return String(number).padStart(KEY_BYTES, 'k')
}

function valueIn(round: number): string {
  return String(round).padEnd(VALUE_BYTES, '.')
}

function percentiles(latencies: Histogram): string {
  const { p50Ms, p99Ms } = latencies.summary()
  return `p50 ${p50Ms.toFixed(1)} ms, p99 ${p99Ms.toFixed(1)} ms`
}
