/**
 * Stops tracking the jobs of ended flows and cancels them where requested, on the leader of the jobs' partition.
 *
 * Once the entry is applied, no replica hands out a cancelled job. The leader revokes the handed-out jobs before it
 * responds, and settles the others in the background so that they do not count as backlog.
 */
import type { ClosedFlow, ClosedFlows } from '@millrace/proto'
import { flowKey } from '../state/flow-names.ts'
import { cancelBegunJobs, cancelJobs } from './cancel-jobs.ts'
import { FlowActivity } from './flow-activity.ts'
import { bindTopic } from './flow-topics.ts'
import type { ResultsTerm } from './results-term.ts'

const RETRY_MS = 500
/** A partition keeps this many recent flow cancellations even if the node's memory share for them is used up. */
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

  /**
   * Stops tracking the jobs of ended flows, and cancels them where requested.
   * @returns a log index of this partition; the flows' home can ignore delayed job count reports made up to it
   */
  async close(closed: ClosedFlows): Promise<number> {
    const term = this.#term
    const { tables, replica, options } = term
    const { topic, topicId } = closed
    if (!options.catalogue.isKnown) throw term.catalogueRefusal
    await bindTopic(term, topic, topicId)
    const { index } = replica.machine.applied
    const isStored = ({ id, untilTime }: ClosedFlow): boolean => {
      const key = flowKey({ topic, id })
      if (tables.jobs.table.all.has(key)) return false
      if (tables.cancelled.get({ topic, id }, options.timeMs()) !== undefined) return true
      // The home repeats its request while a last record is in transit, which must not fill the log.
      return untilTime === 0n && tables.outbox.hasLastRecord(key) && tables.flows.innerFlowsOf(key) === undefined
    }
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

  /**
   * The ids of the ended flows for which the outbox has another last record. Their home must remember them until it
   * arrives, or it would start a new flow and wait for a report that this partition no longer sends.
   */
  inTransit({ topic, flows }: ClosedFlows): string[] {
    return flows.map(({ id }) => id).filter(id => this.#term.tables.outbox.hasLastRecord(flowKey({ topic, id })))
  }

  /** Those of the unscheduled flows that must not expire yet, as far as this partition knows. */
  active(topic: string, ids: readonly string[]): string[] {
    const activity = new FlowActivity(this.#term)
    return ids.filter(id => {
      const flow = this.#term.tables.jobs.table.get(flowKey({ topic, id }))
      return flow !== undefined && !activity.isAbandoned(flow)
    })
  }

  /** Schedules the settling of cancelled jobs. Must be called when consumer groups were created. */
  settleSoon(): void {
    this.#isDue = true
    this.#term.wake()
  }

  work(): void {
    if (this.#isDue && !this.#isSettling) void this.#settle()
  }

  /**
   * Removes expired flow cancellations.
   * @throws MillraceError if the proposal fails
   */
  async forgetExpired(): Promise<void> {
    const { tables, options } = this.#term
    const timeMs = options.timeMs()
    if ([...tables.cancelled.flows.all.values()].some(({ untilTime }) => untilTime <= timeMs))
      await this.#term.propose({ case: 'closeJobs', value: {} })
  }

  /** Stops watching for cancelled jobs. Must be called when the leadership ends. */
  end(): void {
    this.#term.tables.cancelled.onAdded = undefined
  }

  /**
   * Evicts the oldest flow cancellations to bound memory. Cancelled jobs stay cancelled. A new job of an evicted flow
   * is reported to the home, which repeats the cancellation.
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
