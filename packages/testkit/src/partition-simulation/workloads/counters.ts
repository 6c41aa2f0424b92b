/**
 * Programs that raise counters: they look up the newest record, and append under the condition that it still is the newest.
 * The same batches hold records of other keys, without a condition or with any offset as theirs.
 */
import { ID_WINDOW_MS, MillraceError } from '@millrace/record'
import type { AppendBatch, Appended, KeyCondition } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import { ConditionChecks, type KeyWrite, writesNamedIn } from '../checks/condition-checks.ts'
import { CounterHistory, type CounterOperation, counterValue, totalOf } from '../checks/counter-history.ts'
import type { KeyLog } from '../checks/key-log.ts'
import { KeyReads } from '../checks/key-reads.ts'
import { textOf } from '../cluster/frames.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { ignoreRefusal } from '../cluster/sim-network.ts'
import { appendTo } from '../cluster/sim-process.ts'
import type { SimReplica } from '../cluster/sim-replica.ts'
import { START_MS } from '../cluster/world.ts'
import { batchOf, Producer } from './producer.ts'
import type { Workload } from './workload.ts'

export interface CountersPlan {
  readonly programs: number
  /** Between two batches of a program, at most. */
  readonly pauseMs: number
  /** One is drawn at a time, so a key that is there twice is raised twice as often. */
  readonly counters: readonly string[]
  readonly otherKeys: readonly string[]
  /** Fraction of writes that carry record ids. */
  readonly idsShare: number
}

/** A write that a program waits for. */
interface Call {
  readonly write: KeyWrite
  /** Hears whether it was stored or refused, if the program learns that. */
  readonly answered?: (isStored: boolean) => void
}

const RECENT_MAX = 6

export class Counters implements Workload {
  readonly #cluster: SimCluster
  readonly #log: KeyLog
  readonly #plan: CountersPlan
  readonly #reads: KeyReads
  readonly #checks: ConditionChecks
  readonly #history: CounterHistory
  /** The last writes with ids, of all programs, with their partitions. Some are still under way. */
  readonly #recent: { readonly partition: number; readonly write: KeyWrite }[] = []
  readonly #confirmed = new WeakSet<KeyWrite>()
  #records = 0
  #running = 0

  constructor(cluster: SimCluster, log: KeyLog, plan: CountersPlan) {
    const { world } = cluster
    this.#cluster = cluster
    this.#log = log
    this.#plan = plan
    this.#reads = new KeyReads(world, log)
    this.#checks = new ConditionChecks(cluster, log)
    this.#history = new CounterHistory(world)
    for (let i = 0; i < plan.programs; i++)
      void this.#run(new Producer(cluster, world.random.pick(['sdk', 'sdk', 'none'])))
  }

  unfinished(): string | undefined {
    return this.#running === 0 ? undefined : `${this.#running} programs wait for a look-up or an append`
  }

  history(): readonly CounterOperation[] {
    return this.#keptCounters.flatMap(key => this.#history.of(key))
  }

  /** The others have begun again at 0. */
  get #keptCounters(): readonly string[] {
    return [...new Set(this.#plan.counters)].filter(key => !this.#log.wasForgotten(key))
  }

  async #run(producer: Producer): Promise<void> {
    const { world } = this.#cluster
    this.#running++
    while (world.hasFaults) {
      await world.sleep(1 + world.random.int(this.#plan.pauseMs))
      await this.#writeBatch(producer)
    }
    if (this.#running === 1) await Promise.all(this.#keptCounters.map(key => this.#checkSum(key)))
    this.#running--
  }

  async #writeBatch(producer: Producer): Promise<void> {
    const { world } = this.#cluster
    const { random } = world
    const drawn = Array.from({ length: random.pick([1, 1, 1, 3, 5]) }, () => random.pick(this.#plan.counters))
    const partition = this.#log.partitionOf(drawn[0]!)
    const keys = [...new Set(drawn)].filter(key => this.#log.partitionOf(key) === partition)
    const found = await Promise.all(keys.map(key => this.#lookUp(key)))
    // Meanwhile what stands against a condition gets into a table.
    if (random.chance(0.15)) await world.sleep(random.int(400))
    const calls = keys.flatMap((key, i) => (found[i] === undefined ? [] : [this.#raise(key, found[i])]))
    for (const write of [...this.#repeats(partition), ...this.#otherWrites(partition)])
      if (!calls.some(call => call.write.key === write.key)) calls.push({ write })
    for (const { write } of calls) {
      this.#checks.begin(write)
      const isRepeatable = write.hasIds && !write.isPartlyKnown && !this.#recent.some(other => other.write === write)
      if (isRepeatable && this.#recent.push({ partition, write }) > RECENT_MAX) this.#recent.shift()
    }
    const isFollowed = producer.kind === 'sdk' && calls.length > 0 && random.chance(0.2)
    const next = isFollowed ? this.#newWrite(undefined, undefined, [`r${this.#records++}`]) : undefined
    if (next !== undefined) this.#checks.begin(next)
    const isAnswered = await this.#send(producer, partition, random.shuffled(calls), next)
    if (isAnswered && next !== undefined) await this.#send(producer, partition, [{ write: next }])
  }

  /** @returns undefined: there was no answer */
  async #lookUp(key: string): Promise<Newest | undefined> {
    const calledAt = this.#cluster.world.nowMs
    const asking = this.#cluster.call(this.#log.partitionOf(key), async leader => {
      await leader.readIndex()
      const record = await this.#reads.latest(leader, key).catch(untilKeysAreOn(leader))
      return record === undefined ? NO_RECORD : { offset: record.offset, value: textOf(record.data.value!) }
    })
    const newest = await asking.catch(ignoreRefusal)
    if (newest !== undefined) this.#history.read(key, newest.value, calledAt)
    return newest
  }

  #raise(key: string, { offset, value }: Newest): Call {
    const length = this.#cluster.world.random.pick([1, 1, 1, 2, 4])
    const values = Array.from({ length }, (_, i) => counterValue(totalOf(value) + i + 1, this.#records++))
    return { write: this.#newWrite(key, offset, values), answered: this.#history.raise(key, value, values.at(-1)!) }
  }

  /** Sometimes a write of any program once more, or one that is stored with a further record. */
  #repeats(partition: number): readonly KeyWrite[] {
    const { random } = this.#cluster.world
    const recent = this.#recent.filter(other => other.partition === partition)
    if (recent.length === 0 || random.chance(0.7)) return []
    const { write } = random.pick(recent)
    if (write.after === undefined || !this.#confirmed.has(write) || random.chance(0.8)) return [write]
    const after = random.chance(0.5) ? write.after : this.#log.between(write.key!, 0).at(-1)!.offset
    return [{ ...write, after, values: [...write.values, `r${this.#records++}`], isPartlyKnown: true, openAttempts: 0 }]
  }

  #otherWrites(partition: number): readonly KeyWrite[] {
    const { random } = this.#cluster.world
    const { nextOffset } = this.#cluster.partitions[partition]!.state
    const keys = [undefined, ...this.#plan.otherKeys.filter(key => this.#log.partitionOf(key) === partition)]
    return Array.from({ length: random.pick([0, 0, 1, 3]) }, () => {
      const key = random.pick(keys)
      const hasCondition = key !== undefined && random.chance(0.2)
      const after = hasCondition ? Math.max(-1, nextOffset - 1 - random.int(random.pick([4, 40, 400]))) : undefined
      const values = Array.from({ length: random.pick([1, 1, 3]) }, () => `r${this.#records++}`)
      return this.#newWrite(key, after, values)
    })
  }

  #newWrite(key: string | undefined, after: number | undefined, values: readonly string[]): KeyWrite {
    const hasIds = this.#cluster.world.random.chance(this.#plan.idsShare)
    return { key, after, values, hasIds, isPartlyKnown: false, openAttempts: 0 }
  }

  /**
   * As the SDK does, it takes out what a refusal names and sends the rest again.
   *
   * @param next travels behind each attempt, in a batch with the next number
   * @returns false: the producer has had to begin a new epoch
   */
  async #send(producer: Producer, partition: number, all: readonly Call[], next?: KeyWrite): Promise<boolean> {
    const { world } = this.#cluster
    let isAnswered = true
    for (let calls = all; calls.length > 0; ) {
      const writes = calls.map(({ write }) => write)
      const answer = await producer.send(partition, batchOfWrites(writes), (to, batch) => {
        const attempt = this.#attempt(to, writes, batch)
        if (next !== undefined && isAnswered) void this.#attemptBehind(to, next, batch, attempt)
        return attempt
      })
      if (!(answer instanceof MillraceError)) {
        for (const write of writes) this.#confirmed.add(write)
        for (const { answered } of calls) answered?.(true)
        break
      }
      if (answer.code === 'EXPECTATION_FAILED') {
        const refused = writesNamedIn(answer.details.records, writes)
        for (const { write, answered } of calls) if (refused.includes(write)) answered?.(false)
        calls = calls.filter(({ write }) => !refused.includes(write))
      } else {
        isAnswered = false
        // Only an id makes it safe to send again what may be stored.
        calls = calls.filter(({ write }) => write.hasIds)
        await world.sleep(world.random.between(1, 60))
      }
    }
    return isAnswered
  }

  async #attempt(to: SimReplica, writes: readonly KeyWrite[], batch: AppendBatch): Promise<Appended> {
    const { logStartOffset } = to.replica.core
    for (const write of writes) write.openAttempts++
    try {
      const place = await appendTo(to.replica, batch)
      this.#checks.stored(to.partition, writes, place)
      return place
    } catch (error) {
      if (error instanceof MillraceError) this.#checks.refused(to.partition, writes, error, logStartOffset)
      return untilKeysAreOn(to)(error)
    }
  }

  async #attemptBehind(to: SimReplica, write: KeyWrite, before: AppendBatch, first: Promise<Appended>): Promise<void> {
    const producer = { ...before.producer!, sequence: before.producer!.sequence + 1 }
    const second = this.#attempt(to, [write], { ...batchOfWrites([write]), producer })
    const [place, hasOvertaken] = await Promise.all([first.catch(ignoreRefusal), second.then(() => false, isGap)])
    invariant(!hasOvertaken || place?.duplicate !== false, 'the batches of a producer are decided in order', () => {
      return `${write.values[0]} was refused for a gap, and the batch before it is stored at ${place!.baseOffset}`
    })
  }

  async #checkSum(key: string): Promise<void> {
    let newest = await this.#lookUp(key)
    for (; newest === undefined; newest = await this.#lookUp(key)) await this.#cluster.world.sleep(50)
    if (!this.#log.wasForgotten(key)) this.#history.checkSum(key, totalOf(newest.value))
  }
}

/** The newest record of a counter. */
interface Newest {
  readonly offset: number
  readonly value: string | null
}

const NO_RECORD: Newest = { offset: -1, value: null }

/** Programs here wait for the setting, where real ones would end with the error. */
function untilKeysAreOn({ process }: SimReplica): (error: unknown) => never {
  return error => {
    const isOff = error instanceof MillraceError && error.code === 'UNSUPPORTED' && !process.hasKeys()
    throw isOff ? new MillraceError('REPLICA_BEHIND', error.message) : error
  }
}

function isGap(error: unknown): boolean {
  if (!(error instanceof MillraceError)) throw error
  return error.code === 'PRODUCER_SEQUENCE_GAP'
}

function batchOfWrites(writes: readonly KeyWrite[]): AppendBatch {
  const conditions: KeyCondition[] = []
  let record = 0
  for (const { values, after } of writes) {
    if (after !== undefined) conditions.push({ record, count: values.length, after })
    record += values.length
  }
  const records = writes.flatMap(({ key, values, hasIds }) => {
    const common = { key: key === undefined ? null : Buffer.from(key), createTime: START_MS }
    return values.map(value => ({ ...common, value, ...(hasIds && { id: value, idWindowMs: ID_WINDOW_MS }) }))
  })
  return { ...batchOf(records), ...(conditions.length > 0 && { conditions }) }
}
