/**
 * Receives and stores job reports, on the leader of the flows' home. Below feature level 16 they are kept only in
 * memory, and the jobs' partitions keep resending them.
 */
import { create } from '@bufbuild/protobuf'
import {
  CloseJobsRequestSchema,
  FlowState,
  type JobSource,
  JobSourceSchema,
  type JobsAnswer,
  JobsAnswerSchema,
  type JobsReport,
  type ReportJobsRequest,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { MEMORY_SIZES } from '../../../../memory/memory-sizes.ts'
import { FlowCounts } from '../../state/flow-counts.ts'
import { targetKey } from '../../state/outbox.ts'
import { RESULT_LIMITS } from '../../state/result-limits.ts'
import { wasDeleted } from '../flow-home.ts'
import type { ResultsTerm } from '../results-term.ts'
import { cancelledGroups } from './cancel-scope.ts'

/**
 * Limit on flows whose job count reports the leader holds only in memory, as it does at older feature levels. Beyond
 * it, reports for further flows are dropped unless `startFlow` was called for them.
 */
const UNSTORED_MAX = 200_000

export class ReportReceiver {
  readonly #term: ResultsTerm
  readonly #unstored = new FlowCounts()
  /** Monotonic time at which this leadership began. */
  readonly #sinceMs: number

  constructor(term: ResultsTerm) {
    this.#term = term
    this.#sinceMs = term.options.clock.monotonicMs()
  }

  /** The ids of the flows that have job count reports, possibly with duplicates. */
  ids(): string[] {
    return [...this.#term.tables.flows.counts.table.all.keys(), ...this.#unstored.table.all.keys()]
  }

  has(id: string): boolean {
    return this.sourcesOf(id).length > 0
  }

  sourcesOf(id: string): readonly JobSource[] {
    const { counts } = this.#term.tables.flows
    return (counts.has(id) ? counts : this.#unstored).sourcesOf(id)
  }

  /**
   * Receives another partition's job counts.
   * @throws MillraceError if a proposal fails
   */
  async receive(request: ReportJobsRequest): Promise<JobsAnswer[]> {
    const { fromTopic: topic, fromTopicId: topicId, fromPartition: partition, fromIndex: index, flows } = request
    const source = create(JobSourceSchema, { topic, topicId, partition, index })
    if (!this.#term.storesCounts) return flows.map(report => this.#keep(source, report))
    // Other partitions may be active or away. Only `forgetAbandoned` asks them, so that a dead one delays no report.
    const isAlone = (id: string): boolean => this.sourcesOf(id).every(other => targetKey(other) === targetKey(source))
    const { abandoned = [], active = [] } = Object.groupBy(flows, report =>
      this.#isOld(report) && this.#isExpiring(report.id) && isAlone(report.id) ? 'abandoned' : 'active',
    )
    const known = active.filter(
      ({ id }) => this.#stateOf(id) !== FlowState.UNSPECIFIED || this.#term.tables.flows.counts.has(id),
    )
    const stored = new Set(this.#hasMemoryFor(active.length - known.length) ? active : known)
    if (stored.size > 0) await this.#term.propose({ case: 'countJobs', value: { source, flows: [...stored] } })
    for (const { id } of stored) this.dropUnstored(id)
    // Delete the stored job counts of flows that were never started and have expired. The reporting partition is about
    // to forget them, and stale counts would block a new flow with the same id indefinitely.
    const ids = abandoned.map(({ id }) => id)
    if (ids.length > 0) await this.#term.propose({ case: 'forgetCounts', value: { sources: [{ source, ids }] } })
    return flows.map(report => (stored.has(report) ? this.#storedAnswer(report.id) : create(JobsAnswerSchema)))
  }

  #storedAnswer(id: string): JobsAnswer {
    const { tables, options } = this.#term
    const after = tables.flows.get(id, options.timeMs())?.after ?? []
    const waitsForParked = (group: string): boolean => after.some(one => one.group === group && !one.countsParked)
    const countingGroups = after.map(({ group }) => group).filter(group => !waitsForParked(group))
    return create(JobsAnswerSchema, { state: this.#stateOf(id), isStored: true, countingGroups })
  }

  /** Drops a flow's job count reports that exist only in this leader's memory. */
  dropUnstored(id: string): void {
    this.#unstored.remove(id)
  }

  /**
   * Forgets the job count reports for flows that were not scheduled in time, if each partition that has reported agrees.
   * The partitions forget the jobs after their next report.
   * @throws MillraceError if a proposal fails
   */
  async forgetAbandoned(): Promise<void> {
    const { counts } = this.#term.tables.flows
    const expiring = this.ids().filter(id => this.#isExpiring(id))
    for (const id of expiring) this.dropUnstored(id)
    const active = await this.#activeOf(expiring)
    const old = expiring
      .filter(id => !active.has(id))
      .flatMap(id =>
        counts
          .sourcesOf(id)
          .map(({ topicId, partition, index }) => ({ source: { topicId, partition, index }, ids: [id] })),
      )
    while (old.length > 0 && this.#term.isCurrent) {
      const sources = old.splice(0, RESULT_LIMITS.flowsPerBatch).filter(({ ids }) => this.#isExpiring(ids[0]!))
      await this.#term.propose({ case: 'forgetCounts', value: { sources } })
    }
  }

  /**
   * Asks the partitions that have reported these flows which of them are active. An old report does not tell, because
   * its partition may be away with the last record in its outbox. So all flows of one that does not answer are active.
   */
  async #activeOf(ids: readonly string[]): Promise<ReadonlySet<string>> {
    const term = this.#term
    const asked = ids
      .flatMap(id => this.sourcesOf(id).map(source => ({ source, id })))
      .filter(({ source }) => !wasDeleted(term.options.machine.state, source.topicId))
    const bySource = Map.groupBy(asked, ({ source }) => targetKey(source))
    const answers = Array.from(bySource.values(), async flows => {
      const { topic, topicId, partition } = flows[0]!.source
      const due = flows.map(({ id }) => id)
      const active: string[] = []
      try {
        const closed = { topic: term.replica.topic, topicId: term.topicId }
        for (let at = 0; at < due.length; at += RESULT_LIMITS.flowsPerBatch) {
          const expiring = due.slice(at, at + RESULT_LIMITS.flowsPerBatch)
          const request = create(CloseJobsRequestSchema, { topic, topicId, partition, closed, expiring })
          active.push(...(await term.options.peers.closeJobs(request)).active)
        }
        return active
      } catch (error) {
        term.warn(`${topic}/${partition} cannot be asked about unscheduled flows`, error)
        return due
      }
    })
    return new Set((await Promise.all(answers)).flat())
  }

  #keep(source: JobSource, report: JobsReport): JobsAnswer {
    const { tables, options } = this.#term
    const flow = tables.flows.get(report.id, options.timeMs())
    const hasCapacity = this.#unstored.table.all.size < UNSTORED_MAX || this.#unstored.has(report.id)
    if (flow === undefined ? hasCapacity : flow.state === FlowState.WAITING)
      this.#unstored.add(source, { ...report, time: report.time || BigInt(Math.floor(options.timeMs())) })
    return create(
      JobsAnswerSchema,
      flow && { state: flow.state, cancelGroups: cancelledGroups(flow, source, options.machine.state) },
    )
  }

  /**
   * Whether there is memory to begin tracking this many flows whose jobs are reported before `startFlow`. If not, the
   * reporting partition resends its counts later.
   */
  #hasMemoryFor(flows: number): boolean {
    try {
      this.#term.options.takeMemory({
        bytes: flows * MEMORY_SIZES.jobSource,
        what: 'jobs of flows',
        code: 'SCHEDULE_FULL',
        mayUseReserve: true,
      })()
      return true
    } catch (error) {
      if (error instanceof MillraceError) return false
      throw error
    }
  }

  /** Whether the flow is unscheduled, and no partition has reported recent activity although all had the time to. */
  #isExpiring(id: string): boolean {
    if (this.#term.options.clock.monotonicMs() - this.#sinceMs < RESULT_LIMITS.collectReportsMs) return false
    return this.#stateOf(id) === FlowState.UNSPECIFIED && this.sourcesOf(id).every(({ report }) => this.#isOld(report))
  }

  #isOld(report: JobsReport | undefined): boolean {
    return Number(report?.time) + RESULT_LIMITS.unscheduledFlowMs < this.#term.options.timeMs()
  }

  #stateOf(id: string): FlowState {
    const { tables, options } = this.#term
    return tables.flows.get(id, options.timeMs())?.state ?? FlowState.UNSPECIFIED
  }
}
