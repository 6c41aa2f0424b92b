/** Shows whether nodes with a memory limit survive appends, a consumer group and an erasure at the same time. */
import { connect, MillraceError } from '@millrace/client'
import { mebibytes } from '../catch-up/promises.ts'
import { peakRssBytes } from '../peers/process-figures.ts'
import { print } from '../print.ts'
import { grouped } from '../statistics.ts'
import { type BuiltCluster, foundBuiltCluster } from './built-cluster.ts'
import { MemoryLimit, NoMemoryLimit } from './memory-limit.ts'
import { keyOf, PATIENT, ShapeLoad } from './shape-load.ts'
import { LARGE, type Shape } from './shapes.ts'

export interface LimitPlan {
  readonly limitsMib: readonly number[]
  /** Records that are appended before the erasure. */
  readonly fillRecords: number
}

const SHAPE: Shape = { name: '10,000 × 1 KiB/s, keys, a group', partitions: 3, appends: LARGE, keys: true, groups: 1 }
const POLL_MS = 2_000
const ERASURE_MS_MAX = 300_000

export async function measureSmallest({ limitsMib, fillRecords }: LimitPlan, signal: AbortSignal): Promise<void> {
  print(`each node under a memory limit: ${SHAPE.name}, and an erasure after ${grouped(fillRecords)} records`)
  for (const mib of limitsMib) {
    const outcome = await runLimited(mib * 1_048_576, fillRecords, signal).catch((error: unknown) => {
      if (error instanceof NoMemoryLimit) return `not run, ${error.message}`
      throw error
    })
    print(`  ${mib} MiB: ${outcome}`)
  }
}

async function runLimited(bytes: number, fillRecords: number, signal: AbortSignal): Promise<string> {
  // Declared first, so that the groups are removed after their nodes have ended.
  using groups = new DisposableStack()
  await using cluster = await foundBuiltCluster()
  const { nodes } = cluster.local
  const limits = nodes.map(({ node }) => groups.use(new MemoryLimit(`node-${node}`, bytes)))
  for (const [at, node] of nodes.entries()) await limits[at]!.spawn(() => node.start())
  const ended = new AbortController()
  for (const node of nodes) void node.describeEnd().then(reason => ended.abort(new Error(reason)))
  let phase = 'before the erasure'
  try {
    const stop = AbortSignal.any([signal, ended.signal])
    const records = await eraseUnderLoad(cluster, fillRecords, stop, () => {
      phase = 'during the erasure'
    })
    stop.throwIfAborted()
    const peak = mebibytes(Math.max(...nodes.map(({ pid }) => peakRssBytes(pid) ?? 0)))
    return `survived ${grouped(records)} records and the erasure; peak RSS ${peak}`
  } catch (error) {
    if (limits.some(limit => limit.hasKilled())) return `the kernel killed a node ${phase}`
    if (!(error instanceof MillraceError) || signal.aborted) throw error
    process.exitCode = 1
    return `no node was killed, but a call failed ${phase}: ${error.message}`
  }
}

/** @returns the number of records that were appended until the erasure was done */
async function eraseUnderLoad(
  { local }: BuiltCluster,
  fillRecords: number,
  signal: AbortSignal,
  onErasure: () => void,
): Promise<number> {
  await local.ready(signal)
  await using client = connect(local.urls, PATIENT)
  const load = await ShapeLoad.create(client, SHAPE)
  load.startWorkers()
  while (load.acknowledged < fillRecords) await load.run(POLL_MS, signal)
  onErasure()
  const erasing = AbortSignal.any([signal, AbortSignal.timeout(ERASURE_MS_MAX)])
  await load.topic.erase(keyOf(0), { now: true, signal: erasing })
  do await load.run(POLL_MS, erasing)
  while ((await load.topic.erasure(keyOf(0), { signal: erasing })).state !== 'done')
  return load.acknowledged
}
