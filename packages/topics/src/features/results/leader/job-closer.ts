/**
 * Closes the jobs of flows that are over, on the leader of the jobs' partition.
 *
 * Once the entry is applied, no replica hands out a cancelled job. The leader takes back those that workers have before it answers,
 * and settles the others in the background, so that they do not count as a backlog.
 */
import type { ClosedFlows } from '@millrace/proto'
import { flowKey } from '../state/flow-names.ts'
import { cancelBegunJobs, cancelJobs } from './cancel-jobs.ts'
import { bindTopic } from './flow-topics.ts'
import type { ResultsTerm } from './results-term.ts'

const RETRY_MS = 500
/** A partition keeps its latest cancels even if other partitions have used up the node's share. */
const CANCELS_MIN = 8

export class JobCloser {
  readonly #term: ResultsTerm
  #isDue = true
  #isSettling = false

  constructor(term: ResultsTerm) {
    this.#term = term
    term.tables.cancelled.onAdded = () => this.settleSoon()
  }

  get isIdle(): boolean {
    return !this.#isDue && !this.#isSettling
  }

  /** @returns an index up to which the partition has no jobs of these flows. @throws MillraceError */
  async close(closed: ClosedFlows): Promise<number> {
    const term = this.#term
    const { tables, replica, options } = term
    const { topic, topicId } = closed
    if (!replica.knowsCatalogue) throw term.catalogueRefusal
    await bindTopic(term, topic, topicId)
    const { index } = replica.machine.applied
    const isStored = ({ id }: { readonly id: string }): boolean =>
      tables.cancelled.get({ topic, id }, options.timeMs()) !== undefined &&
      !tables.jobs.table.all.has(flowKey({ topic, id }))
    if (closed.flows.every(isStored)) await term.confirm()
    else await term.propose({ case: 'closeJobs', value: closed })
    for (const group of new Set(closed.flows.flatMap(({ cancelGroups }) => cancelGroups))) {
      const jobs = tables.cancelled.byGroup.get(group)
      if (jobs !== undefined) await cancelBegunJobs(term, jobs, group)
    }
    if (options.hasTooManyCancels()) await this.#forgetOldest(closed)
    term.assertCurrent()
    return index
  }

  /** Must be called when consumer groups were created. */
  settleSoon(): void {
    this.#isDue = true
    this.#term.wake()
  }

  work(): void {
    if (this.#isDue && !this.#isSettling) void this.#settle()
  }

  /** @throws MillraceError as a proposal does */
  async forgetExpired(): Promise<void> {
    const { tables, options } = this.#term
    const timeMs = options.timeMs()
    if ([...tables.cancelled.flows.all.values()].some(({ untilTime }) => untilTime <= timeMs))
      await this.#term.propose({ case: 'closeJobs', value: {} })
  }

  /** The leadership has ended. */
  end(): void {
    this.#term.tables.cancelled.onAdded = undefined
  }

  /**
   * Each partition of a flow's jobs stores its cancel, so the node's memory bounds how many it keeps. The cancelled jobs stay so.
   * A new job of a forgotten flow is reported to the home, which closes the flow again.
   */
  async #forgetOldest({ topic, flows }: ClosedFlows): Promise<void> {
    const { cancelled, flows: waiting } = this.#term.tables
    const added = new Set(flows.filter(({ untilTime }) => untilTime > 0n).map(({ id }) => flowKey({ topic, id })))
    const keysMax = Math.min(2 * added.size, cancelled.flows.all.size - CANCELS_MIN)
    const keys: string[] = []
    for (const key of cancelled.flows.all.keys()) {
      if (keys.length >= keysMax) break
      if (!added.has(key) && waiting.innerFlowsOf(key) === undefined) keys.push(cancelled.flows.letter + key)
    }
    if (keys.length > 0) await this.#term.propose({ case: 'forget', value: { keys } })
  }

  async #settle(): Promise<void> {
    const term = this.#term
    this.#isDue = false
    this.#isSettling = true
    try {
      for (const [group, jobs] of term.tables.cancelled.byGroup.all) await cancelJobs(term, jobs, group)
    } catch (error) {
      term.warn('jobs cannot be cancelled', error)
      await term.sleep(RETRY_MS)
      this.#isDue = true
    }
    this.#isSettling = false
    if (this.#isDue) term.wake()
  }
}
