/**
 * The flows that wait in a partition, on its leader: starts, shows and ends them.
 *
 * A last record goes into the outbox by the entry that ends its flow, and that entry counts only if the flow still waits as the
 * leader knew it. So it comes once. Partitions report committed totals only, so it never comes early.
 */
import { create } from '@bufbuild/protobuf'
import {
  type EndFlowRequest,
  type Flow,
  type FlowEnd,
  FlowEndSchema,
  type FlowRow,
  FlowSchema,
  FlowState,
  type JobsAnswer,
  JobsAnswerSchema,
  type ListFlowsRequest,
  type ReportJobsRequest,
  type WaitingFlow,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { compareIds, flowBytes } from '../state/flow-table.ts'
import { RESULT_LIMITS } from '../state/result-limits.ts'
import { partitionOfLastRecord } from './flow-home.ts'
import { JobTotals } from './job-totals.ts'
import type { ResultsTerm } from './results-term.ts'

const RETRY_MS = 500
/** Reports about flows that were not scheduled are kept for so long after the last one, for so many flows. */
const UNSCHEDULED_MS = 300_000
const UNSCHEDULED_MAX = 200_000
/** Expired flows wait so long for an entry that ends others, before they get one of their own. */
const FORGET_DELAY_MS = 60_000
/** Counts in one entry. */
const CONDITIONS_AT_ONCE = 4_096

const NO_TOTALS = new JobTotals()

export class FlowLeader {
  readonly #term: ResultsTerm
  readonly #totals = new Map<string, JobTotals>()
  /** Flows whose conditions may hold now. */
  readonly #due = new Set<string>()
  #isEnding = false
  #sweptMs: number

  constructor(term: ResultsTerm) {
    this.#term = term
    this.#sweptMs = term.options.clock.monotonicMs()
    for (const [id, { state }] of term.tables.flows.table.all) if (state === FlowState.WAITING) this.#due.add(id)
  }

  get isIdle(): boolean {
    return !this.#isEnding && this.#due.size === 0
  }

  /** @throws MillraceError SCHEDULE_FULL, and as a proposal does */
  async start(flow: Pick<WaitingFlow, 'id' | 'after' | 'recordSet'>): Promise<Flow> {
    const term = this.#term
    const { id, after, recordSet } = flow
    const known = this.#row(id)
    if (known !== undefined && known.state !== FlowState.WAITING) return this.#describe(id)!
    const { flows, outbox } = term.tables
    // Last records go into the outbox also when it is full, and keep their room here while they wait there.
    const bytes = flows.bytes + Math.max(0, outbox.bytes - RESULT_LIMITS.outboxBytes)
    const growth = flowBytes(id, flow) - (known === undefined ? 0 : flowBytes(id, known))
    if (bytes >= RESULT_LIMITS.flowBytes && growth > 0)
      throw new MillraceError('SCHEDULE_FULL', `as many flows wait in ${term.name} as it has room for`)
    // The jobs of a flow keep their memory until its last record has come.
    const mayUseReserve = this.#totals.has(id)
    const endRequest = term.replica.takeMemory({
      bytes: growth,
      what: 'new flows',
      code: 'SCHEDULE_FULL',
      mayUseReserve,
    })
    await term.propose({ case: 'startFlow', value: { id, after, recordSet } }).finally(endRequest)
    this.#due.add(id)
    term.wake()
    return this.#describe(id) ?? create(FlowSchema, { topic: term.replica.topic, id, state: FlowState.WAITING })
  }

  /** @returns undefined: nothing is known of it */
  async describe(id: string): Promise<Flow | undefined> {
    await this.#term.confirm()
    return this.#describe(id)
  }

  /** @returns one more than `size` where more follow */
  async list({ prefix, states, afterId, size }: ListFlowsRequest): Promise<Flow[]> {
    await this.#term.confirm()
    this.#sweep()
    const isWanted = (id: string): boolean => {
      if (id <= afterId || !id.startsWith(prefix)) return false
      const state = this.#row(id)?.state ?? (this.#totals.has(id) ? FlowState.UNSPECIFIED : undefined)
      return state !== undefined && (states.length === 0 || states.includes(state))
    }
    const { all } = this.#term.tables.flows.table
    const ids = [...all.keys(), ...[...this.#totals.keys()].filter(id => !all.has(id))].filter(isWanted)
    const page = ids.sort(compareIds).slice(0, size + 1)
    return page
      .map(id => this.#describe(id)!)
      .map(flow => ({ ...flow, after: flow.after.map(one => ({ ...one, open: [] })) }))
  }

  /** Ends a flow without waiting for its jobs. @throws MillraceError INVALID_ARGUMENT, and as a proposal does */
  async end({ id, finish, cancels }: EndFlowRequest): Promise<{ flow: Flow | undefined; ended: boolean }> {
    for (let ended = false; ; ended = true) {
      await this.#term.confirm()
      const flow = this.#row(id)
      const isOpen = flow === undefined ? this.#totals.has(id) : flow.state === FlowState.WAITING
      const wanted = finish ? FlowState.FINISHED : FlowState.CANCELLED
      if (!isOpen) return { flow: this.#describe(id), ended: ended && flow?.state === wanted }
      if (finish && flow === undefined)
        throw new MillraceError('INVALID_ARGUMENT', `flow ${id} cannot be finished: its last record was not scheduled`)
      // It has no effect if the last record is replaced meanwhile.
      await this.#propose([{ ...this.#endOf(id, flow, finish), cancels }])
    }
  }

  /** Takes in how far jobs are in another partition. */
  report(request: ReportJobsRequest): JobsAnswer[] {
    const { fromTopic, flows } = request
    const nowMs = this.#term.options.clock.monotonicMs()
    this.#sweep()
    this.#term.wake()
    return flows.map(report => {
      const { id } = report
      const flow = this.#row(id)
      const state = flow?.state ?? FlowState.UNSPECIFIED
      const hasRoom = this.#totals.size < UNSCHEDULED_MAX || this.#totals.has(id)
      if (flow === undefined ? hasRoom : state === FlowState.WAITING) {
        const totals = this.#totals.get(id) ?? new JobTotals()
        this.#totals.set(id, totals)
        totals.add(request, report)
        totals.heardMs = nowMs
        if (flow !== undefined) this.#due.add(id)
      }
      const cancels = flow?.cancels.filter(({ topic }) => topic === '' || topic === fromTopic) ?? []
      return create(JobsAnswerSchema, { state, cancelGroups: cancels.map(({ group }) => group) })
    })
  }

  /**
   * Ends the flows whose conditions hold, and has the replicas forget those that have expired.
   *
   * @returns the time until it has to be called again although nothing has happened
   */
  work(): number {
    const { tables, options } = this.#term
    const { firstExpiryMs } = tables.flows
    const hasExpired = firstExpiryMs + FORGET_DELAY_MS <= options.timeMs()
    if (!this.#isEnding && (this.#due.size > 0 || hasExpired)) void this.#endDue(hasExpired)
    return Number.isFinite(firstExpiryMs) ? FORGET_DELAY_MS : Number.POSITIVE_INFINITY
  }

  /** @param hasExpired an entry is needed even if no flow ends */
  async #endDue(hasExpired: boolean): Promise<void> {
    this.#isEnding = true
    const ids = this.#takeFulfilled()
    try {
      if (ids.length > 0 || hasExpired) await this.#propose(ids.map(id => this.#endOf(id, this.#row(id), true)))
    } catch (error) {
      for (const id of ids) this.#due.add(id)
      this.#term.warn('flows cannot be ended', error)
      await this.#term.sleep(RETRY_MS)
    }
    this.#isEnding = false
    if (this.#due.size > 0) this.#term.wake()
  }

  #takeFulfilled(): readonly string[] {
    const ids: string[] = []
    let conditions = 0
    for (const id of this.#due) {
      if (ids.length >= RESULT_LIMITS.flowsAtOnce || conditions >= CONDITIONS_AT_ONCE) break
      this.#due.delete(id)
      const flow = this.#row(id)
      const totals = this.#totals.get(id) ?? NO_TOTALS
      if (flow?.state !== FlowState.WAITING || !flow.after.every(condition => totals.holds(condition))) continue
      ids.push(id)
      conditions += flow.after.length
    }
    return ids
  }

  async #propose(ends: FlowEnd[]): Promise<void> {
    await this.#term.propose({ case: 'endFlows', value: { ends } })
    for (const { id } of ends) if (this.#row(id)?.state !== FlowState.WAITING) this.#totals.delete(id)
  }

  #endOf(id: string, flow: FlowRow | undefined, isFinished: boolean): FlowEnd {
    const totals = this.#totals.get(id) ?? NO_TOTALS
    const counts = flow?.after.map(condition => totals.progressOf(condition).counts!) ?? []
    const end = { id, startIndex: flow?.index ?? 0n, counts }
    if (!isFinished) return create(FlowEndSchema, end)
    const { replica, topic: entry } = this.#term
    if (entry === undefined) throw new MillraceError('UNKNOWN_TOPIC', `topic ${replica.topic} was deleted`)
    const partition = partitionOfLastRecord(entry, flow!.recordSet, replica.partition)
    return create(FlowEndSchema, {
      ...end,
      target: { topic: replica.topic, topicId: BigInt(entry.info.id), partition },
    })
  }

  #row(id: string): FlowRow | undefined {
    return this.#term.tables.flows.get(id, this.#term.options.timeMs())
  }

  #describe(id: string): Flow | undefined {
    const name = { topic: this.#term.replica.topic, id }
    const flow = this.#row(id)
    const totals = this.#totals.get(id)
    if (flow === undefined)
      return (
        totals && create(FlowSchema, { ...name, after: totals.seen.map(condition => totals.progressOf(condition)) })
      )
    const { state, startTime, endTime, counts } = flow
    const after = flow.after.map((condition, i) =>
      state === FlowState.WAITING ? (totals ?? NO_TOTALS).progressOf(condition) : { condition, counts: counts[i]! },
    )
    return create(FlowSchema, { ...name, state, after, startTime, endTime })
  }

  #sweep(): void {
    const nowMs = this.#term.options.clock.monotonicMs()
    if (nowMs - this.#sweptMs < UNSCHEDULED_MS) return
    this.#sweptMs = nowMs
    for (const [id, { heardMs }] of this.#totals)
      if (nowMs - heardMs > UNSCHEDULED_MS && this.#row(id)?.state !== FlowState.WAITING) this.#totals.delete(id)
  }
}
