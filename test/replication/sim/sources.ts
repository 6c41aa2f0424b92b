/** Loads the simulations from the checkout, or from another one to compare digests. */
import { pathToFileURL } from 'node:url'
import type * as changes from '../../../packages/testkit/src/change-simulation/index.ts'
import type * as elections from '../../../packages/testkit/src/election-simulation/index.ts'
import type * as partitions from '../../../packages/testkit/src/partition-simulation/index.ts'
import { checkLinearizable } from '../linearizability/check-linearizable.ts'

/** Absolute path of a folder that contains `packages`. */
export type Sources = string

/** The simulations beside that of Raft groups. Those from `appends` to `mixed` are one focus of the first. */
export const SMALL_SIMULATIONS = [
  'partitions',
  'appends',
  'consumers',
  'moved-keys',
  'key-limits',
  'blocked-keys',
  'dead-letters',
  'schedules',
  'repeats',
  'keys',
  'streams',
  'results',
  'result-copies',
  'flows',
  'flow-ids',
  'fan-out',
  'mixed',
  'compaction',
  'erasure',
  'changes',
  'elections',
] as const

export type SmallSimulation = (typeof SMALL_SIMULATIONS)[number]

/** What a seed of such a simulation does. Threads send it to each other, so it holds plain data only. */
export interface SmallRun {
  readonly seed: number
  readonly failure: { readonly invariant: string; readonly message: string } | undefined
  /** How much happened, by what it is. */
  readonly counts: Readonly<Record<string, number>>
}

/** One seed in so many of partitions runs twice, to check that it decides everything. */
const TWICE_EVERY = 32

/**
 * @param print gets a line for each event in simulations of partitions, and the times in that of elections
 * @returns runs a seed
 */
export async function loadSmall(
  sources: Sources,
  name: SmallSimulation,
  print?: (line: string) => void,
): Promise<(seed: number) => SmallRun | Promise<SmallRun>> {
  const from = (folder: string): string => pathToFileURL(`${sources}/packages/testkit/src/${folder}/index.ts`).href
  if (name === 'elections') {
    const { simulateElections } = (await import(from('election-simulation'))) as typeof elections
    return async seed => {
      const { failure, counts } = await simulateElections(seed, print)
      return { seed, failure: plain(failure), counts }
    }
  }
  if (name !== 'changes') {
    const { simulatePartitions } = (await import(from('partition-simulation'))) as typeof partitions
    const focus = name === 'partitions' ? undefined : name
    return async seed => {
      const { counts, fingerprint, ...run } = await simulatePartitions(seed, focus, print)
      const failure = run.failure ?? violationIn(run.history)
      const isRepeated = failure === undefined && seed % TWICE_EVERY === 0
      const differs = isRepeated && (await simulatePartitions(seed, focus)).fingerprint !== fingerprint
      return { seed, failure: differs ? RUNS_DIFFER : plain(failure), counts }
    }
  }
  const { simulateChanges } = (await import(from('change-simulation'))) as typeof changes
  return seed => {
    const { failure, commands, groups } = simulateChanges(seed)
    return { seed, failure: plain(failure), counts: { commands, partitions: groups } }
  }
}

type History = Parameters<typeof checkLinearizable>[0]

const RUNS_DIFFER = { invariant: 'a seed decides everything', message: 'two runs of it differ' }

function violationIn(history: History): SmallRun['failure'] {
  const verdict = checkLinearizable(history)
  return verdict.type === 'linearizable'
    ? undefined
    : { invariant: 'histories are linearizable', message: verdict.message }
}

function plain(failure: SmallRun['failure']): SmallRun['failure'] {
  return failure && { invariant: failure.invariant, message: failure.message }
}
