/** Measures an archiver beside three nodes under load, and fetches what it has stored. */
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { bytes, type Topic } from '@millrace/client'
import { startCluster, type TestCluster, temporaryFolder } from '@millrace/testkit'
import { builtCli } from './built-program.ts'
import { mebibytes } from './catch-up/promises.ts'
import { describeMachine } from './peers/report.ts'
import { print } from './print.ts'
import { grouped, median, percentile, threeDigits } from './statistics.ts'
import { untilInterrupted } from './until-interrupted.ts'

const VALUE = randomBytes(1_000)
const CALL = Array.from({ length: 100 }, () => ({ value: VALUE }))
const CALLS_IN_FLIGHT = 16
const PAGE_MS = 500

interface Bench {
  readonly cluster: TestCluster
  readonly topic: Topic<Uint8Array>
  readonly folder: string
  readonly address: string
  readonly signal: AbortSignal
}

/** `pnpm bench archive [--quick] [--address ARCHIVE]` */
export async function benchArchive(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: { quick: { type: 'boolean' }, address: { type: 'string' } },
  })
  const [bytesTotal, turns, partitions] = values.quick ? [200e6, 1, 100] : [2e9, 3, 1_000]
  print(describeMachine())
  await untilInterrupted(async signal => {
    using temporary = temporaryFolder('archive')
    const folder = temporary.path
    writeFileSync(join(folder, 'key'), randomBytes(32).toString('base64'))
    const address = `${values.address ?? pathToFileURL(folder).href}/${Date.now()}`
    const { LocalCluster } = await builtCli()
    for (const [nodes, measure] of [
      [3, (bench: Bench) => besideAppends(bench, turns)],
      [1, (bench: Bench) => fetchAndCreate(bench, bytesTotal)],
      [1, (bench: Bench) => manyPartitions(bench, partitions)],
    ] as const) {
      await using cluster = await startCluster({ nodes, secure: false, processes: LocalCluster })
      await using client = cluster.connect()
      await client.topics.create('load', { partitions: 3, retentionBytes: 8e9 })
      const topic = client.topic('load', { value: bytes })
      await measure({ cluster, topic, folder, address: `${address}/${randomBytes(4).toString('hex')}`, signal })
    }
  })
}

/** Starts the built command. `peakBytes` is its largest resident size. */
async function start({ cluster, folder, signal }: Bench, ...args: readonly string[]) {
  const { file, args: all } = (await builtCli()).millrace('backup', ...args)
  const child = spawn(file, all, { cwd: folder, env: { ...process.env, ...cluster.env }, signal })
  const seen = { stdout: '', stderr: '', peakBytes: 0 }
  for (const name of ['stdout', 'stderr'] as const)
    child[name].on('data', text => {
      seen[name] += text
    })
  const timer = setInterval(() => {
    if (child.exitCode !== null) return
    const kibibytes = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1] ?? 0
    seen.peakBytes = Math.max(seen.peakBytes, 1_024 * Number(kibibytes))
  }, 100)
  const ended = once(child, 'close').then(([code]) => {
    if (code !== 0) throw new Error(`backup ${args[0]} has failed: ${seen.stderr}`)
    return seen
  })
  return { seen, ended: ended.finally(() => clearInterval(timer)), child }
}

async function follow(bench: Bench) {
  const archiver = await start(bench, 'follow', bench.address, '--key-file', 'key')
  while (!archiver.seen.stderr.includes('can be restored')) await Promise.race([sleep(PAGE_MS), archiver.ended])
  return () => {
    archiver.child.kill()
    return archiver.ended
  }
}

/** Appends at a rate of calls per second, or as fast as possible. @returns the latency of each call */
async function load({ topic, signal }: Bench, isOver: (calls: number) => boolean, rate?: number): Promise<number[]> {
  const latencies: number[] = []
  const startMs = performance.now()
  let calls = 0
  const lane = async (): Promise<void> => {
    while (!isOver(calls) && !signal.aborted) {
      // A late call counts from the time when it was due.
      const dueMs = rate === undefined ? performance.now() : startMs + (1_000 * calls) / rate
      calls++
      if (dueMs > performance.now()) await sleep(dueMs - performance.now())
      await topic.appendMany(CALL)
      latencies.push(performance.now() - dueMs)
    }
  }
  await Promise.all(Array.from({ length: CALLS_IN_FLIGHT }, lane))
  return latencies
}

async function timed(bench: Bench, seconds: number, rate?: number): Promise<{ rate: number; p99: number }> {
  const startMs = performance.now()
  const latencies = await load(bench, () => performance.now() - startMs > 1_000 * seconds, rate)
  return { rate: (1_000 * latencies.length) / (performance.now() - startMs), p99: percentile(latencies, 0.99) }
}

async function besideAppends(bench: Bench, turns: number): Promise<void> {
  await timed(bench, 2)
  const half = (await timed(bench, 4)).rate / 2
  const results = { without: [] as { rate: number; p99: number }[], with: [] as { rate: number; p99: number }[] }
  let [oldestMs, peakBytes] = [0, 0]
  for (let turn = 0; turn < turns; turn++) {
    results.without.push(await timed(bench, 10, half))
    const stop = await follow(bench)
    const loaded = timed(bench, 25, half)
    oldestMs = Math.max(oldestMs, await oldestRecoveryPoint(bench, loaded))
    results.with.push(await loaded)
    peakBytes = Math.max(peakBytes, (await stop()).peakBytes)
  }
  for (const [name, runs] of Object.entries(results)) {
    const rate = grouped(CALL.length * median(runs.map(run => run.rate)))
    const p99 = runs.map(run => run.p99).sort((a, b) => a - b)
    print(`${name} an archiver: ${rate} records/s of 1 kB; p99 ${p99.map(threeDigits).join(', ')} ms`)
  }
  print(`recovery point at most ${threeDigits(oldestMs / 1_000)} s old; the archiver took ${mebibytes(peakBytes)}`)
}

/** The largest age of the newest restorable cut while `work` runs. */
async function oldestRecoveryPoint({ address, signal }: Bench, work: Promise<unknown>): Promise<number> {
  const { listArchive, openArchive } = await import('@millrace/broker/archive')
  const { store } = await openArchive(address)
  // The cut of the full copy is older than the load.
  const startMs = Date.now()
  let oldestMs = 0
  while ((await Promise.race([work, sleep(PAGE_MS)])) === undefined) {
    const times = (await listArchive(store, signal)).series.map(({ to }) => (to ? Date.parse(to) : 0))
    oldestMs = Math.max(oldestMs, Date.now() - Math.max(startMs, ...times))
  }
  return oldestMs
}

async function fetchAndCreate(bench: Bench, bytesTotal: number): Promise<void> {
  const key = ['--key-file', 'key']
  const fill = () => load(bench, calls => calls * CALL.length * VALUE.length >= bytesTotal)
  const measure = async (size: number, ...args: readonly string[]): Promise<void> => {
    const startMs = performance.now()
    const { peakBytes } = await (await start(bench, ...args)).ended
    const seconds = threeDigits((performance.now() - startMs) / 1_000)
    print(`${args[0]} of ${mebibytes(size)}: ${seconds} s, in ${mebibytes(peakBytes)}`)
    rmSync(join(bench.folder, 'backup'), { recursive: true, force: true })
  }
  await fill()
  await measure(bytesTotal, 'create', '--out', 'backup')
  await measure(bytesTotal, 'follow', bench.address, '--once', ...key)
  await measure(bytesTotal, 'fetch', bench.address, '--out', 'backup', ...key)
  await fill()
  await measure(2 * bytesTotal, 'follow', bench.address, '--once', ...key)
}

async function manyPartitions(bench: Bench, partitions: number): Promise<void> {
  await using client = bench.cluster.connect()
  const names = Array.from({ length: partitions / 100 }, (_, at) => `wide-${at}`)
  for (const name of names) await client.topics.create(name, { partitions: 100 })
  const records = Array.from({ length: 100 }, (_, partition) => ({ partition, value: VALUE }))
  const stop = await follow(bench)
  const change = async (): Promise<true> => {
    for (let round = 0; round < 6; round++, await sleep(4_000))
      for (const name of names) await client.topic(name, { value: bytes }).appendMany(records)
    return true
  }
  const oldestMs = await oldestRecoveryPoint(bench, change())
  const taken = `the archiver took ${mebibytes((await stop()).peakBytes)}`
  print(
    `${grouped(partitions)} changing partitions: recovery point at most ${threeDigits(oldestMs / 1_000)} s old; ${taken}`,
  )
}
