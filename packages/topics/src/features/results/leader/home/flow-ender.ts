/**
 * Ends the flows that wait in a partition, on its leader: when their conditions hold, when their outer flow is
 * cancelled, or on request.
 *
 * The entry that ends a flow also puts its last record into the outbox, and takes effect only if the flow is unchanged
 * and still waiting. So the record is delivered once. Partitions report only committed totals, so it is never early.
 */
import { create } from '@bufbuild/protobuf'
import { type FlowEnd, FlowEndSchema, type FlowProgress, type FlowRow, FlowSchema } from '@millrace/proto'
import { plainFlow } from '@millrace/proto/plain-flow'
import { flowKey } from '../../state/flow-names.ts'
import { outerFlowOf } from '../../state/last-record.ts'
import { RESULT_LIMITS } from '../../state/result-limits.ts'
import { partitionOfLastRecord } from '../flow-home.ts'
import type { ResultsTerm } from '../results-term.ts'
import { type Cancel, partitionsToNotify } from './cancel-scope.ts'
import type { FlowCloser } from './flow-closer.ts'
import { FlowTotals, hasEndedEarly } from './flow-totals.ts'
import type { ReportReceiver } from './report-receiver.ts'

const RETRY_MS = 500
/** How long the removal of expired flows waits to piggyback on an entry that ends other flows. */
const FORGET_DELAY_MS = 60_000
/** Maximum total of flow conditions, permission patterns and partitions to notify in one `endFlows` entry. */
const ITEMS_PER_ENTRY = 1_024

export class FlowEnder {
  readonly #term: ResultsTerm
  readonly #reports: ReportReceiver
  readonly #closer: FlowCloser
  /** Flows that may have to end now. */
  readonly #due = new Set<string>()
  /** Waiting flows whose outer flow is cancelled. */
  readonly #toCancel = new Set<string>()
  #isEnding = false

  constructor(term: ResultsTerm, reports: ReportReceiver, closer: FlowCloser) {
    this.#term = term
    this.#reports = reports
    this.#closer = closer
  }

  get isIdle(): boolean {
    return !this.#isEnding && this.#due.size + this.#toCancel.size === 0
  }

  check(ids: Iterable<string>): void {
    for (const id of ids) if (!this.#toCancel.has(id)) this.#due.add(id)
    this.#term.wake()
  }

  /**
   * Ends the due flows.
   * @returns the delay until the next call is needed, unless an event comes first
   */
  work(): number {
    const { tables, options, replica } = this.#term
    if (replica.machine.losses.isHeld) return Number.POSITIVE_INFINITY
    const { firstExpiryMs } = tables.flows
    const hasExpired = firstExpiryMs + FORGET_DELAY_MS <= options.timeMs()
    if (!this.#isEnding && (this.#due.size > 0 || hasExpired || this.#mayCancel)) void this.#endDue(hasExpired)
    return Number.isFinite(firstExpiryMs) ? FORGET_DELAY_MS : Number.POSITIVE_INFINITY
  }

  /**
   * Ends a flow on request. Has no effect if its last record is replaced meanwhile.
   * @throws MillraceError if the proposal fails
   */
  async endNow(id: string, flow: FlowRow | undefined, isFinished: boolean, { cancels, rights }: Cancel): Promise<void> {
    const isByRights = flow !== undefined && rights.length > 0 && this.#term.storesCounts
    const end = {
      ...this.#endOf(id, flow, isFinished),
      ...(isByRights ? this.#cancelOf(id, flow, rights) : { cancels }),
    }
    const leavesJobs = flow !== undefined && end.cancels.length === 0
    const isEarly = leavesJobs && (!isFinished || hasEndedEarly({ after: flow.after, counts: end.counts }))
    await this.#propose([{ ...end, keepsJobs: isEarly && this.#term.keepsJobs }])
  }

  /**
   * Cancels the jobs that partitions have kept for an ended flow.
   * @throws MillraceError if the proposal fails
   */
  async cancelKeptJobs(id: string, flow: FlowRow, rights: string[]): Promise<void> {
    await this.#propose([create(FlowEndSchema, { id, startIndex: flow.index, ...this.#cancelOf(id, flow, rights) })])
  }

  /**
   * Cancels those of the flows whose outer flow is cancelled.
   * @throws MillraceError if a proposal fails
   */
  async cancelWithOuterFlows(ids: readonly string[]): Promise<void> {
    for (const id of ids) {
      const end = this.#endWithOuterFlow(id)
      if (end !== undefined) await this.#propose([end])
    }
  }

  totalsOf(id: string, flow: FlowRow | undefined): FlowTotals {
    return new FlowTotals(
      flow?.after ?? [],
      this.#reports.sourcesOf(id),
      this.#term.options.machine.state,
      flow?.sender,
    )
  }

  /**
   * Proposes an entry that ends the due flows.
   * @param hasExpired whether expired flows must be removed, which needs an entry even if no flow ends
   */
  async #endDue(hasExpired: boolean): Promise<void> {
    this.#isEnding = true
    const ends: FlowEnd[] = []
    try {
      let items = 0
      for (const end of this.#dueEnds()) {
        ends.push(end)
        items += end.counts.length + end.rights.length + end.notified.length
        if (ends.length >= RESULT_LIMITS.flowsPerBatch || items >= ITEMS_PER_ENTRY) break
      }
      if (ends.length > 0 || hasExpired) await this.#propose(ends)
      // Yield to the event loop before checking the next batch of flows.
      else if (this.#due.size > 0) await this.#term.sleep(0)
    } catch (error) {
      for (const { id } of ends) this.#due.add(id)
      this.#term.warn('flows cannot be ended', error)
      await this.#term.sleep(RETRY_MS)
    }
    this.#isEnding = false
    if (!this.isIdle) this.#term.wake()
  }

  get #mayCancel(): boolean {
    return this.#toCancel.size > 0 && !this.#closer.isBusy
  }

  *#dueEnds(): Generator<FlowEnd> {
    const { waiting } = this.#term.tables.flows
    for (const id of takeFrom(this.#due)) {
      const flow = waiting.get(id)
      if (flow === undefined) continue
      if (this.#outerCancelOf(flow) !== undefined) this.#toCancel.add(id)
      else if (this.totalsOf(id, flow).isFulfilled) yield this.#endOf(id, flow, true)
    }
    if (!this.#mayCancel) return
    for (const id of takeFrom(this.#toCancel)) {
      const end = this.#endWithOuterFlow(id)
      // The inner flow may have been replaced meanwhile, or may no longer belong to the cancelled outer flow.
      if (end === undefined) this.#due.add(id)
      else yield end
    }
  }

  /** @returns undefined unless the flow waits, and the cancellation of its outer flow propagates to it */
  #endWithOuterFlow(id: string): FlowEnd | undefined {
    const flow = this.#term.tables.flows.waiting.get(id)
    const cancel = flow && this.#outerCancelOf(flow)
    if (flow === undefined || cancel === undefined) return undefined
    return { ...this.#endOf(id, flow, false), ...this.#cancelOf(id, flow, cancel.rights), cancelledBy: cancel.key }
  }

  /** @returns undefined unless the flow has an outer flow whose cancellation propagates to it */
  #outerCancelOf({ recordSet }: FlowRow): { readonly key: string; readonly rights: string[] } | undefined {
    const { tables, options } = this.#term
    const outer = outerFlowOf(recordSet)
    const { rights = [] } = tables.cancelled.get(outer, options.timeMs()) ?? {}
    return rights.length === 0 ? undefined : { key: flowKey(outer!), rights }
  }

  async #propose(ends: FlowEnd[]): Promise<void> {
    await this.#term.propose({ case: 'endFlows', value: { ends } })
    for (const { id } of ends) {
      if (!this.#term.tables.flows.waiting.has(id)) this.#reports.dropUnstored(id)
      this.#closer.close(id)
    }
  }

  #cancelOf(id: string, { after }: FlowRow, rights: string[]): Cancel & Pick<FlowEnd, 'notified'> {
    const cancel = { cancels: after, rights }
    return {
      ...cancel,
      notified: partitionsToNotify(cancel, this.#reports.sourcesOf(id), this.#term.options.machine.state),
    }
  }

  #endOf(id: string, flow: FlowRow | undefined, isFinished: boolean): FlowEnd {
    if (flow === undefined) return create(FlowEndSchema, { id })
    const { progress } = this.totalsOf(id, flow)
    const end = { id, startIndex: flow.index, counts: progress.map(({ counts }) => counts!) }
    if (!isFinished) return create(FlowEndSchema, end)
    const { replica, topicId, topic, storesCounts } = this.#term
    const partition = flow.partition ?? partitionOfLastRecord(topic!, flow.recordSet, replica.partition)
    return create(FlowEndSchema, {
      ...end,
      target: { topic: replica.topic, topicId, partition },
      summary: storesCounts ? summaryOf(id, progress) : '',
    })
  }
}

/**
 * Yields as many flow ids as one turn should check. Each is removed when the caller asks for the next, so an error
 * loses none.
 */
function* takeFrom(ids: Set<string>): Generator<string> {
  let left = RESULT_LIMITS.flowsPerBatch
  for (const id of ids) {
    if (left-- === 0) return
    yield id
    ids.delete(id)
  }
}

function summaryOf(id: string, progress: FlowProgress[]): string {
  const { after } = plainFlow(create(FlowSchema, { after: progress }))
  return JSON.stringify({ id, after: after.map(({ open: _, missingFromCaller: __, ...counts }) => counts) })
}
