/**
 * Millrace beside other replicated logs, and beside what disk and sockets do without one: the same workloads on the same
 * machine in turns, A-B-A-B, every record checked. docs/internals/performance.md says what the columns mean.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClientHandle, type OrderEvents } from './peers/client-handle.ts'
import type { Cluster, PeerSettings, StartCluster } from './peers/cluster.ts'
import { type Contest, contestsOf, type Entry } from './peers/contests.ts'
import { limitDisk, NoDiskLimit } from './peers/disk-limit.ts'
import { DiskProbe } from './peers/disk-probe.ts'
import { type PeerOptions, peerOptions } from './peers/options.ts'
import type { Durability, Measured, Metered, SystemName } from './peers/orders.ts'
import { forgetPeaks, monotonicMs, peakRssBytes, untilCalm } from './peers/process-figures.ts'
import { type Block, describeMachine, faultsOf, markdown, type Report } from './peers/report.ts'
import type { Row, Turn } from './peers/row.ts'
import { startBareCluster } from './peers/servers/bare.ts'
import { startBullMq } from './peers/servers/bullmq.ts'
import { startKafkaCluster } from './peers/servers/kafka.ts'
import { startKafkaPorts, startMillraceCluster, startSecureCluster } from './peers/servers/millrace.ts'
import { startNatsCluster } from './peers/servers/nats.ts'
import { untilInterrupted } from './until-interrupted.ts'

const START: Readonly<Record<SystemName, StartCluster>> = {
  millrace: startMillraceCluster,
  secure: startSecureCluster,
  'kafka-port': startKafkaPorts,
  bare: startBareCluster,
  nats: startNatsCluster,
  kafka: startKafkaCluster,
  bullmq: startBullMq,
}

const PROBE_WRITES = { full: 200, quick: 30 }
/** Records flow for so long before their leader is killed. */
const BEFORE_KILL_MS = 1_000
const EXIT_FAILED = 1

interface Contestant {
  readonly system: SystemName
  readonly cluster: Cluster
  /** Another one when a turn has failed: nobody knows what the one before was still doing. */
  client: ClientHandle
}

/** Systems that run, and for the others why not. */
type Contestants = ReadonlyMap<SystemName, Contestant | string>

/** A system that is installed and does not start: its own words say more than a stack. */
class StartError extends Error {}

/** `pnpm bench peers [--systems …] [--workloads …] [--durability …] [--only REGEX] [--quick] [--turns N] [--peers DIR] [--dir FOLDER] [--json FILE]` */
export async function benchPeers(args: readonly string[]): Promise<void> {
  let options: PeerOptions
  try {
    options = peerOptions(args)
  } catch (error) {
    process.stderr.write(`bench peers: ${(error as Error).message}\n`)
    process.exitCode = 2
    return
  }
  await untilInterrupted(async signal => {
    try {
      await run(options, signal)
    } catch (error) {
      if (signal.aborted || !(error instanceof StartError)) throw error
      progress(`bench peers: ${error.message}`)
      process.exitCode = EXIT_FAILED
    }
  })
}

async function run(options: PeerOptions, signal: AbortSignal): Promise<void> {
  await using stack = new AsyncDisposableStack()
  const folder = mkdtempSync(join(options.dir, 'millrace-peers-'))
  stack.defer(() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }))
  const startedAt = new Date().toISOString()
  const probe = stack.use(new DiskProbe(join(folder, 'probe')))
  const versions: Record<string, string> = {}
  const blocks: Block[] = []
  let report: Report | undefined
  for (const durability of options.durabilities) {
    const own = join(folder, durability)
    mkdirSync(own)
    const rows = await measureAll(options, durability, { folder: own, probe, versions }, signal)
    if (rows.length === 0) continue
    blocks.push({ durability, rows })
    report = {
      startedAt,
      turns: options.turns,
      quick: options.quick,
      versions,
      machine: describeMachine(),
      fsync: probe.latency,
      blocks,
    }
    // After each block: the next one takes long, and may be interrupted.
    if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(report, undefined, 2)}\n`)
  }
  if (report !== undefined) process.stdout.write(markdown(report))
  if (blocks.some(({ rows }) => rows.some(isBad))) process.exitCode = EXIT_FAILED
}

interface Bench {
  readonly folder: string
  readonly probe: DiskProbe
  /** By system, filled in here. */
  readonly versions: Record<string, string>
}

/** All contests with systems that acknowledge like that, started for them. */
async function measureAll(
  options: PeerOptions,
  durability: Durability,
  { folder, probe, versions }: Bench,
  signal: AbortSignal,
): Promise<readonly Row[]> {
  await using stack = new AsyncDisposableStack()
  const again = durability !== options.durabilities[0]
  // Bare processes acknowledge in one way only.
  const systems = options.systems.filter(system => !(again && system === 'bare'))
  const contests = contestsOf(options.workloads, systems, { quick: options.quick, again })
  if (contests.length === 0) return []
  const contestants = await startAll(systems, { ...options.peers, durability }, folder, stack, signal)
  for (const [system, contestant] of contestants)
    versions[system] = typeof contestant === 'string' ? `not run: ${contestant}` : contestant.cluster.version
  const rows: Row[] = []
  for (const contest of contests) {
    probe.measure(options.quick ? PROBE_WRITES.quick : PROBE_WRITES.full)
    rows.push(...(await hold(contest, contestants, options, signal)))
  }
  return rows
}

/** A record that is not as it should be, or a system that could not go on; one that is not installed is no failure. */
function isBad(row: Row): boolean {
  const { lost, duplicated, reordered, foreign } = faultsOf(row)
  const disorder = promisesOrder(row) ? reordered : 0
  const repeated = mayRepeat(row) ? 0 : duplicated
  return lost + repeated + foreign + disorder > 0 || row.failed === true
}

/**
 * Kafka's members handle their uncommitted records again when another member joins. A producer that is not
 * idempotent may store a record twice when it retries after a failover.
 */
function mayRepeat({ system, way, workload }: Row): boolean {
  return (workload === 'join' && isKafkaClient(system)) || (workload === 'failover' && !isIdempotent(system, way))
}

/** Where it is not, records out of order are shown, and are no failure. */
function promisesOrder({ system, way, workload }: Row): boolean {
  // Order per key, with several workers.
  if (workload === 'workers' || workload === 'chains' || workload === 'join')
    return system === 'millrace' || system === 'secure'
  return isIdempotent(system, way)
}

/** Kafka's JavaScript producers are not idempotent, and keep several requests in flight. */
function isIdempotent(system: SystemName, way: string): boolean {
  return !isKafkaClient(system) || way.startsWith('java')
}

function isKafkaClient(system: SystemName): boolean {
  return system === 'kafka' || system === 'kafka-port'
}

async function startAll(
  systems: readonly SystemName[],
  settings: PeerSettings,
  folder: string,
  stack: AsyncDisposableStack,
  signal: AbortSignal,
): Promise<Contestants> {
  const contestants = new Map<SystemName, Contestant | string>()
  for (const system of systems) {
    signal.throwIfAborted()
    progress(`starting ${system}`)
    const own = join(folder, system)
    mkdirSync(own)
    const cluster = await START[system](own, settings).catch(error => {
      throw new StartError(`${system} cannot be started: ${(error as Error).message}`, { cause: error })
    })
    if ('notRun' in cluster) {
      progress(`${system} is not run: ${cluster.notRun}`)
      contestants.set(system, cluster.notRun)
      continue
    }
    stack.use(cluster)
    const contestant: Contestant = { system, cluster, client: await connectTo(system, cluster, signal) }
    stack.defer(() => contestant.client.end())
    contestants.set(system, contestant)
  }
  return contestants
}

async function connectTo(system: SystemName, cluster: Cluster, signal: AbortSignal): Promise<ClientHandle> {
  const check = (): void => {
    for (const server of cluster.servers ?? []) server.check()
  }
  try {
    return await ClientHandle.start(cluster.client, check, signal)
  } catch (error) {
    if (signal.aborted) throw error
    const logs = (cluster.servers ?? []).map(server => `\n--- end of the log of ${server.name}\n${server.lastLines}`)
    throw new StartError(`${system} did not start: ${(error as Error).message}${logs.join('')}`, { cause: error })
  }
}

/** All entries in turns. One that fails takes no part in later turns. */
async function hold(
  contest: Contest,
  contestants: Contestants,
  { turns, only, dir }: PeerOptions,
  signal: AbortSignal,
): Promise<readonly Row[]> {
  const { workload, title } = contest
  const entries = contest.entries.filter(({ way }) => only.test(`${title}: ${way}`))
  const results = entries.map((entry): { turns: Turn[]; notRun?: string; failed?: boolean } => {
    const contestant = contestants.get(entry.system) as Contestant | string
    const notRun = typeof contestant === 'string' ? contestant : contestant.cluster.waysNotRun?.[entry.way]
    return notRun === undefined ? { turns: [] } : { turns: [], notRun }
  })
  for (let turn = 1; turn <= turns; turn++) {
    for (const [at, entry] of entries.entries()) {
      const result = results[at]!
      if (result.notRun !== undefined) continue
      progress(`${workload}, ${title}: ${entry.system}, ${entry.way} (${turn} of ${turns})`)
      try {
        result.turns.push(await takeTurn(entry, contestants, dir, signal))
      } catch (error) {
        if (signal.aborted) throw error
        result.notRun = (error as Error).message
        result.failed = !(error instanceof NoDiskLimit)
        progress(`${entry.system}: ${result.notRun}`)
        await renewClient(contestants.get(entry.system) as Contestant, signal)
      }
    }
  }
  return entries.map(({ system, way }, at) => ({ workload, title, system, way, ...results[at]! }))
}

async function renewClient(contestant: Contestant, signal: AbortSignal): Promise<void> {
  await contestant.client.end()
  contestant.client = await connectTo(contestant.system, contestant.cluster, signal)
}

async function takeTurn(entry: Entry, contestants: Contestants, dir: string, signal: AbortSignal): Promise<Turn> {
  const { cluster, client } = contestants.get(entry.system) as Contestant
  const metered: Metered = {
    servers: cluster.pids(),
    others: [...contestants.values()].flatMap(other =>
      typeof other === 'string' || other.cluster === cluster ? [] : other.cluster.pids(),
    ),
  }
  await untilCalm(metered.others, signal)
  forgetPeaks(metered.servers)
  using limit = new DisposableStack()
  const { diskWritesMax } = entry
  const events: OrderEvents = {}
  if (diskWritesMax !== undefined)
    events.window = async ({ edge }) => {
      if (edge === 'end') return limit.dispose()
      // The replicas that a majority does not need may still be created.
      await untilCalm(metered.servers, signal)
      limit.use(limitDisk(metered.servers, dir, diskWritesMax))
    }
  const measured =
    entry.order.type === 'failover'
      ? await failOver(entry, cluster, client, metered, signal)
      : await client.carryOut(entry.order, metered, signal, events)
  const peaks = cluster.pids().flatMap(pid => peakRssBytes(pid) ?? [])
  return { measured, peakRssBytes: peaks.length === 0 ? undefined : Math.max(...peaks) }
}

async function failOver(
  entry: Entry,
  cluster: Cluster,
  client: ClientHandle,
  metered: Metered,
  signal: AbortSignal,
): Promise<Measured> {
  let victim = 0
  const killLeader = async (node: number): Promise<number> => {
    victim = node
    await sleep(BEFORE_KILL_MS)
    const atMs = monotonicMs()
    await cluster.kill(node)
    return atMs
  }
  let measured: Measured
  try {
    measured = await client.carryOut(entry.order, metered, signal, { leading: killLeader })
  } finally {
    if (victim !== 0 && !signal.aborted) await cluster.restart(victim)
  }
  const { faults } = await client.carryOut({ type: 'verify' }, metered, signal)
  return { ...measured, faults }
}

function progress(text: string): void {
  process.stderr.write(`${text}\n`)
}
