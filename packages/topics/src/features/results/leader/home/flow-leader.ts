/** Handles the requests for flows whose home is this partition, on its leader. */

import { create } from '@bufbuild/protobuf'
import {
  type ClosedFlows,
  type EndFlowRequest,
  EndFlowRequestSchema,
  type Flow,
  type FlowCondition,
  type FlowRow,
  FlowSchema,
  FlowState,
  InnerFlowSchema,
  type JobsAnswer,
  type ListFlowsRequest,
  type ReportJobsRequest,
  type WaitingFlow,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { EndRequest } from '../../../../memory/memory-account.ts'
import { flowKey } from '../../state/flow-names.ts'
import { compareIds, flowBytes, keepsJobsAt, outerKeyOf } from '../../state/flow-table.ts'
import { hasKey, outerFlowOf } from '../../state/last-record.ts'
import { RESULT_LIMITS } from '../../state/result-limits.ts'
import { wasDeleted } from '../flow-home.ts'
import { staleTopicsRefusal } from '../flow-topics.ts'
import type { JobReporter } from '../job-reporter.ts'
import type { ResultsTerm } from '../results-term.ts'
import { lastGrowthMs, reportsOfAddedPartitions } from './added-partitions.ts'
import { AwaitedFlows } from './awaited-flows.ts'
import { mayConsume } from './cancel-scope.ts'
import { FlowCloser } from './flow-closer.ts'
import { FlowEnder } from './flow-ender.ts'
import { wasCutShort } from './flow-totals.ts'
import { keyConflict } from './id-conflicts.ts'
import { ReportReceiver } from './report-receiver.ts'

/** A waiting flow and the wall-clock time of its last progress: its start, or the append or end of a job. */
export interface StalledFlow {
  readonly id: string
  readonly sinceMs: number
}

const AWAITS_ID = 'a new flow waits until partitions have forgotten the ended one with its id'

export class FlowLeader {
  readonly reports: ReportReceiver
  readonly closer: FlowCloser
  readonly ender: FlowEnder
  readonly #term: ResultsTerm
  readonly #reporter: JobReporter
  readonly #awaited = new AwaitedFlows()
  /** Time of the last addition of partitions that {@link closeInAddedPartitions} has handled. */
  #growthMs = 0

  constructor(term: ResultsTerm, reporter: JobReporter) {
    this.#reporter = reporter
    this.#term = term
    this.reports = new ReportReceiver(term)
    this.closer = new FlowCloser(term)
    this.ender = new FlowEnder(term, this.reports, this.closer)
  }

  get isIdle(): boolean {
    return this.ender.isIdle && this.closer.isIdle
  }

  /** The waiting flow that has made no progress for the longest time. Skips flows that wait for an inner flow. */
  get mostStalled(): StalledFlow | undefined {
    let found: StalledFlow | undefined
    for (const [id, { startTime }] of this.#term.tables.flows.waiting) {
      let sinceMs = Number(startTime)
      if (found !== undefined && sinceMs >= found.sinceMs) continue
      if (this.#awaitsInnerFlow(id)) continue
      for (const { report } of this.reports.sourcesOf(id)) sinceMs = Math.max(sinceMs, Number(report?.time ?? 0))
      if (found === undefined || sinceMs < found.sinceMs) found = { id, sinceMs }
    }
    return found
  }

  /**
   * Schedules a flow's last record.
   * @throws MillraceError SCHEDULE_FULL, INVALID_ARGUMENT, or a proposal error
   */
  async start(flow: Pick<WaitingFlow, 'id' | 'after' | 'recordSet' | 'partition'>): Promise<Flow> {
    const term = this.#term
    const { id, after, recordSet, partition } = flow
    const outer = outerFlowOf(recordSet)
    if (outer !== undefined) await term.options.catalogue.confirm()
    term.assertCurrent()
    this.#assertKey(id, recordSet)
    const known = this.#row(id)
    if (known !== undefined && known.state !== FlowState.WAITING) return await this.#confirmStart(id, recordSet)
    const stale = outer && staleTopicsRefusal(term)
    const refusal = stale ?? term.replica.machine.results.cancelRefusal(recordSet, term.options.timeMs())
    if (refusal !== undefined) throw refusal
    const growth = flowBytes(id, flow) - (known === undefined ? 0 : flowBytes(id, known))
    const endRequest = this.takeMemory(growth, this.reports.has(id))
    await term.propose({ case: 'startFlow', value: { id, after, recordSet, partition } }).finally(endRequest)
    this.ender.check([id])
    // Check again: a concurrent call may have started the flow with another key.
    this.#assertKey(id, recordSet)
    return await this.#confirmStart(id, recordSet)
  }

  /**
   * Reserves memory for last records that are about to be proposed.
   *
   * @param haveJobs such flows may use the memory reserve. Refusing them would keep them from ending, and from freeing
   * the memory of their jobs
   * @throws MillraceError SCHEDULE_FULL
   */
  takeMemory(growth: number, haveJobs: boolean): EndRequest {
    const { tables, options, name } = this.#term
    // A flow's last record enters even a full outbox, so the bytes above the outbox limit count against the memory
    // limit for flows.
    const bytes = tables.flows.bytes + Math.max(0, tables.outbox.bytes - RESULT_LIMITS.outboxBytes)
    if (bytes >= RESULT_LIMITS.flowBytes && growth > 0)
      throw new MillraceError('SCHEDULE_FULL', `${name} has reached its memory limit for waiting flows`)
    return options.takeMemory({ bytes: growth, what: 'new flows', code: 'SCHEDULE_FULL', mayUseReserve: haveJobs })
  }

  /**
   * Must be called before a transfer of last records is proposed. Begins to free those of their ids that ended flows hold.
   * @throws MillraceError THROTTLED until the ids are free
   */
  assertIdsFree(flows: readonly WaitingFlow[]): void {
    const { tables, replica, options } = this.#term
    const held = flows.filter(({ id }) => tables.flows.delaysRestart(id, replica.level.current))
    if (held.length === 0) return
    for (const { id } of held) this.closer.restart(id)
    this.#awaited.refused(flows, options.clock.monotonicMs())
    throw new MillraceError('THROTTLED', AWAITS_ID)
  }

  /**
   * Must be called after a transfer of last records. Resolves when the sender may send their jobs: if an outer flow was
   * cancelled meanwhile, that is once the partitions know that these jobs are cancelled too.
   *
   * @throws MillraceError if a proposal fails
   */
  async arrived(ids: readonly string[]): Promise<void> {
    this.#awaited.arrived(ids)
    this.ender.check(ids)
    await this.ender.cancelWithOuterFlows(ids)
    const { table } = this.#term.tables.flows.counts
    await Promise.all(ids.filter(id => table.get(id)?.cancelledBy).map(id => this.closer.closed(id)))
  }

  /** @returns as `FindOuterFlowResponse.outer` */
  async outerOf(id: string): Promise<string | undefined> {
    await this.#term.confirm()
    const flow = this.#row(id)
    return flow && outerKeyOf(flow)
  }

  /**
   * A job may schedule an inner flow and then end. The outer flow must learn of the inner one before it learns of that
   * end.
   */
  async #confirmStart(id: string, recordSet: Uint8Array): Promise<Flow> {
    const { replica, storesCounts } = this.#term
    const flow = this.#describe(id) ?? create(FlowSchema, { topic: replica.topic, id, state: FlowState.WAITING })
    const outer = storesCounts ? outerFlowOf(recordSet) : undefined
    if (outer === undefined) return flow
    await this.#reporter.reportNow(outer).catch((cause: unknown) => {
      if (!(cause instanceof MillraceError)) throw cause
      const message = `flow ${id} is scheduled, but its outer flow may not know of it yet: ${cause.message}`
      throw new MillraceError('LEADERSHIP_LOST', message, { cause })
    })
    return flow
  }

  /** @returns undefined if the flow is unknown */
  async describe(id: string): Promise<Flow | undefined> {
    await this.#term.confirm()
    const awaited = this.#awaitedConditions(id)
    if (awaited !== undefined) {
      const after = awaited.map(condition => ({ condition, counts: {} }))
      return create(FlowSchema, { topic: this.#term.replica.topic, id, state: FlowState.WAITING, after })
    }
    const flow = this.#describe(id)
    if (flow === undefined || flow.endTime > 0n) return flow
    const { state } = this.#term.options.machine
    const innerFlows = this.reports
      .sourcesOf(id)
      .filter(({ topicId }) => !wasDeleted(state, topicId))
      .flatMap(({ topic, report }) => report?.waitingIds.map(id => create(InnerFlowSchema, { topic, id })) ?? [])
    return { ...flow, innerFlows: innerFlows.sort((a, b) => compareIds(flowKey(a), flowKey(b))) }
  }

  /** @returns up to `size` + 1 flows; the extra one shows that more follow */
  async list({ prefix, states, afterId, size }: ListFlowsRequest): Promise<Flow[]> {
    await this.#term.confirm()
    const { flows } = this.#term.tables
    const isWanted = (state: FlowState): boolean => states.length === 0 || states.includes(state)
    const ids = new Set(
      [...flows.ids(), ...this.reports.ids()].filter(
        id => id > afterId && id.startsWith(prefix) && isWanted(flows.stateOf(id)),
      ),
    )
    const page: Flow[] = []
    for (const id of [...ids].sort(compareIds)) {
      if (page.length > size) break
      const flow = this.#describe(id)
      if (flow !== undefined && isWanted(flow.state))
        page.push({ ...flow, after: flow.after.map(one => ({ ...one, open: [] })) })
    }
    return page
  }

  /**
   * Ends a flow without waiting for its jobs. If they are cancelled, resolves once no partition hands them out any
   * more.
   *
   * @throws MillraceError INVALID_ARGUMENT, also if partitions have forgotten the jobs of an ended flow;
   * PERMISSION_DENIED; THROTTLED while a new flow waits for the id; or a proposal error
   */
  async end(request: EndFlowRequest): Promise<{ flow: Flow | undefined; ended: boolean }> {
    const { id, finish, cancelJobs } = request
    let hasProposed = false
    for (;;) {
      await this.#term.confirm()
      if (!hasProposed && this.#awaitedConditions(id) !== undefined)
        throw new MillraceError('THROTTLED', `flow ${id} cannot be ended yet: ${AWAITS_ID}`)
      const flow = this.#row(id)
      const isOpen = flow === undefined ? this.reports.has(id) : flow.state === FlowState.WAITING
      if (!isOpen) {
        if (cancelJobs && flow !== undefined && (await this.#cancelKeptJobs(id, flow, request.rights))) continue
        const answer = {
          flow: this.#describe(id),
          ended: hasProposed && flow?.state === (finish ? FlowState.FINISHED : FlowState.CANCELLED),
        }
        if (cancelJobs && flow !== undefined) await this.#confirmNoJobsLeft(request, flow)
        return answer
      }
      if (finish && flow === undefined)
        throw new MillraceError('INVALID_ARGUMENT', `flow ${id} cannot be finished: its last record was not scheduled`)
      await this.ender.endNow(id, flow, finish, request)
      hasProposed = true
    }
  }

  /**
   * Cancels the flows whose last records have the key. Their jobs continue.
   * @throws MillraceError if a proposal fails
   */
  async cancelKey(key: Uint8Array): Promise<void> {
    const flows = [...this.#term.tables.flows.waiting].filter(([, { recordSet }]) => hasKey(recordSet, key))
    for (const [id] of flows) await this.end(create(EndFlowRequestSchema, { id }))
  }

  /**
   * Receives another partition's job counts.
   * @throws MillraceError if the proposal fails
   */
  async report(request: ReportJobsRequest): Promise<JobsAnswer[]> {
    const answers = await this.reports.receive(request)
    const ids = request.flows.map(({ id }) => id)
    this.ender.check(ids)
    for (const id of ids) this.closer.close(id)
    return answers
  }

  /**
   * Extends earlier flow cancellations to partitions that were added since.
   * @throws MillraceError if a proposal fails
   */
  async closeInAddedPartitions(): Promise<void> {
    const { tables, options } = this.#term
    if (tables.flows.endedBytes === 0) return
    const growthMs = lastGrowthMs(options.machine.state)
    if (growthMs === this.#growthMs || growthMs + RESULT_LIMITS.endedFlowMs < options.timeMs()) return
    for (const request of reportsOfAddedPartitions(tables.flows, options.machine.state, options.timeMs()))
      await this.report(request)
    this.#growthMs = growthMs
  }

  /**
   * Propagates stored cancellations to the inner flows that wait in this partition.
   *
   * @returns the ids of the outer flows for which that is not complete yet
   */
  passDown({ topic, flows }: ClosedFlows): string[] {
    const ids = flows.filter(({ rights }) => rights.length > 0).map(({ id }) => id)
    if (ids.length === 0) return []
    const cancelling = this.closer.cancellingFor()
    return ids.filter(id => {
      const key = flowKey({ topic, id })
      const inner = this.#term.tables.flows.innerFlowsOf(key)
      if (inner !== undefined) this.ender.check(inner)
      return inner !== undefined || cancelling.has(key)
    })
  }

  #awaitsInnerFlow(id: string): boolean {
    const { state } = this.#term.options.machine
    return this.reports.sourcesOf(id).some(({ topicId, report }) => report?.waitingFlows && !wasDeleted(state, topicId))
  }

  /** Resolves once no job of the ended flow can run. */
  async #confirmNoJobsLeft({ id, cancels, rights }: EndFlowRequest, flow: FlowRow): Promise<void> {
    if (flow.cancels.length > 0) await this.closer.closed(id)
    else if (cancels.length + rights.length > 0) this.#assertNoJobsLeft(id, flow)
  }

  /** @returns whether it has proposed a cancellation */
  async #cancelKeptJobs(id: string, flow: FlowRow, rights: string[]): Promise<boolean> {
    if (!keepsJobsAt(flow, this.#term.options.timeMs())) return false
    this.#assertMayCancel(id, flow, rights)
    if (rights.length === 0) return false
    await this.ender.cancelKeptJobs(id, flow, rights)
    return true
  }

  /** The node that receives the call checks this only for a waiting flow, whose description has the open jobs. */
  #assertMayCancel(id: string, flow: FlowRow, rights: readonly string[]): void {
    for (const { condition, open } of this.ender.totalsOf(id, flow).progress) {
      const { group } = condition!
      if (open.every(({ topic }) => mayConsume(rights, topic, group))) continue
      const message = `the jobs of flow ${id} cannot be cancelled without the permission to consume them as ${group}`
      throw new MillraceError('PERMISSION_DENIED', message)
    }
  }

  /** Partitions forget the jobs of a flow that ends without its last record or before an upgrade, or that expires. */
  #assertNoJobsLeft(id: string, flow: FlowRow): void {
    const { state } = flow
    if (state === FlowState.FINISHED && !wasCutShort(flow)) return
    const { topic } = this.#term.replica
    const why =
      state === FlowState.FINISHED ? 'was finished before all of them had ended' : 'was cancelled without them'
    const message = `the jobs of flow ${id} of ${topic} cannot be cancelled any more, because the flow ${why}; pause their consumer group, or cancel them one by one`
    throw new MillraceError('INVALID_ARGUMENT', message, { details: { flowTopic: topic, flowId: id } })
  }

  #assertKey(id: string, recordSet: Uint8Array): void {
    const { storesCounts, replica } = this.#term
    const conflict = storesCounts ? keyConflict({ topic: replica.topic, id }, this.#row(id), recordSet) : undefined
    if (conflict !== undefined) throw conflict
  }

  /** The conditions of a flow that is about to begin under this id. One that only replaces a last record does not count. */
  #awaitedConditions(id: string): readonly FlowCondition[] | undefined {
    const { tables, options } = this.#term
    return tables.flows.waiting.has(id) ? undefined : this.#awaited.conditionsOf(id, options.clock.monotonicMs())
  }

  #row(id: string): FlowRow | undefined {
    return this.#term.tables.flows.get(id, this.#term.options.timeMs())
  }

  #describe(id: string): Flow | undefined {
    const name = { topic: this.#term.replica.topic, id }
    const flow = this.#row(id)
    if (flow === undefined)
      return this.reports.has(id)
        ? create(FlowSchema, { ...name, after: this.ender.totalsOf(id, flow).progress })
        : undefined
    const { state, startTime, endTime, counts } = flow
    const after =
      state === FlowState.WAITING
        ? this.ender.totalsOf(id, flow).progress
        : flow.after.map((condition, i) => ({ condition, counts: counts[i]! }))
    const openJobs = flow.keepsJobs ? this.ender.totalsOf(id, flow).openJobs : 0n
    return create(FlowSchema, { ...name, state, after, startTime, endTime, openJobs })
  }
}
