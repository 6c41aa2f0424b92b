/**
 * Lets keys pass the parked jobs that their flow counts as failed. The flow's later jobs of the key would otherwise never
 * run. Only the flow's home knows that, so the key continues after its answer to a job report.
 */
import type { ConsumerGroupInfo } from '../../../catalogue/consumer-group-info.ts'
import type { JobsOfFlow } from '../state/jobs-of-flow.ts'
import type { ResultsTerm } from './results-term.ts'

export interface BlockingJob {
  readonly group: ConsumerGroupInfo
  readonly offset: number
}

/** The parked jobs that block their keys, by flow. */
export function blockingJobs({
  replica,
  tables,
  options,
}: ResultsTerm): ReadonlyMap<JobsOfFlow, readonly BlockingJob[]> {
  const { consumers } = replica.machine
  const byFlow = new Map<JobsOfFlow, BlockingJob[]>()
  for (const id of consumers.ids()) {
    const group = options.machine.state.consumers.get(id)
    if (group === undefined) continue
    for (const [, offsets] of consumers.get(id)?.blocking.all() ?? [])
      for (const offset of offsets) {
        const flow = tables.jobs.flowOf(offset)
        if (flow === undefined) continue
        const jobs = byFlow.get(flow) ?? []
        jobs.push({ group, offset })
        byFlow.set(flow, jobs)
      }
  }
  return byFlow
}

/** @throws MillraceError if a group's change fails */
export async function freeKeys({ options }: ResultsTerm, jobs: readonly BlockingJob[]): Promise<void> {
  for (const [group, own] of Map.groupBy(jobs, ({ group }) => group)) {
    const offsets = own.map(({ offset }) => offset).sort((a, b) => a - b)
    await options.groups.host.freeKeys(group, offsets)
  }
}
