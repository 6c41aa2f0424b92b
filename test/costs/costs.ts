/**
 * `pnpm costs [--record]`: counts what three nodes and the SDK spend on each record, and compares that with
 * `recorded.json`. The system runs in the simulated world and V8 compiles on the main thread, so the counts do not depend
 * on the machine's load. They include the simulation's own allocations and promises.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { GCProfiler, getHeapSpaceStatistics, promiseHooks } from 'node:v8'
import { bytes } from '@millrace/client'
import { startCluster } from '../end-to-end/base/testkit.ts'
import { scriptArguments } from '../runner/script-arguments.ts'
import { type Findings, printVerdicts, type Run } from '../runner/verdicts.ts'
import '../cluster/world/scripts.ts'
import { type Costs, deviations } from './deviations.ts'
import { SteadyWorld } from './steady-world.ts'
import { WORKLOADS, type Workload } from './workloads.ts'

const RECORDED = new URL('recorded.json', import.meta.url)
const SEED = 1
/** Rounds after which V8 has optimised the hot code, and so allocates less. */
const WARM_UP_ROUNDS = 3
const COUNTED_ROUNDS = 2
/** The world's events that stand for a system call: a call on a file, or a read from a socket. */
const SYSTEM_CALL = / (open|close|read|writev|fsync|fdatasync|fstat|stat|statfs|rename|unlink)$/

/** The world replaces `getHeapStatistics`. */
function usedHeapBytes(): number {
  return getHeapSpaceStatistics().reduce((sum, space) => sum + space.space_used_size, 0)
}

/** The bytes that `work` allocates on the JavaScript heap. The contents of large buffers lie outside of it. */
async function allocatedBy(work: () => Promise<void>): Promise<number> {
  const profiler = new GCProfiler()
  profiler.start()
  const usedBefore = usedHeapBytes()
  await work()
  const growth = usedHeapBytes() - usedBefore
  const freed = profiler
    .stop()
    .statistics.map(
      ({ beforeGC, afterGC }) => beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize,
    )
  return freed.reduce((sum, bytes) => sum + bytes, growth)
}

async function promisesOf(work: () => Promise<void>): Promise<number> {
  let count = 0
  const stop = promiseHooks.onInit(() => count++)
  await work()
  stop()
  return count
}

async function measure({ records, prepare, round }: Workload): Promise<Costs> {
  let systemCalls = 0
  const world = new SteadyWorld(SEED, { trace: line => SYSTEM_CALL.test(line) && systemCalls++ })
  const costs = await world.run(async () => {
    await using cluster = await startCluster({ nodes: 3, secure: false })
    await using client = cluster.connect()
    await client.topics.create('records', { partitions: 1 })
    const topic = client.topic('records', { value: bytes })
    await prepare?.(topic)
    let begun = 0
    const rounds = async (count: number): Promise<void> => {
      for (let i = 0; i < count; i++) await round(topic, begun++)
    }
    const perRecord = (total: number): number => Number((total / (COUNTED_ROUNDS * records)).toPrecision(3))
    await rounds(WARM_UP_ROUNDS)
    systemCalls = 0
    const allocated = await allocatedBy(() => rounds(COUNTED_ROUNDS))
    const calls = systemCalls
    // The hook makes V8 discard optimised code, so promises are counted last.
    const promises = await promisesOf(() => rounds(COUNTED_ROUNDS))
    return { bytes: perRecord(allocated), promises: perRecord(promises), systemCalls: perRecord(calls) }
  })
  if (world.faults.length > 0) throw new Error(world.faults.join('\n'))
  return costs
}

/** @returns the exit code */
export async function main(): Promise<number> {
  const { values } = parseArgs({ args: scriptArguments, options: { record: { type: 'boolean' } } })
  const recorded: Record<string, Costs> = values.record ? {} : JSON.parse(readFileSync(RECORDED, 'utf8'))
  const check = async (name: string, workload: Workload): Promise<Findings> => {
    const costs = await measure(workload)
    if (values.record) recorded[name] = costs
    const figures = `${costs.bytes} bytes, ${costs.promises} promises and ${costs.systemCalls} system calls for each record`
    return { violations: deviations(costs, recorded[name]), figures }
  }
  const exitCode = await printVerdicts(
    Object.entries(WORKLOADS).map(([name, workload]): Run => [name, () => check(name, workload)]),
  )
  if (values.record && exitCode === 0) writeFileSync(RECORDED, `${JSON.stringify(recorded, undefined, 2)}\n`)
  return exitCode
}
