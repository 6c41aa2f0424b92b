/**
 * Ends the flows that wait in a partition, on its leader: when their conditions hold, when their outer flow is cancelled, or on
 * request.
 *
 * A last record goes into the outbox by the entry that ends its flow, and that entry counts only if the flow still waits as the
 * leader knew it. So it comes once. Partitions report committed totals only, so it never comes early.
 */
import { create } from '@bufbuild/protobuf'
import { type FlowEnd, FlowEndSchema, type FlowProgress, type FlowRow, FlowSchema } from '@millrace/proto'
import { plainFlow } from '@millrace/proto/plain-flow'
import { flowKey } from '../state/flow-names.ts'
import { outerFlowOf } from '../state/last-record.ts'
import { RESULT_LIMITS } from '../state/result-limits.ts'
import { type Cancel, partitionsToNotify } from './cancel-scope.ts'
import type { FlowCloser } from './flow-closer.ts'
import { partitionOfLastRecord } from './flow-home.ts'
import { FlowTotals } from './flow-totals.ts'
import type { ReportReceiver } from './report-receiver.ts'
import type { ResultsTerm } from './results-term.ts'

const RETRY_MS = 500
/** Expired flows wait so long for an entry that ends others, before they get one of their own. */
const FORGET_DELAY_MS = 60_000
/** Conditions, rights and partitions in one entry. */
const ITEMS_AT_ONCE = 1_024

export class FlowEnder {
  readonly #term: ResultsTerm
  readonly #reports: ReportReceiver
  readonly #closer: FlowCloser
  /** Flows that may have to end now. */
  readonly #due = new Set<string>()
  #isEnding = false

  constructor(term: ResultsTerm, reports: ReportReceiver, closer: FlowCloser) {
    this.#term = term
    this.#reports = reports
    this.#closer = closer
  }

  get isIdle(): boolean {
    return !this.#isEnding && this.#due.size === 0
  }

  check(ids: Iterable<string>): void {
    for (const id of ids) this.#due.add(id)
    this.#term.wake()
  }

  /** @returns the time until it has to be called again although nothing has happened */
  work(): number {
    const { tables, options } = this.#term
    const { firstExpiryMs } = tables.flows
    const hasExpired = firstExpiryMs + FORGET_DELAY_MS <= options.timeMs()
    if (!this.#isEnding && (this.#due.size > 0 || hasExpired)) void this.#endDue(hasExpired)
    return Number.isFinite(firstExpiryMs) ? FORGET_DELAY_MS : Number.POSITIVE_INFINITY
  }

  /** Has no effect if the last record is replaced meanwhile. @throws MillraceError as a proposal does */
  async endNow(id: string, flow: FlowRow | undefined, isFinished: boolean, { cancels, rights }: Cancel): Promise<void> {
    const isByRights = flow !== undefined && rights.length > 0 && this.#term.storesCounts
    await this.#propose([
      { ...this.#endOf(id, flow, isFinished), ...(isByRights ? this.#cancelOf(id, flow, rights) : { cancels }) },
    ])
  }

  totalsOf(id: string, flow: FlowRow | undefined): FlowTotals {
    return new FlowTotals(flow?.after ?? [], this.#reports.sourcesOf(id), this.#term.options.machine.state)
  }

  /** @param hasExpired an entry is needed even if no flow ends */
  async #endDue(hasExpired: boolean): Promise<void> {
    this.#isEnding = true
    const ends: FlowEnd[] = []
    try {
      let items = 0
      let checked = 0
      for (const id of this.#due) {
        if (++checked > RESULT_LIMITS.flowsAtOnce || items >= ITEMS_AT_ONCE) break
        const end = this.#dueEnd(id)
        this.#due.delete(id)
        if (end === undefined) continue
        ends.push(end)
        items += end.counts.length + end.rights.length + end.notified.length
      }
      if (ends.length > 0 || hasExpired) await this.#propose(ends)
      // Otherwise the next round would run in this turn too.
      else if (this.#due.size > 0) await this.#term.sleep(0)
    } catch (error) {
      for (const { id } of ends) this.#due.add(id)
      this.#term.warn('flows cannot be ended', error)
      await this.#term.sleep(RETRY_MS)
    }
    this.#isEnding = false
    if (this.#due.size > 0) this.#term.wake()
  }

  #dueEnd(id: string): FlowEnd | undefined {
    const { tables, options } = this.#term
    const flow = tables.flows.waiting.get(id)
    if (flow === undefined) return undefined
    const outer = outerFlowOf(flow.recordSet)
    const { rights = [] } = tables.cancelled.get(outer, options.timeMs()) ?? {}
    if (rights.length > 0)
      return { ...this.#endOf(id, flow, false), ...this.#cancelOf(id, flow, rights), cancelledBy: flowKey(outer!) }
    return this.totalsOf(id, flow).isFulfilled ? this.#endOf(id, flow, true) : undefined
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
    const partition = partitionOfLastRecord(topic!, flow.recordSet, replica.partition)
    return create(FlowEndSchema, {
      ...end,
      target: { topic: replica.topic, topicId, partition },
      summary: storesCounts ? summaryOf(id, progress) : '',
    })
  }
}

function summaryOf(id: string, progress: FlowProgress[]): string {
  const { after } = plainFlow(create(FlowSchema, { after: progress }))
  return JSON.stringify({ id, after: after.map(({ open: _, ...counts }) => counts) })
}
