/**
 * Programs that append to several partitions, all or none, and to a single one in between. Each waits for its answer, so its
 * records have to stay in order. Attempts come late and are repeated, some have conditions, and some calls are given up.
 */
import { MillraceError, OpenCalls } from '@millrace/record'
import type { AppendBatch, Appended } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { ResultLog, Unit } from '../checks/result-log.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { SimPartition } from '../cluster/sim-partition.ts'
import { appendTo } from '../cluster/sim-process.ts'
import type { SimReplica } from '../cluster/sim-replica.ts'
import { addressed, type Output, type Outputs } from './outputs.ts'
import type { Workload } from './workload.ts'

export interface AtomicAppendsPlan {
  readonly programs: number
  /** Between two calls of a program, at most. */
  readonly pauseMs: number
  /**
   * Whether partitions remember fewer callers than there are. Then no attempt is late: as with producers, a first attempt that
   * comes after its caller was forgotten counts again.
   */
  readonly forgetsCallers: boolean
}

/** After these the call is not sent again. */
const FINAL = new Set(['INVALID_ARGUMENT', 'PRODUCER_UNKNOWN', 'EXPECTATION_FAILED', 'UNKNOWN_TOPIC'])

interface Call {
  readonly unit: Unit
  readonly home: SimPartition
  /** For the deciding partition, with its conditions. */
  readonly batch: AppendBatch
  readonly others: readonly Output[]
}

export class AtomicAppends implements Workload {
  readonly #cluster: SimCluster
  readonly #log: ResultLog
  readonly #outputs: Outputs
  readonly #plan: AtomicAppendsPlan
  /** By client and Raft group. Two programs share a client. */
  readonly #callers = new Map<string, OpenCalls>()
  #calls = 0
  #running = 0

  constructor(cluster: SimCluster, log: ResultLog, outputs: Outputs, plan: AtomicAppendsPlan) {
    this.#cluster = cluster
    this.#log = log
    this.#outputs = outputs
    this.#plan = plan
    for (let i = 0; i < plan.programs; i++) void this.#run(i)
  }

  unfinished(): string | undefined {
    return this.#running === 0 ? undefined : `${this.#running} programs wait for an append to several partitions`
  }

  async #run(program: number): Promise<void> {
    const { world } = this.#cluster
    this.#running++
    for (let doubts = 0; world.hasFaults; ) {
      await world.sleep(1 + world.random.int(world.random.chance(0.5) ? 3 : this.#plan.pauseMs))
      const [own, ...others] = this.#outputs.draw(world.random.pick([1, 2, 2, 3])) as [Output, ...Output[]]
      const home = this.#cluster.allPartitions.find(at => at.topicId === own.topicId && at.number === own.partition)
      if (home === undefined) continue
      const lane = `program ${program}.${doubts}`
      const unit = this.#log.begin({ name: `call ${++this.#calls}`, parts: [own, ...others], lane, isCall: true })
      const call = { unit, home, batch: { ...own.batch, ...this.#conditionOf(home, own) }, others }
      const isCertain = await (others.length === 0 ? this.#append(call) : this.#appendAll(call, program >> 1))
      // What may still count has no place in the order of the program.
      if (!isCertain) doubts++
    }
    this.#running--
  }

  #conditionOf({ state, records, topic, leader }: SimPartition, { key, batch }: Output): Partial<AppendBatch> {
    const { random } = this.#cluster.world
    if (!random.chance(0.25)) return {}
    if (!leader.process.hasKeys(topic))
      return { expect: { type: 'partitionOffset', offset: state.nextOffset + random.pick([0, 0, 1]) } }
    const after = records.findLast(record => record.key === key.toString())?.offset ?? -1
    return { conditions: [{ record: 0, count: batch.count, after }] }
  }

  /** @returns whether it is known what has become of it */
  async #append({ unit, home, batch }: Call): Promise<boolean> {
    try {
      await this.#cluster.callAt(home, to => appendTo(to.replica, batch))
      return true
    } catch (error) {
      if (!(error instanceof MillraceError)) throw error
      if (error.outcome === 'not_stored') this.#log.refused(unit)
      return error.outcome === 'not_stored'
    }
  }

  /** @returns as {@link #append} */
  async #appendAll(call: Call, client: number): Promise<boolean> {
    const cluster = this.#cluster
    const { world } = cluster
    const { unit, home, batch, others } = call
    const calls = this.#callerOf(client, home)
    const number = calls.begin()
    /** When the first attempt was sent that may have counted. */
    let doubtSinceMs: number | undefined
    for (; ; await world.sleep(world.random.between(5, 120))) {
      const sentMs = world.nowMs
      const retryAfterMs = doubtSinceMs === undefined ? 0 : sentMs - doubtSinceMs
      const request = {
        caller: calls.caller,
        number,
        openFrom: calls.openFrom,
        retryAfterMs,
        batch,
        others: others.map(addressed),
      }
      const attempt = (to: SimReplica): Promise<void> =>
        to.results.appendAll(request).then(
          places => this.#checkPlaces(call, places),
          (error: unknown) => this.#checkRefusal(call, error, number >= calls.openFrom),
        )
      try {
        await (this.#plan.forgetsCallers ? cluster.callAt(home, attempt) : cluster.callLate(home, attempt))
        calls.end(number)
        return true
      } catch (error) {
        if (!(error instanceof MillraceError)) throw error
        if (error.outcome === 'unknown') doubtSinceMs ??= sentMs
        if (!FINAL.has(error.code) && !this.#givesUp(call)) continue
        calls.end(number)
        if (doubtSinceMs === undefined) this.#log.refused(unit)
        return doubtSinceMs === undefined
      }
    }
  }

  /** A cluster may stay at a low feature level. */
  #givesUp({ unit }: Call): boolean {
    const { world, hasResults } = this.#cluster
    return !hasResults || this.#log.isDropped(unit.parts[0]!) || (world.hasFaults && world.random.chance(0.1))
  }

  #callerOf(client: number, { group }: SimPartition): OpenCalls {
    const key = `${client} ${group}`
    let calls = this.#callers.get(key)
    if (calls === undefined) {
      calls = new OpenCalls()
      calls.caller.set(calls.caller.map(() => this.#cluster.world.random.next()))
      this.#callers.set(key, calls)
    }
    return calls
  }

  #checkPlaces({ unit, home, batch }: Call, places: readonly Appended[]): void {
    if (unit.isExcused) return
    this.#cluster.world.count('appends to several partitions')
    for (const [i, { place, values }] of unit.parts.entries()) {
      const told = places[i]
      const detail = (): string =>
        `${values[0]} of ${unit.name} is at ${JSON.stringify(place)}: ${JSON.stringify(told)}`
      invariant(place !== undefined, 'a call is answered when all its records can be read', detail)
      const isRight = told?.baseOffset === place.offset && told.timestamp === place.timestamp
      invariant(isRight && told.count === values.length, 'records are where their program was told', detail)
    }
    const { baseOffset } = places[0]!
    const { expect, conditions: [condition] = [] } = batch
    const behind = home.records.slice((condition?.after ?? baseOffset) + 1, baseOffset)
    const isKeyFree = behind.every(({ key }) => key !== home.records[baseOffset]!.key)
    const isAtOffset = expect?.type !== 'partitionOffset' || expect.offset === baseOffset
    invariant(isAtOffset && (isKeyFree || home.state.logStartOffset > 0), 'a condition holds', () => unit.name)
  }

  /** @param isOpen whether its program still waits for the call. @throws the error */
  #checkRefusal({ unit }: Call, error: unknown, isOpen: boolean): never {
    if (!(error instanceof MillraceError) || !isOpen || unit.isExcused) throw error
    const { code, message } = error
    const detail = (): string => `${unit.name}: ${message}`
    invariant(code !== 'EXPECTATION_FAILED' || !unit.counts, 'a retry is not refused for its own records', detail)
    const isDeserved = code === 'PRODUCER_UNKNOWN' ? this.#plan.forgetsCallers : code !== 'PRODUCER_CONFLICT'
    invariant(isDeserved, 'a caller that keeps the rules is not refused', detail)
    const isDeleted = unit.parts.some(part => this.#log.isDropped(part))
    invariant(code !== 'UNKNOWN_TOPIC' || isDeleted, 'records are dropped only with their topic', detail)
    throw error
  }
}
