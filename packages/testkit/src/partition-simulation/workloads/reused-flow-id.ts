/**
 * A program that runs one flow after the other with the same id: when the one before has expired, or its topic was replaced.
 * It also commits the positions of the group, so it knows which jobs have ended, and can leave some open for the next flow.
 */
import { MillraceError } from '@millrace/record'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import { type Flow, type FlowCondition, FlowState, RESULT_LIMITS } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import { changeOf } from '../checks/group-checks.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'
import { appendTo, OTHER_TOPIC } from '../cluster/sim-process.ts'
import type { SimReplica } from '../cluster/sim-replica.ts'
import { batchOf, Producer } from './producer.ts'
import type { Workload } from './workload.ts'

const FLOW = { topic: OTHER_TOPIC, id: 'import' }
const SETTINGS = { attemptsMax: 1, backoffMinMs: 20, backoffMaxMs: 200, deathsMax: 3, isPaused: false }
const POLL_MS = 200

/** One of the flows with the id. */
interface Round {
  /** The value of its jobs. */
  readonly name: string
  readonly jobs: number
  readonly after: FlowCondition[]
}

export class ReusedFlowId implements Workload {
  readonly #cluster: SimCluster
  readonly #group: ConsumerGroupInfo
  readonly #producer: Producer
  /** Names of the rounds that were cancelled with their jobs. */
  readonly #cancelled = new Set<string>()
  #awaited: string | undefined = 'its start'

  constructor(cluster: SimCluster) {
    this.#cluster = cluster
    this.#group = cluster.createGroup({ name: 'importers', order: 'none', ...SETTINGS })
    this.#producer = new Producer(cluster, 'sdk')
    cluster.network.isDeserved = ({ details, message }) => details.flowId === FLOW.id || message.includes('another key')
    cluster.onCommitted.push(committed => this.#checkCancels(committed))
    void this.#run()
  }

  unfinished(): string | undefined {
    return this.#awaited && `flow ${FLOW.id} waits for ${this.#awaited}`
  }

  get #home(): SimPartition {
    return this.#cluster.others[0]!
  }

  async #run(): Promise<void> {
    const { world } = this.#cluster
    const { random } = world
    await world.sleep(1)
    for (let i = 0; world.hasFaults; i++) {
      const jobs = random.between(1, 4)
      const condition: FlowCondition = {
        $typeName: 'millrace.v1alpha1.FlowCondition',
        topic: '',
        group: this.#group.name,
        done: BigInt(jobs),
        awaitsAll: random.chance(0.5),
        countsParked: false,
      }
      await this.#runRound({ name: `round${i}`, jobs, after: [condition] })
      world.count('flows with one id')
    }
    this.#awaited = undefined
  }

  async #runRound(round: Round): Promise<void> {
    const { world, partitions } = this.#cluster
    const { random } = world
    world.trace?.(`${round.name} begins, with ${round.jobs} jobs`)
    await Promise.all([this.#appendJobs(round), this.#schedule(round)])
    await this.#until('its jobs to be shown', flow => shownJobs(round, flow) === round.jobs)
    const end = random.pick(['finish', 'cancel', 'cancel with jobs', 'none'])
    const replacesTopic = end === 'none' || random.chance(0.3)
    world.trace?.(`${round.name} ends: ${end}`)
    // The partition keeps its jobs for longer than the flow is remembered.
    if (end === 'cancel' && !replacesTopic && random.chance(0.5))
      random.pick(partitions).throttledUntilMs = world.nowMs + 2 * RESULT_LIMITS.endedFlowMs
    const expiryMs = world.nowMs + RESULT_LIMITS.endedFlowMs
    if (end === 'finish') await this.#finish()
    else if (end !== 'none') await this.#cancel(round, end === 'cancel with jobs')
    const isIdTaken = end === 'cancel with jobs' && (await this.#appendLate(round, expiryMs))
    if (replacesTopic || isIdTaken) await this.#cluster.replaceOtherTopic()
    else await this.#until('its id to be free', flow => flow === undefined)
  }

  async #appendJobs({ name, jobs }: Round): Promise<void> {
    const { world } = this.#cluster
    for (let i = 0; i < jobs; i++) {
      await world.sleep(world.random.int(200))
      invariant(await this.#append(name), 'a job is not refused for an earlier flow', () => name)
    }
  }

  /** @returns whether the job was stored */
  async #append(value: string): Promise<boolean> {
    const { world, partitions } = this.#cluster
    const batch = batchOf([{ key: null, value, createTime: 1, partOf: FLOW }])
    const partition = world.random.int(partitions.length)
    const answer = await this.#producer.send(partition, batch, (to, sent) => appendTo(to.replica, sent))
    return !(answer instanceof MillraceError)
  }

  /** Two keys compete for the id. */
  async #schedule({ name, after }: Round): Promise<void> {
    const { world } = this.#cluster
    await world.sleep(world.random.int(400))
    const calls = ['a', 'b'].map(key => {
      const recordSet = batchOf([{ key: Buffer.from(key), value: name, createTime: 1 }]).payload
      return this.#call(this.#home, ({ results }) => results.flows.start({ id: FLOW.id, after, recordSet }))
    })
    const { length } = (await Promise.all(calls)).filter(flow => flow !== undefined)
    invariant(length === 1, 'a flow takes one key, and refuses a second', () => `${name} has taken ${length}`)
  }

  async #finish(): Promise<void> {
    for (const partition of this.#cluster.partitions) {
      const position = { offset: partition.records.length, metadata: '', term: 1, generation: 1 }
      await this.#call(partition, ({ consumers }) => consumers.commit(this.#group, position))
    }
    await this.#until('its last record', flow => flow?.state !== FlowState.WAITING)
  }

  async #cancel({ name, after }: Round, cancelJobs: boolean): Promise<void> {
    const scope = cancelJobs ? { cancels: after, rights: ['*'] } : { cancels: [], rights: [] }
    const request = { $typeName: 'millrace.v1alpha1.EndFlowRequest', ...FLOW, finish: false, cancelJobs } as const
    if (cancelJobs) this.#cancelled.add(name)
    await this.#call(this.#home, ({ results }) => results.flows.end({ ...request, ...scope }))
  }

  /** @returns whether the job was stored. It has then arrived after the flow's expiry, and begins a new flow with the id */
  async #appendLate({ name }: Round, expiryMs: number): Promise<boolean> {
    const isStored = await this.#append(name)
    invariant(
      !isStored || this.#cluster.world.nowMs >= expiryMs,
      'a flow that was cancelled with its jobs takes no new ones',
      () => name,
    )
    return isStored
  }

  #checkCancels(committed: Committed): void {
    const { name, records } = committed.partition
    for (const offset of changeOf(committed, this.#group.id)?.change.cancels ?? []) {
      const { value } = records[offset]!
      invariant(this.#cancelled.has(value), 'a job is cancelled only with its own flow', () => `${value} in ${name}`)
    }
  }

  async #until(awaited: string, holds: (flow: Flow | undefined) => boolean): Promise<void> {
    this.#awaited = awaited
    while (!holds(await this.#call(this.#home, ({ results }) => results.flows.describe(FLOW.id))))
      await this.#cluster.world.sleep(POLL_MS)
    this.#awaited = 'an answer'
  }

  /** Repeats a call until it is answered. @returns undefined if it is refused as invalid */
  async #call<T>(partition: SimPartition, run: (replica: SimReplica) => Promise<T>): Promise<T | undefined> {
    for (; ; await this.#cluster.world.sleep(POLL_MS)) {
      try {
        return await this.#cluster.callAt(partition, async to => await run(to))
      } catch (error) {
        if (!(error instanceof MillraceError)) throw error
        if (error.code === 'INVALID_ARGUMENT') return undefined
      }
    }
  }
}

/** Checks the progress of a flow none of whose jobs has ended. @returns the number of jobs that it shows */
function shownJobs({ name, jobs }: Round, flow: Flow | undefined): number {
  invariant(flow?.state === FlowState.WAITING, 'a flow waits for its own jobs', () => name)
  const { appended, done, cancelled } = flow!.after[0]!.counts!
  invariant(appended <= jobs && done + cancelled === 0n, 'a flow counts only its own jobs', () => {
    return `${name} has ${jobs} open jobs, and shows ${appended} appended, ${done} done and ${cancelled} cancelled`
  })
  return Number(appended)
}
