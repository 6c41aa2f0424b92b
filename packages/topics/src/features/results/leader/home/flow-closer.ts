/**
 * Notifies the partitions with a flow's jobs that the flow has ended. Runs on the leader of the flow's home. The stored
 * counts list the partitions that have not confirmed, so a new leader can continue. A partition stays listed after it
 * has confirmed while it keeps open jobs, or its outbox has another last record of the flow. That keeps the id reserved.
 *
 * Such a last record begins a new flow once no partition is listed. When it arrives, the partitions are therefore told to
 * keep nothing but the counts of its own child jobs.
 */
import { create } from '@bufbuild/protobuf'
import {
  type ClosedFlow,
  ClosedFlowSchema,
  CloseJobsRequestSchema,
  type CloseJobsResponse,
  type FlowRow,
  type JobSource,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { expiryMs, keepsJobsAt } from '../../state/flow-table.ts'
import { targetKey } from '../../state/outbox.ts'
import { RESULT_LIMITS } from '../../state/result-limits.ts'
import { wasDeleted } from '../flow-home.ts'
import type { ResultsTerm } from '../results-term.ts'
import { SendQueues } from '../send-queues.ts'
import { awaitedGroups, cancelledGroups, reachesInnerFlows } from './cancel-scope.ts'

const RETRY_MS = 250
/** Interval for polling a partition until its inner flows are cancelled. */
const PENDING_MS = 50
/** Maximum interval for polling a partition until its last records have arrived. */
const IN_TRANSIT_MAX_MS = 10_000
/**
 * Minimum time for which a partition remembers a flow's cancellation, so that even one that arrives late can propagate
 * to inner flows.
 */
const REFUSAL_MIN_MS = 5_000
/**
 * A flow's id stays reserved this long after the partitions with its jobs have acknowledged its end. A delayed
 * duplicate of that notification would otherwise hit a new flow with the same id.
 */
const LATE_CALL_MS = 5_000
/** Maximum consumer group names and permission patterns in one `CloseJobs` request. */
const NAMES_PER_REQUEST = 2_048
const ALL_REPORTS = BigInt(Number.MAX_SAFE_INTEGER)

/** The partitions that have confirmed the end of a flow but stay listed. */
interface Confirmations {
  /** The entry that the confirmations are about. A later one may cancel the flow's jobs. */
  readonly flowIndex: bigint
  /** The log index of each partition's confirmation. */
  readonly bySource: Map<string, bigint>
}

export class FlowCloser {
  readonly #term: ResultsTerm
  readonly #sendQueues: SendQueues<JobSource, string>
  /** The flows that are being closed, each with the callers that wait for it. */
  readonly #closing = new Map<string, PromiseWithResolvers<void> | undefined>()
  readonly #confirmed = new Map<string, Confirmations>()
  /** The flows for whose id a last record waits. */
  readonly #restarting = new Set<string>()
  /** The flows that a test's clock advance is about to expire. */
  readonly #expiring = new Set<string>()
  /** By partition, the flows about whose last records in transit it will be asked again. */
  readonly #deferred = new Map<string, { readonly ids: Set<string>; readonly timer: { cancel(): void } }>()

  constructor(term: ResultsTerm) {
    this.#term = term
    this.#sendQueues = new SendQueues(term, (source, due) => this.#send(source, due))
    for (const id of term.tables.flows.counts.table.all.keys()) this.close(id)
  }

  get isIdle(): boolean {
    return (
      this.#restarting.size + this.#expiring.size === 0 &&
      [...this.#closing.keys()].every(id => this.#unconfirmed(id) === 0)
    )
  }

  /**
   * Notifies the partitions with a flow's jobs of its end. Must be called after each entry that has ended the flow or
   * stored job counts for it.
   */
  close(id: string): void {
    const { flows } = this.#term.tables
    if (!flows.isClosing(id)) return
    if (!this.#closing.has(id)) this.#closing.set(id, undefined)
    for (const source of flows.counts.sourcesOf(id)) this.#sendQueues.add(targetKey(source), source, id)
  }

  /** Lets partitions forget the jobs that they would no longer keep at `timeMs`, to which a test advances the clock. */
  expireBy(timeMs: number): void {
    for (const id of this.#closing.keys()) {
      const flow = this.#term.tables.flows.stored(id)
      if (flow?.keepsJobs !== true || keepsJobsAt(flow, timeMs)) continue
      this.#expiring.add(id)
      this.close(id)
    }
  }

  /** Frees the id of an ended flow for a new one. */
  restart(id: string): void {
    if (this.#restarting.has(id)) return
    this.#restarting.add(id)
    this.close(id)
  }

  /** Resolves when all partitions have confirmed the end of the flow. @throws MillraceError LEADERSHIP_LOST */
  async closed(id: string): Promise<void> {
    if (!this.#term.isCurrent) throw this.#lost()
    if (this.#unconfirmed(id) === 0) return
    const waiter = this.#closing.get(id) ?? Promise.withResolvers<void>()
    this.#closing.set(id, waiter)
    await waiter.promise
  }

  /**
   * Identifies the cancelled outer flows that have an inner flow here whose own cancellation is not yet confirmed by
   * all partitions.
   */
  cancellingFor(): ReadonlySet<string | undefined> {
    const { table } = this.#term.tables.flows.counts
    const ids = [...this.#closing.keys()].filter(id => this.#unconfirmed(id) > 0)
    return new Set(ids.map(id => table.get(id)?.cancelledBy))
  }

  /**
   * Whether cancelling more inner flows must wait, to bound the memory for cancellations that partitions have not
   * confirmed. One outstanding confirmation per flow is not counted, so that one dead partition cannot block all
   * cancellations. It needs no more memory than the waiting flow did.
   */
  get isBusy(): boolean {
    const { table } = this.#term.tables.flows.counts
    let unconfirmed = 0
    for (const id of this.#closing.keys())
      if (table.get(id)?.cancelledBy) unconfirmed += Math.max(0, this.#unconfirmed(id) - 1)
    return unconfirmed >= RESULT_LIMITS.unconfirmedCancels
  }

  /** Rejects the waiting callers and stops polling when the leadership ends. */
  end(): void {
    for (const waiter of this.#closing.values()) waiter?.reject(this.#lost())
    for (const { timer } of this.#deferred.values()) timer.cancel()
  }

  #lost(): MillraceError {
    return new MillraceError(
      'LEADERSHIP_LOST',
      `the leader of ${this.#term.name} has changed; the next one continues cancelling the jobs`,
    )
  }

  /** Counts the partitions that have yet to confirm the end of the flow, or have reported jobs since they did. */
  #unconfirmed(id: string): number {
    const { flows } = this.#term.tables
    if (!flows.isClosing(id)) return 0
    const sources = flows.counts.sourcesOf(id)
    const confirmed = this.#confirmed.get(id)
    if (confirmed === undefined || confirmed.flowIndex !== this.#indexOf(id)) return sources.length
    return sources.filter(source => source.index > (confirmed.bySource.get(targetKey(source)) ?? -1n)).length
  }

  #indexOf(id: string): bigint {
    return this.#term.tables.flows.stored(id)?.index ?? 0n
  }

  #noteConfirmation(id: string, key: string, index: bigint): void {
    const flowIndex = this.#indexOf(id)
    const known = this.#confirmed.get(id)
    const bySource = known?.flowIndex === flowIndex ? known.bySource : new Map<string, bigint>()
    this.#confirmed.set(id, { flowIndex, bySource: bySource.set(key, index) })
  }

  async #send(source: JobSource, due: Set<string>): Promise<void> {
    const { topic, topicId, partition } = source
    const term = this.#term
    const key = targetKey({ topicId, partition })
    const flows = this.#take(key, due)
    if (flows.length === 0) return
    const flowIndexes = new Map(flows.map(({ id }) => [id, this.#indexOf(id)]))
    const deferred = new Set<string>()
    try {
      const { index, pending, inTransit } = await this.#notify({ topic, topicId, partition }, flows)
      term.assertCurrent()
      // The flow's jobs may have been cancelled meanwhile, or a last record may have arrived.
      const isCurrent = ({ id, restartsAfter }: ClosedFlow): boolean =>
        flowIndexes.get(id) === this.#indexOf(id) && this.#isRestarting(id) === (restartsAfter !== undefined)
      const confirmed = flows.filter(flow => isCurrent(flow) && !pending.includes(flow.id)).map(({ id }) => id)
      for (const id of confirmed.filter(id => inTransit.includes(id))) {
        this.#noteConfirmation(id, key, index)
        deferred.add(id)
      }
      if (deferred.size > 0) this.#askLater(source, deferred)
      const ids = confirmed.filter(id => !deferred.has(id))
      if (ids.some(id => this.#isRestarting(id) || this.#expiresSoon(id))) await term.sleep(LATE_CALL_MS)
      term.assertCurrent()
      if (ids.length > 0)
        await term.propose({
          case: 'forgetCounts',
          value: { sources: [{ source: { topicId, partition, index }, ids }] },
        })
      else if (pending.length > 0) await term.sleep(PENDING_MS)
    } catch (error) {
      term.warn(`${topic}/${partition} cannot be notified of ended flows`, error)
      await term.sleep(RETRY_MS)
    }
    for (const { id } of flows) {
      if (this.#sourceOf(id, key) !== undefined && !deferred.has(id)) due.add(id)
      this.#settle(id)
    }
    // No entry records these confirmations, and cancellations of inner flows may wait for them.
    if (deferred.size > 0) term.wake()
  }

  /** Resolves the callers once all partitions have confirmed, and forgets the flow once none is listed. */
  #settle(id: string): void {
    if (this.#unconfirmed(id) > 0) return
    this.#closing.get(id)?.resolve()
    this.#closing.set(id, undefined)
    if (this.#term.tables.flows.isClosing(id)) return
    this.#closing.delete(id)
    this.#confirmed.delete(id)
    this.#restarting.delete(id)
    this.#expiring.delete(id)
  }

  /** Polls a partition again after as much time as has passed since the flows ended, so that the interval doubles. */
  #askLater(source: JobSource, ids: ReadonlySet<string>): void {
    const { tables, options } = this.#term
    const key = targetKey(source)
    const waiting = this.#deferred.get(key)
    if (waiting !== undefined) {
      for (const id of ids) waiting.ids.add(id)
      return
    }
    const all = new Set(ids)
    const endMs = Math.max(...Array.from(ids, id => Number(tables.flows.stored(id)?.endTime ?? 0)))
    const delayMs = Math.min(Math.max(options.timeMs() - endMs, PENDING_MS), IN_TRANSIT_MAX_MS)
    const timer = options.clock.setTimer(delayMs, () => {
      this.#deferred.delete(key)
      for (const id of all) this.#sendQueues.add(key, source, id)
    })
    this.#deferred.set(key, { ids: all, timer })
  }

  /** False again if the flow's jobs have been cancelled since the last record arrived. */
  #isRestarting(id: string): boolean {
    const { tables, replica } = this.#term
    return this.#restarting.has(id) && tables.flows.delaysRestart(id, replica.level.current)
  }

  /** The state that a partition keeps for a closed flow whose jobs are not cancelled. */
  #keptOf(id: string, flow: FlowRow, source: JobSource): Partial<Omit<ClosedFlow, '$typeName'>> {
    const { tables, options } = this.#term
    const catalogue = options.machine.state
    if (this.#isRestarting(id)) {
      const raftGroup = catalogue.topicById(Number(source.topicId))?.info.partitions[source.partition]?.group
      return { restartsAfter: tables.sources.get(String(raftGroup))?.number ?? 0n }
    }
    if (!keepsJobsAt(flow, options.timeMs()) || this.#expiring.has(id)) return {}
    return { keepsOpen: true, awaitedGroups: awaitedGroups(flow, source, catalogue) }
  }

  #expiresSoon(id: string): boolean {
    const flow = this.#term.tables.flows.stored(id)
    return flow !== undefined && expiryMs(flow) < this.#term.options.timeMs() + LATE_CALL_MS
  }

  #take(key: string, due: Set<string>): ClosedFlow[] {
    const { tables, options } = this.#term
    const taken: ClosedFlow[] = []
    let names = 0
    for (const id of due) {
      if (taken.length >= RESULT_LIMITS.flowsPerBatch || names >= NAMES_PER_REQUEST) break
      due.delete(id)
      const source = this.#sourceOf(id, key)
      if (source === undefined) {
        this.#settle(id)
        continue
      }
      const flow = tables.flows.stored(id)!
      const cancelGroups = cancelledGroups(flow, source, options.machine.state)
      const isCancel = cancelGroups.length > 0 || reachesInnerFlows(flow, source.topic)
      const untilTime = BigInt(Math.max(expiryMs(flow), Math.ceil(options.timeMs()) + REFUSAL_MIN_MS))
      const details = isCancel ? { cancelGroups, rights: flow.rights, untilTime } : this.#keptOf(id, flow, source)
      const closed = create(ClosedFlowSchema, { id, ...details })
      taken.push(closed)
      names += cancelGroups.length + flow.rights.length + closed.awaitedGroups.length
    }
    return taken
  }

  /** Looks up a partition that must still be told that the flow has ended. Returns undefined once it has confirmed. */
  #sourceOf(id: string, key: string): JobSource | undefined {
    const { flows } = this.#term.tables
    return flows.isClosing(id) ? flows.counts.sourcesOf(id).find(source => targetKey(source) === key) : undefined
  }

  async #notify(
    target: Pick<JobSource, 'topic' | 'topicId' | 'partition'>,
    flows: ClosedFlow[],
  ): Promise<Pick<CloseJobsResponse, 'index' | 'pending' | 'inTransit'>> {
    const { options, replica } = this.#term
    if (wasDeleted(options.machine.state, target.topicId)) return { index: ALL_REPORTS, pending: [], inTransit: [] }
    const closed = { topic: replica.topic, topicId: this.#term.topicId, flows }
    return await options.peers.closeJobs(create(CloseJobsRequestSchema, { ...target, closed }))
  }
}
