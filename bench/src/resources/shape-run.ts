/** The processor time, memory, open files and disk space that a node takes for each shape, in a new cluster each. */
import { readdirSync } from 'node:fs'
import { connect, MillraceError } from '@millrace/client'
import { mebibytes } from '../catch-up/promises.ts'
import { cpuMsOf, monotonicMs, peakRssBytes } from '../peers/process-figures.ts'
import { print } from '../print.ts'
import { residentBytes } from '../resident-memory.ts'
import { grouped } from '../statistics.ts'
import { storedBytes } from '../stored-files.ts'
import { foundBuiltCluster } from './built-cluster.ts'
import { calm, changed, leadershipsOf } from './calm.ts'
import { PATIENT, ShapeLoad } from './shape-load.ts'
import type { Shape } from './shapes.ts'

export interface ShapePlan {
  readonly shapes: readonly Shape[]
  /** Time without a new leader or term, after which the load begins. */
  readonly calmMs: number
  readonly warmUpMs: number
  readonly measureMs: number
}

const TITLES = [
  'partitions',
  '% of a core',
  'resident',
  'peak RSS',
  'open files',
  'disk B/record',
  'appended/s',
  'handled/s',
  'leader changes',
]
const NAME_WIDTH = 30

export async function measureShapes(plan: ShapePlan, signal: AbortSignal): Promise<void> {
  print(`one node over ${plan.measureMs / 1_000} s; each figure is the largest of the three nodes`)
  print(line('', TITLES))
  for (const shape of plan.shapes) {
    const cells = await measure(shape, plan, signal).catch((error: unknown) => {
      if (!(error instanceof MillraceError) || signal.aborted) throw error
      process.exitCode = 1
      return [grouped(shape.partitions), `  failed: ${error.message}`]
    })
    print(line(shape.name, cells))
  }
}

async function measure(shape: Shape, plan: ShapePlan, signal: AbortSignal): Promise<string[]> {
  await using cluster = await foundBuiltCluster()
  const { local } = cluster
  await local.start(signal)
  const pids = local.nodes.map(({ pid }) => pid)
  const largest = (figure: (pid: number, at: number) => number): number => Math.max(...pids.map(figure))
  await using client = connect(local.urls, PATIENT)
  const load = await ShapeLoad.create(client, shape)
  const isCalm = await calm(cluster, shape.partitions, plan.calmMs, signal)
  load.startWorkers()
  await load.run(plan.warmUpMs, signal)

  const leaderships = await leadershipsOf(cluster)
  const { acknowledged, handled } = load
  const cpuMs = pids.map(pid => cpuMsOf([pid]))
  const startedMs = monotonicMs()
  await load.run(plan.measureMs, signal)
  const ms = monotonicMs() - startedMs
  const figures = [
    grouped(shape.partitions),
    largest((pid, at) => (100 * (cpuMsOf([pid]) - cpuMs[at]!)) / ms).toFixed(1),
    mebibytes(largest(residentBytes)),
    mebibytes(largest(pid => peakRssBytes(pid) ?? 0)),
    grouped(largest(pid => readdirSync(`/proc/${pid}/fd`).length)),
  ]
  const rates = [load.acknowledged - acknowledged, load.handled - handled].map(count => grouped((1_000 * count) / ms))
  const changes = isCalm ? String(changed(leaderships, await leadershipsOf(cluster))) : 'never calm'

  // A node that stops moves the records from its journal into the segments.
  await client.close()
  await local.stop()
  const diskBytes = Math.max(...(await Promise.all(local.layouts.map(({ dataDir }) => storedBytes(dataDir)))))
  return [...figures, load.acknowledged === 0 ? '-' : grouped(diskBytes / load.acknowledged), ...rates, changes]
}

function line(name: string, cells: readonly string[]): string {
  return name.padEnd(NAME_WIDTH) + cells.map((cell, at) => cell.padStart(TITLES[at]!.length + 2)).join('')
}
