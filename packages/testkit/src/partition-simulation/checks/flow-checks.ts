/**
 * What must hold of flows. Counts their jobs from the committed records and the states of consumer groups, apart from how the
 * partitions count them, and compares that with the entry that ends a flow and with what programs are told.
 */
import { type FlowName, FrameKind, framePayload } from '@millrace/record'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import { decodePartitionCommand, type Flow, type FlowCondition, FlowState } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'
import { TOPIC } from '../cluster/sim-process.ts'
import { changeOf } from './group-checks.ts'
import type { ResultLog, Unit } from './result-log.ts'

/** A last record, and what it waits for. */
export interface Version {
  readonly unit: Unit
  readonly after: readonly FlowCondition[]
  readonly recordSet: Uint8Array
}

interface Job {
  readonly partition: SimPartition
  readonly offset: number
  /** Names of the groups that have had it settled at some time, and of those whose member had done it then. */
  readonly ended: Set<string>
  readonly done: Set<string>
}

export interface KnownFlow extends FlowName {
  readonly home: SimPartition
  readonly jobs: Job[]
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
  readonly #cluster: SimCluster
  readonly #log: ResultLog
  readonly #groups: readonly ConsumerGroupInfo[]
  /** By id. */
  readonly #flows = new Map<string, KnownFlow>()

  constructor(cluster: SimCluster, log: ResultLog, groups: readonly ConsumerGroupInfo[]) {
    this.#cluster = cluster
    this.#log = log
    this.#groups = groups
    cluster.onCommitted.push(committed => this.#countJobs(committed))
    cluster.onAnyCommitted.push(committed => this.#followFlows(committed))
  }

  begin({ topic, id }: FlowName, home: SimPartition): KnownFlow {
    const nothing = { jobs: [], versions: [], waiting: undefined, state: FlowState.UNSPECIFIED }
    const flow = { topic, id, home, ...nothing, asked: new Set<FlowState>() }
    this.#flows.set(id, flow)
    return flow
  }

  /** Jobs that have ended for a group. */
  ended({ jobs }: KnownFlow, { topic, group }: Pick<FlowCondition, 'topic' | 'group'>): number {
    return topic === '' || topic === TOPIC ? jobs.filter(({ ended }) => ended.has(group)).length : 0
  }

  /** The same without those that a partition may have lost count of, when entries were given up. */
  surelyEnded(flow: KnownFlow, condition: FlowCondition): number {
    const { id } = this.#groups.find(({ name }) => name === condition.group)!
    const isSure = ({ partition: { lostRanges, state }, offset }: Job): boolean =>
      lostRanges.length === 0 || state.consumers.get(id)?.isSettled(offset) === true
    return this.ended({ ...flow, jobs: flow.jobs.filter(isSure) }, condition)
  }

  /** @param before the state of the flow when a leader began to answer; undefined: the answer may be older */
  told(flow: KnownFlow, told: Flow | undefined, before?: FlowState): void {
    const { state = FlowState.UNSPECIFIED, after = [] } = told ?? {}
    const detail = (): string => `${flow.id} is said to be in state ${state}, and is in ${flow.state}`
    const isPast = isOver({ state }) ? false : state < flow.state && state >= (before ?? FlowState.UNSPECIFIED)
    invariant(state === flow.state || isPast, 'a flow is as its program is told', detail)
    for (const { condition, counts } of after) {
      const { appended, done, dropped, cancelled, removed } = counts!
      const isRight =
        appended <= flow.jobs.length && done + dropped + cancelled + removed <= this.ended(flow, condition!)
      const hasLosses = flow.jobs.some(({ partition }) => partition.lostRanges.length > 0)
      const isDone = hasLosses || done <= flow.jobs.filter(job => job.done.has(condition!.group)).length
      invariant(isRight && isDone, 'progress counts no job that has not ended so', () => {
        return `${flow.id}, ${condition!.group}: ${[appended, done, dropped, cancelled, removed].join(' ')}`
      })
    }
  }

  #countJobs(committed: Committed): void {
    const { partition, frame, records, isLost } = committed
    for (const { partOf, offset } of records)
      if (partOf !== undefined && !isLost)
        this.#flows.get(partOf.id)!.jobs.push({ partition, offset, ended: new Set(), done: new Set() })
    if (frame.header.kind !== FrameKind.cursor && frame.header.kind !== FrameKind.logStart) return
    for (const { id, name } of this.#groups) {
      const state = partition.state.consumers.get(id)
      const { ended = [], commit } = changeOf(committed, id)?.effect ?? {}
      for (const { jobs } of this.#flows.values())
        for (const job of jobs) {
          if (job.partition !== partition || job.ended.has(name) || state?.isSettled(job.offset) !== true) continue
          job.ended.add(name)
          const isHandled = ended.some(({ outcome, offsets }) => outcome === 'done' && offsets.includes(job.offset))
          if (isHandled || commit === 'forward') job.done.add(name)
        }
    }
  }

  #followFlows({ partition, frame, isLost }: Committed): void {
    if (frame.header.kind !== FrameKind.command || isLost) return
    const { command: outer } = decodePartitionCommand(framePayload(frame))
    if (outer.case !== 'results') return
    const { command } = outer.value
    this.#cluster.world.trace?.(`  ${command.case}`)
    if (command.case === 'startFlow') this.#started(this.#flows.get(command.value.id)!, command.value.recordSet)
    if (command.case !== 'endFlows') return
    for (const { id } of command.value.ends) {
      const flow = this.#flows.get(id)!
      const state = partition.state.results.tables.flows.table.get(id)?.state ?? FlowState.UNSPECIFIED
      if (state !== flow.state) this.#ended(flow, state)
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
    this.#cluster.world.count(state === FlowState.FINISHED ? 'finished flows' : 'cancelled flows')
    if (state === FlowState.CANCELLED) {
      invariant(asked.has(state), 'a flow is cancelled only by a program', () => id)
      return
    }
    const open = waiting!.after.find(condition => this.ended(flow, condition) < condition.done)
    invariant(open === undefined || asked.has(state), 'a last record does not come early', () => {
      return `${id}: ${open!.group} has ended ${this.ended(flow, open!)} of ${open!.done} jobs`
    })
    this.#log.counted(waiting!.unit)
  }
}
