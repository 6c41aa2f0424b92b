/**
 * Stops tracking the jobs of ended flows and cancels them where requested, on the leader of the jobs' partition.
 *
 * Once the entry is applied, no replica hands out a cancelled job. The leader revokes the handed-out jobs before it
 * responds, and settles the others in the background so that they do not count as backlog.
 */
import type { ClosedFlow, ClosedFlows } from '@millrace/proto'
import { countsOnly, jobsOfRestart, staysOpen } from '../state/closed-flows.ts'
import { flowKey } from '../state/flow-names.ts'
import type { JobsOfFlow } from '../state/jobs-of-flow.ts'
import { cancelBegunJobs, cancelJobs } from './cancel-jobs.ts'
import { FlowActivity } from './flow-activity.ts'
import { bindTopic } from './flow-topics.ts'
import type { JobReporter } from './job-reporter.ts'
import type { ResultsTerm } from './results-term.ts'

const RETRY_MS = 500
/** A partition keeps this many recent flow cancellations even if the node's memory share for them is used up. */
const CANCELS_MIN = 8

export class JobCloser {
  readonly #term: ResultsTerm
  readonly #reporter: JobReporter
  /** Ended flows that the partition still tracks, because their jobs can be cancelled. */
  readonly #kept = new WeakSet<JobsOfFlow>()
  /** New flows under the id of an ended one. Their home drops this partition's report before they begin. */
  readonly #restarting = new Set<JobsOfFlow>()
  #isDue = true
  #isSettling = false

  constructor(term: ResultsTerm, reporter: JobReporter) {
    this.#reporter = reporter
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
    const flows = closed.flows.filter(flow => !this.#isOutdated(topic, flow))
    if (flows.every(flow => this.#isStored(topic, flow))) await term.confirm()
    else await term.propose({ case: 'closeJobs', value: { ...closed, flows } })
    for (const flow of flows) this.#noteTracked(topic, flow)
    for (const group of new Set(closed.flows.flatMap(({ cancelGroups }) => cancelGroups))) {
      const jobs = tables.cancelled.byGroup.get(group)
      if (jobs !== undefined) await cancelBegunJobs(term, jobs, group)
    }
    if (options.hasTooManyCancels()) await this.#forgetOldest(closed)
    term.assertCurrent()
    return index
  }

  /** Whether a flow that the partition tracks is known to have ended. */
  hasEnded(flow: JobsOfFlow): boolean {
    return this.#kept.has(flow)
  }

  /**
   * The ids of the ended flows for which their home must keep this partition listed:
   * - The partition still tracks open jobs.
   * - The outbox has another last record, and the partition has forgotten its child jobs. The home would otherwise start
   *   a new flow, and wait for a report that never comes.
   */
  inTransit({ topic, flows }: ClosedFlows): string[] {
    const { jobs, outbox } = this.#term.tables
    const isListed = ({ id, keepsOpen, restartsAfter }: ClosedFlow): boolean => {
      const key = flowKey({ topic, id })
      return (keepsOpen && jobs.table.all.has(key)) || (restartsAfter === undefined && outbox.hasLastRecord(key))
    }
    return flows.filter(isListed).map(({ id }) => id)
  }

  /** The ids of the flows about to restart whose report is under way. It would list this partition at their home again. */
  unreported({ topic, flows }: ClosedFlows): string[] {
    const isUnreported = ({ id }: ClosedFlow): boolean => {
      const flow = this.#term.tables.jobs.table.get(flowKey({ topic, id }))
      return flow !== undefined && this.#restarting.has(flow) && !this.#reporter.hasReported(flow.key, 1)
    }
    return flows.filter(isUnreported).map(({ id }) => id)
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
    for (const flow of this.#restarting) {
      if (this.#term.tables.outbox.hasLastRecord(flow.key)) continue
      this.#restarting.delete(flow)
      this.#reporter.report(flow)
    }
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

  /** Whether the notification is about the ended flow, although the partition already counts for the next one with its id. */
  #isOutdated(topic: string, { id, restartsAfter, untilTime }: ClosedFlow): boolean {
    const flow = this.#term.tables.jobs.table.get(flowKey({ topic, id }))
    const isCancel = untilTime > 0n
    return flow !== undefined && this.#restarting.has(flow) && restartsAfter === undefined && !isCancel
  }

  /** Whether the notification would change nothing. The home repeats some, which must not fill the log. */
  #isStored(topic: string, closed: ClosedFlow): boolean {
    const { tables, options } = this.#term
    const name = { topic, id: closed.id }
    const key = flowKey(name)
    if (staysOpen(tables, key, closed)) return true
    const flow = tables.jobs.table.get(key)
    const hasInnerFlows = tables.flows.innerFlowsOf(key) !== undefined
    const sent = jobsOfRestart(tables.outbox, key, closed)
    if (sent !== undefined) return flow !== undefined && countsOnly(flow, sent) && !hasInnerFlows
    if (flow !== undefined) return false
    if (tables.cancelled.get(name, options.timeMs()) !== undefined) return true
    return closed.untilTime === 0n && tables.outbox.hasLastRecord(key) && !hasInnerFlows
  }

  /** Remembers why the partition still tracks a flow that its home has closed. */
  #noteTracked(topic: string, { id, keepsOpen, restartsAfter }: ClosedFlow): void {
    const flow = this.#term.tables.jobs.table.get(flowKey({ topic, id }))
    if (flow === undefined) return
    if (restartsAfter !== undefined) this.#restarting.add(flow)
    if (!keepsOpen) return
    this.#kept.add(flow)
    this.#reporter.unconfirmed.confirm(flow)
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
