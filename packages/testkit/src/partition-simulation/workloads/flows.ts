/**
 * Programs that append the jobs of a flow, and schedule its last record before, while or after they are done. They look at it,
 * replace it, finish it and cancel it. More jobs come as results, with calls to several partitions, and as last records.
 */
import { type FlowName, keyHash, partitionOf } from '@millrace/record'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import { type FlowCondition, FlowState, JOB_ENDS_LEVEL } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import { FlowChecks, isOver, type KnownFlow, type Version } from '../checks/flow-checks.ts'
import type { ResultLog } from '../checks/result-log.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { ignoreRefusal } from '../cluster/sim-network.ts'
import { appendTo, OTHER_TOPIC, TOPIC } from '../cluster/sim-process.ts'
import { batchOf, Producer } from './producer.ts'
import type { Workload } from './workload.ts'

export interface FlowsPlan {
  readonly flows: number
  /** Flows begin within this time. */
  readonly spanMs: number
  /** Whether some are never scheduled, and partitions forget their jobs before the run ends. */
  readonly abandons: boolean
}

const POLL_MS = 300

export class Flows implements Workload {
  readonly #cluster: SimCluster
  readonly #log: ResultLog
  readonly #plan: FlowsPlan
  /** The first one settles all its records. */
  readonly #groups: readonly ConsumerGroupInfo[]
  readonly #checks: FlowChecks
  readonly #flows: KnownFlow[] = []
  /** What each program waits for. */
  readonly #running = new Map<string, string>()
  #values = 0

  constructor(cluster: SimCluster, log: ResultLog, groups: readonly ConsumerGroupInfo[], plan: FlowsPlan) {
    this.#cluster = cluster
    this.#log = log
    this.#groups = groups
    this.#plan = plan
    this.#checks = new FlowChecks(cluster, log, groups)
    cluster.network.isDeserved = ({ details }) =>
      this.#flows.some(({ id, state }) => id === details.flowId && isOver({ state }))
    for (let i = 0; i < plan.flows; i++) void this.#run(`flow${i}`)
  }

  /** A flow for another job, or none. */
  anyFlow(): FlowName | undefined {
    const { random } = this.#cluster.world
    if (this.#flows.length === 0 || random.chance(0.3)) return undefined
    const { topic, id } = random.pick(this.#flows)
    return { topic, id }
  }

  unfinished(): string | undefined {
    for (const [id, awaited] of this.#running) return `${id} waits for ${awaited}`
    for (const { name, state } of this.#cluster.allPartitions) {
      const { jobs, flows } = state.results.tables
      if (jobs.size > 0 || jobs.bytes !== 0) return `${name} keeps the jobs of ${[...jobs.table.all.keys()].join(', ')}`
      if (flows.waiting.size !== 0 || flows.bytes !== 0) return `${name} has flows that wait`
      if (flows.counts.bytes !== 0)
        return `${name} keeps the counts of ${[...flows.counts.table.all.keys()].join(', ')}`
    }
    return undefined
  }

  async #run(id: string): Promise<void> {
    const { world, nodes, partitions, others } = this.#cluster
    const { random } = world
    this.#running.set(id, 'an answer')
    await world.sleep(1 + random.int(this.#plan.spanMs))
    if (this.#cluster.hasResults) {
      const topic = random.chance(0.5) ? OTHER_TOPIC : TOPIC
      const home = (topic === TOPIC ? partitions : others)[nodes[0]!.process.features.results.homeOf(topic, id)]!
      const flow = this.#checks.begin({ topic, id }, home)
      const jobs = random.int(7)
      this.#flows.push(flow)
      const isAbandoned = this.#plan.abandons && random.chance(0.3)
      await Promise.all([this.#appendJobs(flow, jobs), isAbandoned || this.#steer(flow, jobs)])
      if (!isAbandoned) await this.#close(flow)
    }
    this.#running.delete(id)
  }

  async #appendJobs({ topic, id }: KnownFlow, jobs: number): Promise<void> {
    const { world, partitions } = this.#cluster
    const { random } = world
    const producer = new Producer(this.#cluster, 'sdk')
    for (let left = jobs; left > 0; ) {
      const length = random.between(1, left)
      const key = Buffer.from(`key${random.int(6)}`)
      const job = () => ({ key, value: `j${this.#values++}`, createTime: 1, partOf: { topic, id } })
      const batch = batchOf(Array.from({ length }, job))
      left -= length
      await world.sleep(random.int(300))
      await producer.send(partitionOf(keyHash(key), partitions.length), batch, (to, sent) => appendTo(to.replica, sent))
    }
  }

  async #steer(flow: KnownFlow, jobs: number): Promise<void> {
    const { world } = this.#cluster
    const { random } = world
    await world.sleep(random.int(random.pick([1, 500, 1_500])))
    if (random.chance(0.1)) await this.#end(flow, false)
    const key = random.chance(0.7) ? Buffer.from(`key${random.int(6)}`) : null
    let version = this.#newVersion(flow, jobs, key)
    while (!(await this.#start(flow, version))) {
      await world.sleep(random.between(20, 120))
      // Its outer flow may have been cancelled.
      if (version.partOf !== undefined) version = this.#newVersion(flow, jobs, key)
    }
    while (world.hasFaults) {
      // Changes that meet the end of the flow are the hard ones.
      const isClose = !isOver(flow) && version.after.every(one => this.#checks.ended(flow, one) + 1 >= one.done)
      await world.sleep(1 + random.int(isClose ? 60 : 1_200))
      const step = random.int(20)
      if (step < 2) await this.#end(flow, step === 0)
      else if (step < 8) {
        if (step < 6) version = this.#newVersion(flow, jobs, key)
        await this.#start(flow, version)
      } else await this.#describe(flow)
    }
  }

  /** Once its jobs are done a flow has to finish. If it waits for more, it has to show them, and is cancelled. */
  async #close(flow: KnownFlow): Promise<void> {
    const checks = this.#checks
    const group = this.#groups[0]!.name
    for (; !isOver(flow); await this.#cluster.world.sleep(POLL_MS)) {
      const { after } = flow.waiting!
      const isDue = after.every(condition => checks.surelyHolds(flow, condition))
      this.#running.set(flow.id, isDue ? 'its last record' : 'its jobs to be done and shown')
      if (isDue || !checks.hasEndedAll(flow, group)) continue
      const isShown = (await this.#describe(flow))?.after.every(({ condition, counts }) => {
        const { done, dropped, cancelled, removed } = counts!
        const ended = Number(done + dropped + cancelled + removed)
        return ended >= checks.surelyEnded(flow, condition!.group)
      })
      if (isShown === true) await this.#end(flow, false)
    }
    const stored = () => flow.home.state.results.tables.flows.stored(flow.id)
    this.#running.set(flow.id, 'its jobs to be cancelled')
    // Partitions would otherwise keep its open jobs for a day.
    for (; stored()?.keepsJobs === true; await this.#cluster.world.sleep(POLL_MS)) await this.#end(flow, false, true)
    const { cancels = [] } = stored() ?? {}
    while (cancels.some(condition => !checks.hasEndedCancelled(flow, condition.group)))
      await this.#cluster.world.sleep(POLL_MS)
  }

  #newVersion(flow: KnownFlow, jobs: number, key: Uint8Array | null): Version {
    const { world, others } = this.#cluster
    const { random } = world
    const hasJobEnds = this.#cluster.level >= JOB_ENDS_LEVEL
    const groups = this.#groups.filter((_, i) => random.chance(i === 0 ? 0.9 : 0.3))
    const after = (groups.length === 0 ? this.#groups : groups).map(({ name }): FlowCondition => {
      const done = BigInt(Math.max(0, jobs + random.pick([0, 0, 0, 0, -1, 1, 3])))
      return {
        $typeName: 'millrace.v1alpha1.FlowCondition',
        topic: random.pick(['', TOPIC]),
        group: name,
        done,
        awaitsAll: hasJobEnds && random.chance(0.6),
        countsParked: hasJobEnds && random.chance(0.2),
      }
    })
    const { topic, topicId, number } = flow.home
    const value = `last${this.#values++}`
    // The first topic may get more partitions meanwhile.
    const partition = key === null ? number : topic === TOPIC ? undefined : partitionOf(keyHash(key), others.length)
    const parts = [{ topic, topicId, partition, values: [value] }]
    const unit = this.#log.begin({ name: `the last record of ${flow.id}`, parts, lane: undefined, isCall: false })
    const partOf = topic === TOPIC ? this.anyFlow() : undefined
    const version = { unit, after, partOf, recordSet: batchOf([{ key, value, createTime: 1, partOf }]).payload }
    flow.versions.push(version)
    return version
  }

  /** @returns whether it was answered */
  async #start(flow: KnownFlow, { after, recordSet }: Version): Promise<boolean> {
    const started = this.#cluster.callLate(flow.home, async ({ results }) => {
      const told = await results.flows.start({ id: flow.id, after: [...after], recordSet })
      invariant(flow.state !== FlowState.UNSPECIFIED, 'a last record that was confirmed waits', () => flow.id)
      this.#checks.told(flow, told)
      return true
    })
    return (await started.catch(ignoreRefusal)) === true
  }

  #describe(flow: KnownFlow) {
    const described = this.#cluster.callAt(flow.home, async ({ results }) => {
      const before = flow.state
      const told = await results.flows.describe(flow.id)
      this.#checks.told(flow, told, before)
      return told
    })
    return described.catch(ignoreRefusal)
  }

  async #end(flow: KnownFlow, finish: boolean, cancelJobs = this.#cluster.world.random.chance(0.5)): Promise<void> {
    const wanted = finish ? FlowState.FINISHED : FlowState.CANCELLED
    const cancels = cancelJobs ? [...(flow.waiting?.after ?? [])] : []
    const request = { topic: flow.topic, id: flow.id, finish, cancelJobs, cancels, rights: cancelJobs ? ['*'] : [] }
    flow.asked.add(wanted)
    const ending = this.#cluster.callAt(flow.home, async ({ results }) => {
      const before = flow.state
      const { flow: told, ended } = await results.flows.end({
        $typeName: 'millrace.v1alpha1.EndFlowRequest',
        ...request,
      })
      this.#checks.told(flow, told, before)
      const isRight = ended ? flow.state === wanted && before !== wanted : before !== FlowState.WAITING || isOver(flow)
      invariant(isRight, 'a flow is ended by the call that is told so', () => flow.id)
      if (cancelJobs && isOver({ state: told?.state ?? FlowState.UNSPECIFIED })) this.#checks.toldCancelled(flow)
    })
    await ending.catch(ignoreRefusal)
  }
}
