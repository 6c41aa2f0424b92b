/** The jobs of flows, from the committed records and the states of consumer groups, apart from how the partitions count them. */
import { FrameKind, recordInputs } from '@millrace/record'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import { type AppliedChange, type FlowCondition, JOB_ENDS_LEVEL } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'
import { changeOf } from './group-checks.ts'

export interface Job {
  readonly flow: string
  readonly partition: SimPartition
  readonly offset: number
  /** Whether a job of the same flow has added it. */
  readonly isAdded: boolean
  /** The groups that have had it settled at some time, each with the values of the results of that first time. */
  readonly settled: Map<string, readonly string[]>
  /** The groups whose member had done it then, and those that have had it parked at some time. */
  readonly done: Set<string>
  readonly parked: Set<string>
}

type Condition = Pick<FlowCondition, 'group' | 'countsParked'>

export class JobLog {
  readonly #cluster: SimCluster
  readonly #groups: readonly ConsumerGroupInfo[]
  readonly #jobs: Job[] = []
  /** All records that can be read, by value. */
  readonly #stored = new Map<string, Job | undefined>()
  /** For each result, the flows of which it would be a child job. The focus `fan-out` checks the enclosing ones. */
  readonly #producers = new Map<string, readonly string[]>()
  /** The groups for which a program was told that the jobs of a flow are cancelled. */
  readonly #cancelled = new Map<string, readonly string[]>()

  constructor(cluster: SimCluster, groups: readonly ConsumerGroupInfo[]) {
    this.#cluster = cluster
    this.#groups = groups
    cluster.onAnyCommitted.push(committed => this.#appended(committed))
    cluster.onCommitted.push(committed => this.#groupsChanged(committed))
  }

  /** After entries were given up, a partition may have forgotten which jobs were added or cancelled. */
  get hasLosses(): boolean {
    return this.#cluster.allPartitions.some(({ lostRanges }) => lostRanges.length > 0)
  }

  of(flow: string): readonly Job[] {
    return this.#jobs.filter(job => job.flow === flow)
  }

  /** Whether the job is settled and its results can be read. */
  hasEnded({ settled, parked }: Job, { group, countsParked }: Condition): boolean {
    if (countsParked && parked.has(group)) return true
    return settled.get(group)?.every(value => this.#stored.has(value) || this.hasLosses) === true
  }

  /** Whether the job has ended, and so have all that it has added. */
  isComplete(job: Job, condition: Condition): boolean {
    if (condition.countsParked && job.parked.has(condition.group)) return true
    const results = job.settled.get(condition.group)?.map(value => this.#stored.get(value)) ?? []
    return (
      this.hasEnded(job, condition) &&
      results.every(child => child?.flow !== job.flow || this.isComplete(child, condition))
    )
  }

  /** A program was told that the jobs of the flow are cancelled. */
  cancelled(flow: string, groups: readonly string[]): void {
    this.#cancelled.set(flow, groups)
    for (const job of this.of(flow)) for (const group of this.#groups) this.#checkNotHeld(job, group)
  }

  #checkNotHeld({ flow, partition, offset, settled }: Job, { id, name }: ConsumerGroupInfo): void {
    // A partition that is added may hear of the cancel only with its first report.
    if (partition.number >= this.#cluster.settings.partitions) return
    // A seek may replay what was settled before the cancel.
    if (this.#cancelled.get(flow)?.includes(name) !== true || settled.has(name) || this.hasLosses) return
    const isHeld = [...(partition.state.consumers.get(id)?.handOuts.values() ?? [])].some(({ records }) =>
      records.has(offset),
    )
    invariant(
      !isHeld,
      'no worker has a job of a cancelled flow',
      () => `${flow}: record ${offset} of ${partition.name}`,
    )
  }

  #appended({ partition, records, isLost }: Committed): void {
    if (isLost) return
    for (const { partOf, offset, value } of records) {
      const isAdded = partOf !== undefined && this.#producers.get(value)?.includes(partOf.id) === true
      const job: Job | undefined = partOf && {
        flow: partOf.id,
        partition,
        offset,
        isAdded,
        settled: new Map(),
        done: new Set(),
        parked: new Set(),
      }
      this.#stored.set(value, job)
      if (job !== undefined) this.#jobs.push(job)
    }
  }

  #groupsChanged(committed: Committed): void {
    const { kind, level } = committed.frame.header
    if (kind !== FrameKind.cursor && kind !== FrameKind.logStart) return
    for (const group of this.#groups) {
      const applied = changeOf(committed, group.id)
      for (const job of this.#jobs) if (job.partition === committed.partition) this.#follow(job, group, applied, level)
    }
  }

  #follow(job: Job, group: ConsumerGroupInfo, applied: AppliedChange | undefined, level: number): void {
    const { offset } = job
    const end = applied?.effect.ended.find(({ offsets }) => offsets.includes(offset))
    const isHandled = end?.outcome === 'done'
    const ends = isHandled && level >= JOB_ENDS_LEVEL ? applied!.change.ends! : []
    const { results = [] } = ends.find(({ fence, offsets }) => fence === end!.fence && offsets?.[0] === offset) ?? {}
    const values = results.flatMap(({ recordSet }) =>
      recordInputs(recordSet).map(({ value }) => Buffer.from(value as Uint8Array).toString()),
    )
    const enclosing = results.flatMap(({ enclosingFlows }) => enclosingFlows.map(key => key.split(' ')[1]!))
    for (const value of values) this.#producers.set(value, [job.flow, ...enclosing])
    if (end?.outcome === 'parked') job.parked.add(group.name)
    this.#checkNotHeld(job, group)
    if (job.settled.has(group.name) || job.partition.state.consumers.get(group.id)?.isSettled(offset) !== true) return
    job.settled.set(group.name, values)
    if (isHandled || applied?.effect.commit === 'forward') job.done.add(group.name)
  }
}
