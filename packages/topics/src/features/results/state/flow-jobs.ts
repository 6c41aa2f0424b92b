/**
 * The records of a partition that are jobs of flows, and how many of them each consumer group has ended. Changed by committed
 * entries only.
 *
 * Invariant: a job is counted for a group by the first entry after which it is settled there, and never again. So totals only
 * rise, also when a seek has the group handle its jobs a second time.
 */
import { create } from '@bufbuild/protobuf'
import { type ForgottenFlow, JobsRowSchema } from '@millrace/proto'
import type { FlowName } from '@millrace/record'
import { MEMORY_SIZES } from '../../../base/memory-sizes.ts'
import type { ConsumerGroupState } from '../../groups/state/consumer-group-state.ts'
import type { AppliedChange } from '../../groups/state/partition-consumers.ts'
import { JobIndex } from './job-index.ts'
import { OffsetRanges } from './offset-ranges.ts'
import { messageCodec, type Row, type RowCodec, RowTable } from './row-table.ts'

export type JobEnd = 'done' | 'dropped' | 'cancelled' | 'removed'

export type EndedJobs = Record<JobEnd, number> & { readonly jobs: OffsetRanges }

export interface JobsOfFlow extends FlowName {
  readonly key: string
  readonly jobs: OffsetRanges
  /** When a job was last appended, or has ended. */
  timeMs: number
  /** By the id of the consumer group. */
  readonly groups: Map<number, EndedJobs>
}

/** A consumer group, right after an entry has changed it. */
export interface GroupAt {
  readonly id: number
  readonly state: ConsumerGroupState
  /** Of the entry. */
  readonly timeMs: number
}

export class FlowJobs {
  readonly table: RowTable<JobsOfFlow>
  /** Hears of a flow whose counts may have changed, from within apply. */
  onChange: ((flow: JobsOfFlow) => void) | undefined
  readonly #index: JobIndex<JobsOfFlow>
  /** The cursor of each group after its last change. Only saves work: what is settled below it has been counted. */
  readonly #cursors = new Map<number, number>()
  #flowBytes = 0

  constructor(rows: readonly Row[]) {
    this.table = new RowTable('j', JOBS_CODEC, rows)
    const boundsOf = ({ jobs }: JobsOfFlow): readonly number[] => jobs.bounds
    this.#index = new JobIndex(this.table.all.values(), boundsOf, flow => this.has(flow))
    for (const key of this.table.all.keys()) this.#flowBytes += bytesOf(key)
  }

  get size(): number {
    return this.table.all.size
  }

  /** In memory, without the counts of consumer groups. */
  get bytes(): number {
    return this.#flowBytes + this.#index.size * MEMORY_SIZES.jobRange
  }

  /** The memory that a batch adds, with the counts of one group. @param names as for {@link appended} */
  growthBy(names: readonly (FlowName | undefined)[]): { readonly bytes: number; readonly newFlows: number } {
    const runs = names.filter((name, i): name is FlowName => name !== undefined && name !== names[i - 1])
    const added = Array.from(new Set(runs), keyOf).filter(key => this.table.get(key) === undefined)
    const flowBytes = added.reduce((sum, key) => sum + bytesOf(key) + MEMORY_SIZES.jobsOfGroup, 0)
    return { bytes: flowBytes + runs.length * MEMORY_SIZES.jobRange, newFlows: added.length }
  }

  /** False once it was forgotten. */
  has(flow: JobsOfFlow): boolean {
    return this.table.get(flow.key) === flow
  }

  flowOf(offset: number): JobsOfFlow | undefined {
    return this.#index.flowOf(offset)
  }

  /** @param names for each record of a batch */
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

  /** Counts the jobs that a change of a group has settled. */
  groupChanged(group: GroupAt, { change, effect }: AppliedChange): void {
    const { cursor } = group.state
    const isCommit = effect.commit === 'forward'
    const count = (offsets: readonly number[], end: JobEnd): void => {
      for (const offset of offsets) this.#count(group, offset, this.flowOf(offset), end)
    }
    for (const { outcome, offsets } of effect.ended) if (outcome === 'done') count(offsets, 'done')
    for (const { offsets } of change.releases ?? []) count(offsets, 'dropped')
    count(effect.cancelled, isCommit ? 'done' : 'cancelled')
    if (change.seek !== undefined || effect.commit === 'back') this.countSettled(group, 0, cursor, 'cancelled')
    else if (change.open !== undefined) this.countSettled(group, 0, cursor, 'removed')
    else if (isCommit) this.countSettled(group, this.#cursors.get(group.id) ?? 0, cursor, 'done')
    // A job that fails after retention has removed it cannot come again.
    for (const { outcome, offsets } of effect.ended)
      if (outcome !== 'done') count(offsets, isCommit ? 'done' : 'removed')
    this.#cursors.set(group.id, cursor)
  }

  /** Counts the jobs in [from, to) that are settled. */
  countSettled(group: GroupAt, from: number, to: number, end: JobEnd): void {
    this.#index.each(from, to, (offset, flow) => this.#count(group, offset, flow, end))
  }

  groupClosed(id: number): void {
    this.#cursors.delete(id)
    for (const flow of this.table.all.values()) if (flow.groups.delete(id)) this.table.set(flow.key, flow)
  }

  forget({ topic, id, appended }: ForgottenFlow): void {
    const flow = this.table.get(keyOf({ topic, id }))
    if (flow?.jobs.size !== Number(appended)) return
    this.table.delete(flow.key)
    this.#flowBytes -= bytesOf(flow.key)
    this.#index.removed(flow.jobs.bounds.length / 2)
    // Without flows, changes of groups are not followed.
    if (this.size === 0) this.#cursors.clear()
  }

  #open(name: FlowName, timeMs: number): JobsOfFlow {
    const key = keyOf(name)
    if (this.table.get(key) === undefined) this.#flowBytes += bytesOf(key)
    const flow = this.table.get(key) ?? { ...name, key, jobs: new OffsetRanges(), timeMs, groups: new Map() }
    this.table.set(key, flow)
    return flow
  }

  #count({ id, state, timeMs }: GroupAt, offset: number, flow: JobsOfFlow | undefined, end: JobEnd): void {
    if (flow === undefined) return
    if (!state.isSettled(offset)) {
      // It may have been parked or released.
      this.onChange?.(flow)
      return
    }
    const ended = flow.groups.get(id) ?? { jobs: new OffsetRanges(), done: 0, dropped: 0, cancelled: 0, removed: 0 }
    if (!ended.jobs.add(offset)) return
    ended[end]++
    flow.groups.set(id, ended)
    this.#changed(flow, timeMs)
  }

  #changed(flow: JobsOfFlow, timeMs: number): void {
    flow.timeMs = timeMs
    this.table.set(flow.key, flow)
    this.onChange?.(flow)
  }
}

/** The name of a topic has no space. */
function keyOf({ topic, id }: FlowName): string {
  return `${topic} ${id}`
}

/** The name is kept here, and again in the flow's home. */
function bytesOf(key: string): number {
  return MEMORY_SIZES.flowWithJobs + 2 * key.length
}

const ROW = messageCodec(JobsRowSchema)

const JOBS_CODEC: RowCodec<JobsOfFlow> = {
  encode: ({ jobs, timeMs, groups }) =>
    ROW.encode(
      create(JobsRowSchema, {
        jobs: jobs.runs,
        time: BigInt(timeMs),
        groups: Array.from(groups, ([group, { jobs: ended, done, dropped, cancelled, removed }]) => ({
          group: BigInt(group),
          jobs: ended.runs,
          counts: {
            done: BigInt(done),
            dropped: BigInt(dropped),
            cancelled: BigInt(cancelled),
            removed: BigInt(removed),
          },
        })),
      }),
    ),
  decode: (bytes, key) => {
    const { jobs, time, groups } = ROW.decode(bytes, key)
    const ended = groups.map(({ group, jobs: runs, counts }): [number, EndedJobs] => [
      Number(group),
      {
        jobs: OffsetRanges.ofRuns(runs),
        done: Number(counts!.done),
        dropped: Number(counts!.dropped),
        cancelled: Number(counts!.cancelled),
        removed: Number(counts!.removed),
      },
    ])
    const space = key.indexOf(' ')
    const name = { key, topic: key.slice(0, space), id: key.slice(space + 1) }
    return { ...name, jobs: OffsetRanges.ofRuns(jobs), timeMs: Number(time), groups: new Map(ended) }
  },
}
