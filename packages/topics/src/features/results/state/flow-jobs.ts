/**
 * The records of a partition that are jobs of flows, and how many of them each consumer group has ended. Changed by committed
 * entries only.
 *
 * Invariant: a job is counted once for each name of a group: by the first entry after which it is settled there, or, if it has
 * results, by the entry that records their arrival. So totals only rise, also after a seek or the deletion of a group.
 */
import type { AddedJobs, OutcomeName, SentJobs } from '@millrace/proto'
import { type FlowName, invariants } from '@millrace/record'
import { type Row, RowTable } from '../../../checkpoints/row-table.ts'
import { MEMORY_SIZES } from '../../../memory/memory-sizes.ts'
import type { AcknowledgedJob } from '../../groups/state/consumer-change.ts'
import type { ConsumerGroupState } from '../../groups/state/consumer-group-state.ts'
import type { AppliedChange } from '../../groups/state/partition-consumers.ts'
import { flowKey, flowOfKey } from './flow-names.ts'
import { JobIndex } from './job-index.ts'
import { type EndedJobs, JOBS_CODEC, type JobsOfFlow, noEndedJobs, withAdded } from './jobs-of-flow.ts'
import { OffsetRanges } from './offset-ranges.ts'
import { RESULT_LIMITS } from './result-limits.ts'
import { SettledRanges } from './settled-ranges.ts'

/** A consumer group, right after an entry has changed it. */
export interface GroupAt {
  readonly id: number
  /** The consumer group's name, if the log entry includes it. */
  readonly name?: string | undefined
  readonly state: ConsumerGroupState
  /** Timestamp of the entry. */
  readonly timeMs: number
}

export class FlowJobs {
  readonly table: RowTable<JobsOfFlow>
  /** Called during apply when a flow's counts may have changed. */
  onChange: ((flow: JobsOfFlow) => void) | undefined
  readonly #index: JobIndex<JobsOfFlow>
  /** Each consumer group's cursor after its last change. An optimization: settled jobs below it are already counted. */
  readonly #cursors = new Map<number, number>()
  #flowBytes = 0
  #groupCounts = 0

  constructor(rows: readonly Row[]) {
    this.table = new RowTable('j', JOBS_CODEC, rows)
    const boundsOf = ({ jobs }: JobsOfFlow): readonly number[] => jobs.bounds
    this.#index = new JobIndex(this.table.all.values(), boundsOf, flow => this.has(flow))
    for (const { key, groups } of this.table.all.values()) {
      this.#flowBytes += bytesOf(key)
      this.#groupCounts += groups.size
    }
  }

  get size(): number {
    return this.table.all.size
  }

  /**
   * Estimated memory for tracking the jobs of flows in this partition, excluding the progress counters kept per
   * consumer group.
   */
  get bytes(): number {
    return this.#flowBytes + this.#index.size * MEMORY_SIZES.jobRange
  }

  /** The number of job counters, one per flow and consumer group, including deleted groups. */
  get groupCounts(): number {
    return this.#groupCounts
  }

  /** Whether at least `transferFlows` flows have jobs here that no consumer group has finished. */
  get hasBacklog(): boolean {
    let open = 0
    for (const { jobs, groups } of this.table.all.values()) {
      const isEnded = (group: EndedJobs): boolean => group.jobs.size === jobs.size && group.delivering === undefined
      if (jobs.size > 0 && ![...groups.values()].some(isEnded) && ++open >= RESULT_LIMITS.transferFlows) return true
    }
    return false
  }

  /**
   * The memory that a batch of jobs adds, assuming one consumer group.
   * @param names the flow of each record
   */
  growthBy(names: readonly (FlowName | undefined)[]): { readonly bytes: number; readonly newFlows: number } {
    const runs = names.filter((name, i): name is FlowName => name !== undefined && name !== names[i - 1])
    const added = Array.from(new Set(runs), flowKey).filter(key => this.table.get(key) === undefined)
    const { jobsOfGroup, jobSource, groupOfSource } = MEMORY_SIZES
    const flowBytes = added.reduce((sum, key) => sum + bytesOf(key) + jobsOfGroup + jobSource + groupOfSource, 0)
    return { bytes: flowBytes + runs.length * MEMORY_SIZES.jobRange, newFlows: added.length }
  }

  /** Whether the partition still tracks the flow. */
  has(flow: JobsOfFlow): boolean {
    return this.table.get(flow.key) === flow
  }

  flowOf(offset: number): JobsOfFlow | undefined {
    return this.#index.flowOf(offset)
  }

  /** @param names the flow of each record in the batch */
  appended(names: readonly (FlowName | undefined)[], baseOffset: number, timeMs: number): void {
    const flows = new Map<FlowName, JobsOfFlow>()
    for (const [i, name] of names.entries()) {
      if (name === undefined) continue
      const flow = flows.get(name) ?? this.#open(name, timeMs)
      flows.set(name, flow)
      flow.jobs.add(baseOffset + i)
      this.#index.add(baseOffset + i, flow)
    }
    for (const flow of flows.values()) this.#changed(flow, timeMs)
  }

  /** Counts child jobs that were sent to or received from the partition that `added.key` identifies. */
  added(flow: JobsOfFlow, direction: 'sent' | 'received', added: AddedJobs, timeMs: number): void {
    flow[direction] = withAdded(flow[direction], added)
    this.#changed(flow, timeMs)
  }

  /**
   * Raises the counts of child jobs sent to a partition to the counts that it has received. Jobs in transit are
   * computed as sent minus received, so a deficit would hide later ones.
   */
  raiseSent({ targetKey, flows }: SentJobs, timeMs: number): void {
    for (const received of flows) {
      const flow = this.#open(flowOfKey(received.key), timeMs)
      const jobs = received.jobs - (flow.sent.find(({ key }) => key === targetKey)?.jobs ?? 0n)
      if (jobs > 0n) this.added(flow, 'sent', { ...received, key: targetKey, jobs }, timeMs)
    }
  }

  /** Notes activity of a flow, which makes its report due. The partition tracks the flow from now on. */
  touch(name: FlowName, timeMs: number): JobsOfFlow {
    const flow = this.#open(name, timeMs)
    this.#changed(flow, timeMs)
    return flow
  }

  /**
   * Records that an inner flow of `outer` has started or stopped waiting here.
   * @param end absent unless the inner flow has ended
   */
  innerFlowChanged(outer: FlowName, timeMs: number, end?: 'cancelledFlows' | 'finishedFlows'): JobsOfFlow {
    const flow = this.#open(outer, timeMs)
    if (end !== undefined) flow[end]++
    this.#changed(flow, timeMs)
    return flow
  }

  /** Counts the jobs that a change of a group has settled. @param hasResults whether results of a job are in the outbox */
  groupChanged(
    group: GroupAt,
    { change, effect }: AppliedChange,
    hasResults: (fence: number, offset: number) => boolean,
  ): void {
    const { cursor } = group.state
    const { releases = [] } = change
    const { dropped = [] } = effect
    const isCommit = effect.commit === 'forward'
    const isSeek = change.seek !== undefined || effect.commit === 'back'
    const count = (offsets: readonly number[], end: OutcomeName, fence?: number): void => {
      for (const offset of offsets) {
        const flow = this.flowOf(offset)
        if (flow === undefined) continue
        // The job may have been parked or unparked, which changes the flow's report.
        if (!group.state.isSettled(offset)) this.onChange?.(flow)
        else if (fence !== undefined && hasResults(fence, offset)) this.#awaitResults(group, flow, fence, offset)
        else this.#count(group, flow, offset, offset + 1, end)
      }
    }
    if (change.open !== undefined) this.#inherit(group)
    for (const { outcome, offsets, fence } of effect.ended) if (outcome === 'done') count(offsets, 'done', fence)
    for (const { offsets } of releases) count(offsets, 'dropped')
    count(dropped, 'dropped')
    const skippedFrom = isCommit ? change.commit?.skippedFrom : undefined
    if (skippedFrom !== undefined) this.countSettled(group, skippedFrom, cursor, 'cancelled')
    count(effect.cancelled, isCommit ? 'done' : 'cancelled')
    for (const [from, to] of effect.gaps ?? [])
      this.#index.each(from, to, (first, end, flow) => this.#count(group, flow, first, end, 'cancelled'))
    if (isSeek) this.countSettled(group, 0, cursor, 'cancelled')
    else if (change.open !== undefined) this.countSettled(group, 0, cursor, 'removed')
    else if (isCommit) this.countSettled(group, this.#cursors.get(group.id) ?? 0, cursor, 'done')
    // A job that fails after retention has removed it cannot be redelivered.
    for (const { outcome, offsets } of effect.ended)
      if (outcome !== 'done') count(offsets, isCommit ? 'done' : 'removed')
    this.#cursors.set(group.id, cursor)
    // A seek unparks all jobs, so the job report of every flow may change.
    if (isSeek) for (const flow of this.table.all.values()) this.onChange?.(flow)
  }

  /** Counts the jobs in [from, to) that are settled. */
  countSettled(group: GroupAt, from: number, to: number, how: OutcomeName): void {
    const settled = new SettledRanges(group.state)
    this.#index.each(from, to, (jobsFrom, jobsTo, flow) =>
      settled.each(jobsFrom, jobsTo, (first, end) => this.#count(group, flow, first, end, how)),
    )
  }

  /** Counts a job as done once its last results have left the outbox. */
  delivered({ fence, offset }: AcknowledgedJob, timeMs: number): void {
    const flow = this.flowOf(offset)
    if (flow === undefined) return
    for (const ended of flow.groups.values()) {
      if (ended.delivering?.get(offset) !== fence) continue
      ended.delivering.delete(offset)
      if (ended.delivering.size === 0) ended.delivering = undefined
      ended.done++
      this.#changed(flow, timeMs)
    }
  }

  /**
   * Handles the deletion of a consumer group. Its job counts stay, except in two cases:
   * - A flow has too many groups. Its home still has the counts.
   * - The group's name is unknown, so the counts cannot be reported.
   */
  groupClosed(id: number): void {
    this.#cursors.delete(id)
    for (const flow of this.table.all.values()) {
      const name = flow.groups.get(id)?.name
      if (name === '' || (name !== undefined && flow.groups.size > RESULT_LIMITS.groupsOfFlow)) {
        flow.groups.delete(id)
        this.#groupCounts--
        this.table.set(flow.key, flow)
      }
      this.onChange?.(flow)
    }
  }

  forget(flow: JobsOfFlow): void {
    this.table.delete(flow.key)
    this.#flowBytes -= bytesOf(flow.key)
    this.#groupCounts -= flow.groups.size
    invariants?.check(
      this.size > 0 || (this.#flowBytes === 0 && this.#groupCounts === 0),
      'a partition without flows counts no memory for them',
    )
    this.#index.removed(flow.jobs.bounds.length / 2)
    // Consumer group changes are not tracked while there are no flows, so the cached cursors would go stale.
    if (this.size === 0) this.#cursors.clear()
  }

  #open({ topic, id }: FlowName, timeMs: number): JobsOfFlow {
    const key = flowKey({ topic, id })
    const known = this.table.get(key)
    if (known !== undefined) return known
    const flow: JobsOfFlow = {
      topic,
      id,
      key,
      jobs: new OffsetRanges(),
      timeMs,
      groups: new Map(),
      sent: [],
      received: [],
      cancelledFlows: 0,
      finishedFlows: 0,
    }
    this.#flowBytes += bytesOf(key)
    this.table.set(key, flow)
    return flow
  }

  /** A new consumer group inherits the job counts of a deleted group with the same name. */
  #inherit({ id, name }: GroupAt): void {
    for (const flow of this.table.all.values())
      for (const [earlier, ended] of flow.groups) {
        if (ended.name !== name || flow.groups.has(id)) continue
        flow.groups.delete(earlier)
        flow.groups.set(id, ended)
        this.table.set(flow.key, flow)
      }
  }

  #awaitResults(group: GroupAt, flow: JobsOfFlow, fence: number, offset: number): void {
    const ended = flow.groups.get(group.id) ?? noEndedJobs()
    if (ended.jobs.add(offset) === 0) return
    ended.delivering = (ended.delivering ?? new Map()).set(offset, fence)
    this.#settled(group, flow, ended)
  }

  #count(group: GroupAt, flow: JobsOfFlow, from: number, to: number, end: OutcomeName): void {
    const ended = flow.groups.get(group.id) ?? noEndedJobs()
    const jobs = ended.jobs.add(from, to)
    if (jobs === 0) return
    ended[end] += jobs
    this.#settled(group, flow, ended)
  }

  #settled({ id, name, timeMs }: GroupAt, flow: JobsOfFlow, ended: EndedJobs): void {
    ended.name ||= name ?? ''
    if (!flow.groups.has(id)) this.#groupCounts++
    flow.groups.set(id, ended)
    this.#changed(flow, timeMs)
  }

  #changed(flow: JobsOfFlow, timeMs: number): void {
    flow.timeMs = timeMs
    this.table.set(flow.key, flow)
    this.onChange?.(flow)
  }
}

function bytesOf(key: string): number {
  return MEMORY_SIZES.flowWithJobs + 2 * key.length
}
