/** From the time at which a chunk is due to its reader, and the processor time for it: one system after the other, each alone. */
import { join } from 'node:path'
import { describeFaults } from '@millrace/cli/bench'
import { figure } from '../catch-up/promises.ts'
import { DiskProbe } from '../peers/disk-probe.ts'
import { cpuMsOf } from '../peers/process-figures.ts'
import { print } from '../print.ts'
import { grouped, percentile, threeDigits } from '../statistics.ts'
import { ACTIVE_SESSIONS, ChunkPlan } from './chunk-plan.ts'
import { type Delivered, runLoad } from './load.ts'
import type { StreamOptions, SystemName } from './options.ts'
import { installProbes, scratchFolder } from './scratch.ts'
import { ServerProfiles } from './server-profiles.ts'
import { startMillrace } from './systems/millrace.ts'
import { startReferenceServer } from './systems/reference.ts'
import { startResumableStream } from './systems/resumable-stream.ts'
import type { Server, StartSystem, System } from './systems/system.ts'

const START: Readonly<Record<SystemName, StartSystem>> = {
  millrace: setup => startMillrace(setup, 3, 'protocol'),
  'millrace-sdk': setup => startMillrace(setup, 3, 'sdk'),
  'millrace-single': setup => startMillrace(setup, 1, 'protocol'),
  'durable-streams': startReferenceServer,
  'resumable-stream': startResumableStream,
}

const SESSIONS = { full: 1_000, quick: 100, warmUp: 100 }
const WARM_UP_SECONDS_MAX = 15
const DISK_PROBE_WRITES = 100
const EXIT_FAILED = 1

export async function measureLatency(options: StreamOptions, signal: AbortSignal): Promise<void> {
  const plan = planOf(options.quick ? SESSIONS.quick : SESSIONS.full, options)
  const pace = `${ACTIVE_SESSIONS} at a time with ${options.rate / ACTIVE_SESSIONS} chunks a second`
  print(`\nlatency: ${grouped(plan.sessions)} sessions with a reader each, ${pace}, for ${options.seconds} s`)
  if (options.profile !== undefined) print('profiling slows the servers: the shares count, the figures do not')
  for (const name of options.systems) {
    try {
      await measureSystem(name, plan, options, signal)
    } catch (error) {
      if (signal.aborted) throw error
      print(`\n${name}: failed: ${(error as Error).message}`)
      process.exitCode = EXIT_FAILED
    }
  }
}

function planOf(sessions: number, { seconds, rate }: Pick<StreamOptions, 'seconds' | 'rate'>): ChunkPlan {
  return new ChunkPlan(sessions, Math.ceil((seconds * rate) / sessions), rate)
}

async function measureSystem(
  name: SystemName,
  plan: ChunkPlan,
  options: StreamOptions,
  signal: AbortSignal,
): Promise<void> {
  await using stack = new AsyncDisposableStack()
  const folder = scratchFolder(options.dir, stack)
  const profiling = options.profile === undefined ? undefined : { out: options.profile, probes: installProbes(stack) }
  const system = await START[name]({ folder, options, stack, signal })
  if ('notRun' in system) return print(`\n${name}: not run: ${system.notRun}`)
  print(`\n${name}: ${system.description}`)
  figure('durable when the reader has it', system.durable)
  const disk = stack.use(new DiskProbe(join(folder, 'disk-probe')))
  disk.measure(DISK_PROBE_WRITES)
  figure('a sync of this disk', `p50 ${threeDigits(disk.latency.p50Ms)} ms`)

  const warmUp = planOf(SESSIONS.warmUp, { ...options, seconds: Math.min(options.seconds, WARM_UP_SECONDS_MAX) })
  const warmedUp = await runLoad(system, 'warm-up', warmUp, signal)
  if (hasFaults(warmedUp)) throw new Error(`while warming up: ${describeFaults(warmedUp.faults)}`)

  const servers = await system.servers()
  const profiles = profiling && new ServerProfiles(profiling.probes, profiling.out, name, servers)
  const pids = [process.pid, ...servers.map(server => server.pid)]
  let cpuMs: number[] = []
  const delivered = await runLoad(system, 'chat', plan, signal, {
    async begin() {
      await profiles?.start()
      cpuMs = pids.map(pid => cpuMsOf([pid]))
    },
    async end() {
      cpuMs = pids.map((pid, at) => cpuMsOf([pid]) - cpuMs[at]!)
      await profiles?.stop()
    },
  })

  const [generatorUs = 0, ...serverUs] = cpuMs.map(ms => (1_000 * ms) / plan.chunks)
  const serversUs = serverUs.reduce((sum, us) => sum + us, 0)
  const each = servers.map((server, at) => `${server.name}: ${grouped(serverUs[at]!)}`).join(', ')
  figure('from append to reader', percentiles(delivered.latenciesMs))
  figure('  of that in the load generator', percentiles(delivered.generatorDelaysMs))
  figure('processor time for each chunk', `${grouped(serversUs + generatorUs)} µs`)
  figure('  servers', `${grouped(serversUs)} µs (${each})`)
  figure('  writers and readers', `${grouped(generatorUs)} µs`)
  figure(`check of ${grouped(plan.chunks)} chunks`, describeFaults(delivered.faults))
  if (await haveRolesChanged(system, servers)) figure('disturbed', 'the leaders have changed during the measurement')
  if (hasFaults(delivered)) process.exitCode = EXIT_FAILED
  if (profiles !== undefined) print(profiles.tables(plan.chunks).join('\n'))
}

async function haveRolesChanged(system: System, before: readonly Server[]): Promise<boolean> {
  return (await system.servers()).some((server, at) => server.name !== before[at]?.name)
}

function hasFaults({ faults }: Delivered): boolean {
  return Object.values(faults).some(count => count > 0)
}

function percentiles(samplesMs: number[]): string {
  return `p50 ${threeDigits(percentile(samplesMs, 0.5))} ms, p99 ${threeDigits(percentile(samplesMs, 0.99))} ms`
}
