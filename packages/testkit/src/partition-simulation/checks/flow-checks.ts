/** What must hold of flows. Compares their jobs with the entry that ends a flow, and with what programs are told. */
import { type FlowName, FrameKind, framePayload } from '@millrace/record'
import { CONSUMER_LIMITS, type ConsumerGroupInfo } from '@millrace/topics/consumers'
import {
  decodePartitionCommand,
  type Flow,
  type FlowCondition,
  FlowState,
  JOB_ENDS_LEVEL,
} from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'
import { changeOf } from './group-checks.ts'
import { type Job, JobLog } from './job-log.ts'
import type { ResultLog, Unit } from './result-log.ts'

/** A last record, and what it waits for. */
export interface Version {
  readonly unit: Unit
  readonly after: readonly FlowCondition[]
  readonly recordSet: Uint8Array
  readonly partOf: FlowName | undefined
}

export interface KnownFlow extends FlowName {
  readonly home: SimPartition
  /** How many of its inner flows were cancelled. */
  cancelledFlows: number
  /** The inner flows that waited when it ended, each with its last record of that time. */
  inner: ReadonlyMap<KnownFlow, Version>
  /** The groups for which its jobs are cancelled at the hand-out. */
  cancelGroups: readonly string[]
  /** The outer flow whose cancel has ended it. */
  cancelledBy?: KnownFlow | undefined
  /** All that were sent. */
  readonly versions: Version[]
  /** The one that was committed last while the flow was open. */
  waiting: Version | undefined
  state: FlowState
  /** What a program has asked for. */
  readonly asked: Set<FlowState>
}

export function isOver({ state }: Pick<KnownFlow, 'state'>): boolean {
  return state === FlowState.FINISHED || state === FlowState.CANCELLED
}

export class FlowChecks {
  readonly jobs: JobLog
  readonly #cluster: SimCluster
  readonly #log: ResultLog
  readonly #groups: readonly ConsumerGroupInfo[]
  /** By id. */
  readonly #flows = new Map<string, KnownFlow>()

  constructor(cluster: SimCluster, log: ResultLog, groups: readonly ConsumerGroupInfo[]) {
    this.#cluster = cluster
    this.#log = log
    this.#groups = groups
    this.jobs = new JobLog(cluster, groups)
    cluster.onAnyCommitted.push(committed => this.#followFlows(committed))
    cluster.onCommitted.push(committed => this.#checkFreedKeys(committed))
  }

  #checkFreedKeys(committed: Committed): void {
    const { partition } = committed
    for (const { id, name } of this.#groups) {
      const releases = changeOf(committed, id)?.change.releases ?? []
      for (const offset of releases.flatMap(({ offsets, freesKey }) => (freesKey === true ? offsets : []))) {
        const versions = this.#flows.get(partition.records[offset]!.partOf?.id ?? '')?.versions ?? []
        const isCounted = versions.some(({ after }) => after.some(one => one.group === name && one.countsParked))
        invariant(
          isCounted,
          'a parked job frees its key only if its flow counts it',
          () => `${offset} of ${partition.name}`,
        )
      }
    }
  }

  begin({ topic, id }: FlowName, home: SimPartition): KnownFlow {
    const nothing = {
      cancelledFlows: 0,
      inner: new Map(),
      cancelGroups: [],
      versions: [],
      waiting: undefined,
      state: FlowState.UNSPECIFIED,
    }
    const flow = { topic, id, home, ...nothing, asked: new Set<FlowState>() }
    this.#flows.set(id, flow)
    return flow
  }

  /** Whether a group has ended all jobs of the flow. */
  hasEndedAll({ id }: KnownFlow, group: string): boolean {
    return this.jobs.of(id).every(job => this.jobs.hasEnded(job, { group, countsParked: false }))
  }

  /**
   * Whether a group has ended the jobs that a cancel must settle. A cancel does not settle beyond the group's window, and only
   * the first group keeps moving its window.
   */
  hasEndedCancelled({ id }: KnownFlow, group: string): boolean {
    const reach = group === this.#groups[0]!.name ? Number.POSITIVE_INFINITY : CONSUMER_LIMITS.offsetsAheadMax
    return this.jobs.of(id).every(job => job.offset >= reach || this.jobs.hasEnded(job, { group, countsParked: false }))
  }

  /** The most that may count towards the number of a condition. */
  ended({ id, cancelledFlows }: KnownFlow, condition: FlowCondition): number {
    const { jobs } = this
    const counts = (job: Job): boolean =>
      condition.awaitsAll && !jobs.hasLosses
        ? !job.isAdded && jobs.isComplete(job, condition)
        : jobs.hasEnded(job, condition)
    return cancelledFlows + jobs.of(id).filter(counts).length
  }

  /** The jobs that have ended, without those that a partition may have lost count of when entries were given up. */
  surelyEnded(flow: KnownFlow, group: string): number {
    const { id } = this.#groups.find(({ name }) => name === group)!
    const isSure = ({ partition: { lostRanges, state }, offset }: Job): boolean =>
      lostRanges.length === 0 || state.consumers.get(id)?.isSettled(offset) === true
    const jobs = this.jobs
      .of(flow.id)
      .filter(job => isSure(job) && this.jobs.hasEnded(job, { group, countsParked: false }))
    return jobs.length + (this.jobs.hasLosses ? 0 : flow.cancelledFlows)
  }

  /** Whether a condition has to be found fulfilled. */
  surelyHolds(flow: KnownFlow, condition: FlowCondition): boolean {
    const { group, done, awaitsAll } = condition
    if (!awaitsAll) return this.surelyEnded(flow, group) >= done
    if (this.#innerOf(flow.id).length > 0) return false
    return !this.jobs.hasLosses && this.hasEndedAll(flow, group) && this.ended(flow, condition) >= done
  }

  /** A program was told that the flow is over, and that its jobs are cancelled. */
  toldCancelled(flow: KnownFlow): void {
    if (flow.cancelGroups.length === 0 || this.jobs.hasLosses) return
    this.#cluster.world.count('cancels with jobs')
    this.jobs.cancelled(flow.id, flow.cancelGroups)
    for (const [inner, version] of flow.inner) {
      if (inner.waiting !== version) continue
      invariant(isOver(inner), 'a cancel passes down to inner flows', () => `${inner.id} in ${flow.id}`)
      if (inner.cancelledBy === flow) this.toldCancelled(inner)
    }
  }

  /** @param before the state of the flow when a leader began to answer; undefined: the answer may be older */
  told(flow: KnownFlow, told: Flow | undefined, before?: FlowState): void {
    const { state = FlowState.UNSPECIFIED, after = [] } = told ?? {}
    const detail = (): string => `${flow.id} is said to be in state ${state}, and is in ${flow.state}`
    const isPast = isOver({ state }) ? false : state < flow.state && state >= (before ?? FlowState.UNSPECIFIED)
    invariant(state === flow.state || isPast, 'a flow is as its program is told', detail)
    const inner = [...this.#flows.values()].filter(({ versions }) =>
      versions.some(({ partOf }) => partOf?.id === flow.id),
    )
    for (const { condition, counts } of after) {
      const { appended, done, dropped, cancelled, removed } = counts!
      const jobs = this.jobs.of(flow.id)
      const ended = this.ended(flow, { ...condition!, awaitsAll: false, countsParked: false })
      const isRight =
        appended <= jobs.length + flow.cancelledFlows + (condition!.awaitsAll ? inner.length : 0) &&
        done + dropped + cancelled + removed <= ended
      const isDone = this.jobs.hasLosses || done <= jobs.filter(job => job.done.has(condition!.group)).length
      invariant(isRight && isDone, 'progress counts no job that has not ended so', () => {
        return `${flow.id}, ${condition!.group}: ${[appended, done, dropped, cancelled, removed].join(' ')}`
      })
    }
  }

  /** The inner flows that wait. */
  #innerOf(id: string): readonly KnownFlow[] {
    return [...this.#flows.values()].filter(other => !isOver(other) && other.waiting?.partOf?.id === id)
  }

  #followFlows({ partition, frame, isLost }: Committed): void {
    if (frame.header.kind !== FrameKind.command || isLost) return
    const { command: outer } = decodePartitionCommand(framePayload(frame))
    if (outer.case !== 'results') return
    const { command } = outer.value
    this.#cluster.world.trace?.(`  ${command.case}`)
    if (command.case === 'startFlow') this.#started(this.#flows.get(command.value.id)!, command.value.recordSet)
    if (command.case !== 'endFlows') return
    for (const { id, cancels, rights, cancelledBy } of command.value.ends) {
      const flow = this.#flows.get(id)!
      const { flows } = partition.state.results.tables
      const state = flows.stateOf(id)
      const hasCancelledJobs = rights.length > 0 && flows.stored(id)?.index === BigInt(frame.header.index)
      if (hasCancelledJobs && isOver({ state })) flow.cancelGroups = cancels.map(({ group }) => group)
      if (state === flow.state) continue
      const outer = this.#flows.get(flow.waiting?.partOf?.id ?? '')
      if (cancelledBy !== '') flow.cancelledBy = outer
      this.#ended(flow, state)
      if (outer !== undefined && state === FlowState.CANCELLED && frame.header.level >= JOB_ENDS_LEVEL)
        outer.cancelledFlows++
    }
  }

  #started(flow: KnownFlow, recordSet: Uint8Array): void {
    if (isOver(flow)) return
    flow.state = FlowState.WAITING
    flow.waiting = flow.versions.find(version => Buffer.compare(version.recordSet, recordSet) === 0)
  }

  #ended(flow: KnownFlow, state: FlowState): void {
    const { id, waiting, asked } = flow
    invariant(!isOver(flow) && isOver({ state }), 'a flow ends once, and is remembered', () => id)
    flow.state = state
    flow.inner = new Map(this.#innerOf(id).map(other => [other, other.waiting!]))
    this.#cluster.world.count(state === FlowState.FINISHED ? 'finished flows' : 'cancelled flows')
    if (state === FlowState.CANCELLED) {
      invariant(
        asked.has(state) || (flow.cancelledBy?.cancelGroups.length ?? 0) > 0,
        'a flow is cancelled only by a program',
        () => id,
      )
      return
    }
    const open = waiting!.after.find(condition => this.ended(flow, condition) < condition.done)
    invariant(open === undefined || asked.has(state), 'a last record does not come early', () => {
      return `${id}: ${open!.group} has ended ${this.ended(flow, open!)} of ${open!.done} jobs`
    })
    this.#log.counted(waiting!.unit)
  }
}
