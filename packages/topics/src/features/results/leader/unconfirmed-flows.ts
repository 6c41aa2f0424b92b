/**
 * The flows whose first job in a partition waits for an answer of their home, on the partition's leader. A home cancels
 * jobs only in the partitions that it knows of, so it must know of this one before a job runs. No I/O.
 */
import type { FlowJobs } from '../state/flow-jobs.ts'
import type { JobsOfFlow } from '../state/jobs-of-flow.ts'

/** The later records of the partition wait too, so a home that is down delays them only for this long. */
const HOME_WAIT_MS = 10_000

export class UnconfirmedFlows {
  readonly #jobs: Pick<FlowJobs, 'has'>
  /** When each flow began to wait, in the order of their first jobs. */
  readonly #waiting = new Map<JobsOfFlow, number>()
  readonly #confirmed = new WeakSet<JobsOfFlow>()

  constructor(jobs: Pick<FlowJobs, 'has' | 'table'>, nowMs: number) {
    this.#jobs = jobs
    const flows = [...jobs.table.all.values()].sort((a, b) => (a.jobs.bounds[0] ?? 0) - (b.jobs.bounds[0] ?? 0))
    for (const flow of flows) {
      // A job has ended, so an earlier leader has asked.
      if (flow.groups.size > 0) this.confirm(flow)
      this.changed(flow, nowMs)
    }
  }

  /** Must be called when jobs of the flow were appended. */
  changed(flow: JobsOfFlow, nowMs: number): void {
    if (flow.jobs.size > 0 && !this.#confirmed.has(flow) && !this.#waiting.has(flow)) this.#waiting.set(flow, nowMs)
  }

  /** Lets the flow's jobs run. */
  confirm(flow: JobsOfFlow): void {
    this.#confirmed.add(flow)
    this.#waiting.delete(flow)
  }

  /** The offset of the first job that must not be handed out yet, or Infinity. */
  firstOffset(nowMs: number): number {
    for (const [flow, sinceMs] of this.#waiting) {
      if (this.#jobs.has(flow) && nowMs - sinceMs < HOME_WAIT_MS) return flow.jobs.bounds[0]!
      this.confirm(flow)
    }
    return Number.POSITIVE_INFINITY
  }
}
