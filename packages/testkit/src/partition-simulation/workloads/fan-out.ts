/**
 * A tree of flows that grows through acknowledgements alone. A job may add jobs to its own flow and to enclosing ones,
 * and start inner flows. The tree is drawn first, so the check knows each job that a last record must wait for.
 */
import { type FlowName, keyHash, MillraceError, partitionOf } from '@millrace/record'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import type { AddressedRecords, FlowCondition } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import { changeOf } from '../checks/group-checks.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { ignoreRefusal } from '../cluster/sim-network.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'
import { appendTo, TOPIC } from '../cluster/sim-process.ts'
import type { MemberResults } from './member.ts'
import { batchOf, Producer } from './producer.ts'
import type { Workload } from './workload.ts'

interface Job {
  /** Its value and its key. That of a last record is also the id of its flow. */
  readonly name: string
  /** The flow that it is a job of, followed by the enclosing flows. */
  readonly flows: readonly string[]
  readonly isLastRecord: boolean
  readonly results: Job[]
  place?: { readonly partition: SimPartition; readonly offset: number }
}

const GROUP = 'workers'
const JOBS_MAX = 30
const RETRY_MS = 100
const HOLD_PAUSE_MS = 400
const HOLD_MS = 3_000

export class FanOut implements Workload {
  readonly #cluster: SimCluster
  readonly #jobs = new Map<string, Job>()
  #group: ConsumerGroupInfo | undefined

  constructor(cluster: SimCluster) {
    this.#cluster = cluster
    cluster.onCommitted.push(committed => this.#committed(committed))
    cluster.onCommitted.push(committed => this.#checkEnclosingFlows(committed))
    const root = this.#newJob([], true)
    const first = Array.from({ length: cluster.world.random.between(1, 3) }, () => this.#newJob([root.name]))
    // The iteration includes the jobs that it adds.
    for (const job of this.#jobs.values()) if (this.#jobs.size < JOBS_MAX) this.#drawResults(job)
    void this.#schedule(root, first.length)
    for (const job of first) void this.#append(job)
    cluster.world.repeat(HOLD_PAUSE_MS, () => cluster.world.hasFaults && this.#holdReports())
  }

  unfinished(): string | undefined {
    for (const { name, place } of this.#jobs.values()) if (place === undefined) return `${name} is not stored`
    const tracking = this.#cluster.partitions.find(({ state }) => state.results.tables.jobs.size > 0)
    return tracking && `${tracking.name} keeps the jobs of ended flows`
  }

  at(partition: SimPartition, group: ConsumerGroupInfo): MemberResults {
    this.#group = group
    const resultsAt = (offset: number): readonly Job[] => this.#jobs.get(partition.records[offset]!.value)!.results
    const produced = new Set<string>()
    return {
      started: () => undefined,
      produce: ({ fence, offset }) => resultsAt(offset).length > 0 && produced.add(`${fence} ${offset}`).size > 0,
      sent: ({ fence, offset }) =>
        produced.has(`${fence} ${offset}`)
          ? { fence, offset, results: resultsAt(offset).map(job => this.#addressed(job)) }
          : undefined,
      answered: () => undefined,
    }
  }

  #newJob(flows: readonly string[], isLastRecord = false): Job {
    const job = { name: `${isLastRecord ? 'flow' : 'job'}${this.#jobs.size}`, flows, isLastRecord, results: [] }
    this.#jobs.set(job.name, job)
    return job
  }

  #drawResults({ flows, results }: Job): void {
    const { random } = this.#cluster.world
    const scopes = flows.map((_, depth) => flows.slice(depth))
    for (let left = flows.length === 0 ? 0 : random.between(1, 3); left > 0; left--) {
      const scope = random.pick(scopes)
      const job = this.#newJob(scope, random.chance(0.4))
      results.push(job)
      if (!job.isLastRecord) continue
      scopes.push([job.name, ...scope])
      if (random.chance(0.8)) results.push(this.#newJob(scopes.at(-1)!))
    }
    results.splice(0, results.length, ...random.shuffled(results))
  }

  async #schedule(root: Job, jobs: number): Promise<void> {
    const { world, partitions } = this.#cluster
    await world.sleep(1)
    const flow = { id: root.name, after: [condition(jobs)], recordSet: this.#batchOf(root).payload }
    const start = () =>
      this.#cluster.callAt(partitions[this.#homeOf(root)]!, async to => await to.results.flows.start(flow))
    while ((await start().catch(ignoreRefusal)) === undefined) await world.sleep(RETRY_MS)
  }

  async #append(job: Job): Promise<void> {
    const { world } = this.#cluster
    // A job that comes late shows whether a result has taken its place in the count.
    await world.sleep(1 + world.random.int(world.random.pick([1_000, 20_000])))
    const producer = new Producer(this.#cluster, 'sdk')
    const answer = await producer.send(this.#partitionOf(job), this.#batchOf(job), (to, sent) =>
      appendTo(to.replica, sent),
    )
    invariant(!(answer instanceof MillraceError), 'a job of a waiting flow is stored', () => job.name)
  }

  /** Delays the reports from one node to one home, so that those of others overtake them. */
  #holdReports(): void {
    const { world, nodes, partitions } = this.#cluster
    const { random, nowMs } = world
    random.pick(nodes).process.reportsHeldUntilMs.set(random.int(partitions.length), nowMs + random.int(HOLD_MS))
  }

  #addressed(job: Job): AddressedRecords {
    const lastRecord = { $typeName: 'millrace.v1alpha1.LastRecord' as const, id: job.name, after: [condition(0)] }
    return {
      $typeName: 'millrace.v1alpha1.AddressedRecords',
      topic: TOPIC,
      topicId: BigInt(this.#cluster.topicId(TOPIC)!),
      recordSet: this.#batchOf(job).payload,
      enclosingFlows: [],
      ...(job.isLastRecord ? { partition: this.#homeOf(job), lastRecord } : { partition: this.#partitionOf(job) }),
    }
  }

  #batchOf({ name, flows: [id] }: Job): ReturnType<typeof batchOf> {
    const partOf: FlowName | undefined = id === undefined ? undefined : { topic: TOPIC, id }
    return batchOf([{ key: Buffer.from(name), value: name, createTime: 1, partOf }])
  }

  #partitionOf({ name }: Job): number {
    return partitionOf(keyHash(Buffer.from(name)), this.#cluster.partitions.length)
  }

  #homeOf({ name }: Job): number {
    return this.#cluster.nodes[0]!.process.features.results.homeOf(TOPIC, name)
  }

  #checkEnclosingFlows(committed: Committed): void {
    const { partition } = committed
    for (const { offsets, results = [] } of changeOf(committed, this.#group!.id)?.change.ends ?? []) {
      if (results.length === 0) continue
      const { name, flows, results: expected } = this.#jobs.get(partition.records[offsets![0]!]!.value)!
      const isRight = results.every(
        ({ enclosingFlows }, i) => enclosingFlows.length === Number(flows.indexOf(expected[i]!.flows[0]!) > 0),
      )
      invariant(isRight, 'a leader finds the flows that enclose a job', () => name)
    }
  }

  #committed({ partition, frame, records }: Committed): void {
    for (const [i, { value }] of records.entries()) {
      const job = this.#jobs.get(value)!
      invariant(job.place === undefined, 'a result is stored once', () => value)
      job.place = { partition, offset: frame.header.baseOffset + i }
      if (!job.isLastRecord) {
        this.#checkReported(job, partition)
        continue
      }
      this.#cluster.world.count('finished flows')
      const open = [...this.#jobs.values()].find(other => other.flows[0] === value && !this.#hasEnded(other))
      invariant(open === undefined, 'a last record does not come early', () => `${value} before ${open!.name}`)
    }
  }

  #checkReported(job: Job, target: SimPartition): void {
    const parent = [...this.#jobs.values()].find(({ results }) => results.includes(job))
    const flow = job.flows[0]!
    if (parent === undefined || parent.flows[0] === flow) return
    const home = this.#cluster.partitions[this.#homeOf(this.#jobs.get(flow)!)]!
    const sources = home.state.results.tables.flows.counts.sourcesOf(flow)
    const { sent = [] } = sources.find(({ partition }) => partition === parent.place!.partition.number)?.report ?? {}
    const isReported = sent.some(({ key }) => key === `${target.topicId}/${target.number}`)
    invariant(
      isReported,
      "a result reaches another flow than its job's only after that flow's home knows of it",
      () => job.name,
    )
  }

  #hasEnded({ place }: Job): boolean {
    return place?.partition.state.consumers.get(this.#group!.id)?.isSettled(place.offset) === true
  }
}

function condition(jobs: number): FlowCondition {
  const $typeName = 'millrace.v1alpha1.FlowCondition'
  return { $typeName, topic: '', group: GROUP, done: BigInt(jobs), awaitsAll: true, countsParked: false }
}
