/** The workloads of consumer groups, as one client carries them out: the same for every system. */
import { setTimeout as sleep } from 'node:timers/promises'
import { Histogram, SequenceCheck, StampedRecords } from '@millrace/cli/bench'
import {
  type Appender,
  type BenchClient,
  type Handle,
  type Member,
  type Membership,
  type Scheduler,
  untilAnswered,
} from './client.ts'
import { Meter, ReadTurn } from './meter.ts'
import type { JoinOrder, LaterOrder, Measured, Metered, WorkOrder } from './orders.ts'
import { appendFor, SILENCE_MS, unlessSilent, type Window, wayOf } from './workloads.ts'

/** Number of records in the first run of a client mode, when the rate is still unknown. */
const FIRST_RECORDS = 5_000
/** Fetched besides those that are handled, by clients that have to be told: enough for handlers that take no time. */
export const AHEAD = 500
/** While members join, every partition has so many records that nobody has handled. */
const BACKLOG = 1_000
/** At a time: more would hold up the member that joins, in this process. */
const SUPPLY_RECORDS = 200
const SUPPLY_MS = 20
/** More than are handled in any turn. */
const SUPPLY_MAX = 1_000_000
const LOOK_MS = 100
/** Between two joins, so that those who stay have got over the last one. */
const AFTER_JOIN_MS = 1_000
export const GROUP = 'workers'

/** How many records a turn needs to last as long as it should. A warm-up finds that out, once for each name. */
export class TurnSizes {
  readonly #records = new Map<string, number>()

  async of(
    name: string,
    order: Pick<WorkOrder, 'warmUpMs' | 'durationMs' | 'recordsMax'>,
    turn: (records: number) => Promise<Measured>,
  ): Promise<number> {
    let records = this.#records.get(name)
    if (records !== undefined) return records
    records = FIRST_RECORDS
    let warmMs = 0
    do {
      const { records: handled, ms } = await turn(records)
      warmMs += ms
      const enough = Math.ceil((order.durationMs * handled) / ms)
      records = Math.min(order.recordsMax, Math.max(FIRST_RECORDS, enough))
    } while (warmMs < order.warmUpMs)
    this.#records.set(name, records)
    return records
  }
}

export class GroupWorkloads {
  readonly #client: BenchClient
  readonly #sizes = new TurnSizes()
  #serial = 0

  constructor(client: BenchClient) {
    this.#client = client
  }

  async work(order: WorkOrder, metered: Metered, window?: Window): Promise<Measured> {
    const records = await this.#sizes.of(order.way, order, count => this.#work(order, count, metered))
    return await this.#work(order, records, metered, window)
  }

  async #work(order: WorkOrder, count: number, metered: Metered, window?: Window): Promise<Measured> {
    const { recordBytes, keys, members, concurrency } = order
    const records = new StampedRecords(recordBytes)
    const topic = await this.#newTopic(1)
    const appender = await wayOf(this.#client.appends, order.fillWay)(topic)
    const limits = { partitions: 1, keys, durationMs: Number.POSITIVE_INFINITY, recordsMax: count }
    await appendFor(appender, records, limits, new Histogram())
    await appender.close()

    const check = new SequenceCheck(records, count)
    const all = Promise.withResolvers<void>()
    const turn = new ReadTurn(metered)
    // A promise, as the handlers of most jobs return: they wait for something.
    const handle = async (_partition: number, value: Uint8Array): Promise<void> => {
      turn.seen()
      check.see(sequenceIn(value) % keys, value)
      if (check.total === count) all.resolve()
    }
    await window?.('begin', await this.#client.leader(topic))
    const joined = await this.#join(order.way, { topic, members, concurrency, ahead: AHEAD, handle })
    await unlessSilent(all.promise, () => check.total)
    await Promise.all(joined.map(member => member.leave()))
    await this.#settled(topic)
    turn.end()
    await window?.('end', await this.#client.leader(topic))
    await this.#client.deleteTopic(topic)
    return { ...turn.figures(), recordBytes, refused: 0, faults: check.faults() }
  }

  async join(order: JoinOrder, metered: Metered): Promise<Measured> {
    const { way, fillWay, recordBytes, partitions, keys, members, concurrency } = order
    const topic = await this.#newTopic(partitions)
    const appender = await wayOf(this.#client.appends, fillWay)(topic)
    const supply = new Supply(appender, new StampedRecords(recordBytes), { partitions, keys })
    let { handlerMs } = order
    const handle: Handle = async (partition, value) => {
      supply.handled(partition, value)
      if (handlerMs > 0) await sleep(handlerMs)
    }
    const group = { topic, concurrency, ahead: concurrency }
    await supply.topUp()
    const staying = await this.#join(way, { ...group, members, handle })
    const supplying = supply.run()
    // Awaited below, and it may fail before.
    supplying.catch(() => undefined)
    await sleep(AFTER_JOIN_MS)

    const latencies = new Histogram()
    const meter = new Meter(metered)
    const before = supply.check.total
    for (let join = 0; join < order.joins; join++) {
      const first = Promise.withResolvers<boolean>()
      const startedMs = performance.now()
      const joining = this.#join(way, {
        ...group,
        members: 1,
        handle: (partition, value) => {
          first.resolve(true)
          return handle(partition, value)
        },
      })
      const [joined] = await joining
      if (!(await Promise.race([first.promise, sleep(SILENCE_MS, false)])))
        throw new Error(`a member that joined had no work within ${SILENCE_MS / 1_000} s`)
      latencies.record(performance.now() - startedMs)
      await joined!.leave()
      await sleep(AFTER_JOIN_MS)
    }
    const figures = { ...meter.figures(), records: supply.check.total - before }

    supply.stop()
    await supplying
    handlerMs = 0
    await supply.allHandled()
    await Promise.all(staying.map(member => member.leave()))
    await appender.close()
    await this.#client.deleteTopic(topic)
    return { ...figures, recordBytes, latency: latencies.summary(), refused: 0, faults: supply.check.faults() }
  }

  async later(order: LaterOrder, metered: Metered): Promise<Measured> {
    const { way, scheduleWay, recordBytes, partitions, records: count, aheadMs, spreadMs, members, concurrency } = order
    const records = new StampedRecords(recordBytes)
    const topic = await this.#newTopic(partitions)
    const firstMs = Date.now() + aheadMs
    const dueOf = (sequence: number): number => firstMs + Math.floor((sequence * spreadMs) / count)
    await schedule(wayOf(this.#client.schedules ?? {}, scheduleWay)(topic), records, count, dueOf)
    if (Date.now() > firstMs) throw new Error(`${scheduleWay}: ${count} records took longer than ${aheadMs} ms`)

    const check = new SequenceCheck(records, count)
    const all = Promise.withResolvers<void>()
    const lateness = new Histogram()
    const turn = new ReadTurn(metered)
    const handle = async (_partition: number, value: Uint8Array): Promise<void> => {
      turn.seen()
      const sequence = sequenceIn(value)
      check.see(sequence, value)
      lateness.record(Math.max(0, Date.now() - dueOf(sequence)))
      if (check.total === count) all.resolve()
    }
    const joined = await this.#join(way, { topic, members, concurrency, ahead: AHEAD, handle })
    await sleep(firstMs - Date.now())
    await unlessSilent(all.promise, () => check.total)
    const doneMs = Date.now() - firstMs
    await Promise.all(joined.map(member => member.leave()))
    await this.#settled(topic)
    turn.end()
    await this.#client.deleteTopic(topic)
    const latency = lateness.summary()
    return { ...turn.figures(), ms: doneMs, recordBytes, latency, refused: 0, faults: check.faults() }
  }

  #join(way: string, { topic, members, handle, ...limits }: Joining): Promise<Member[]> {
    const join = wayOf(this.#client.joins ?? {}, way)
    return Promise.all(Array.from({ length: members }, () => join(topic, { ...limits, group: GROUP }, handle)))
  }

  /** Resolves when the servers have every acknowledgement. */
  async #settled(topic: string): Promise<void> {
    await untilAnswered(`the acknowledgement of all records of ${topic}`, async () =>
      (await this.#client.unsettled?.(topic, GROUP)) ? undefined : true,
    )
  }

  async #newTopic(partitions: number): Promise<string> {
    this.#serial++
    const topic = `group-${process.pid}-${this.#serial}`
    await this.#client.createTopic(topic, partitions)
    return topic
  }
}

async function schedule(
  { callRecords, callsInFlight, send }: Scheduler,
  records: StampedRecords,
  count: number,
  dueOf: (sequence: number) => number,
): Promise<void> {
  let sent = 0
  const work = async (): Promise<void> => {
    while (sent < count) {
      const first = sent
      sent = Math.min(count, first + callRecords)
      const sequences = Array.from({ length: sent - first }, (_, i) => first + i)
      const outgoing = sequences.map(sequence => ({
        partition: 0,
        key: `job-${sequence}`,
        value: records.make(sequence),
      }))
      await send(outgoing, sequences.map(dueOf))
    }
  }
  await Promise.all(Array.from({ length: callsInFlight }, work))
}

interface Joining extends Omit<Membership, 'group'> {
  readonly topic: string
  readonly members: number
  readonly handle: Handle
}

/** Appends while a group handles, so that every partition always has work. */
class Supply {
  readonly check: SequenceCheck
  readonly #appender: Appender
  readonly #records: StampedRecords
  readonly #keys: number
  /** Records that nobody has handled, by partition. */
  readonly #left: number[]
  #sent = 0
  #isOver = false

  constructor(appender: Appender, records: StampedRecords, spread: Pick<JoinOrder, 'partitions' | 'keys'>) {
    this.#appender = appender
    this.#records = records
    this.#keys = spread.keys
    this.#left = Array.from({ length: spread.partitions }, () => 0)
    this.check = new SequenceCheck(records, SUPPLY_MAX, sequence => sequence < this.#sent)
  }

  /** Resolves when everything that was sent was handled, once at least, or when nothing more comes. */
  async allHandled(): Promise<void> {
    let newest = this.check.total
    let changedMs = performance.now()
    while (this.check.faults().lost > 0 && performance.now() - changedMs < SILENCE_MS) {
      await sleep(LOOK_MS)
      if (this.check.total === newest) continue
      newest = this.check.total
      changedMs = performance.now()
    }
  }

  handled(partition: number, value: Uint8Array): void {
    this.check.see(sequenceIn(value) % this.#keys, value)
    this.#left[partition]!--
  }

  async topUp(): Promise<void> {
    while (Math.min(...this.#left) < BACKLOG) {
      const calls = Array.from({ length: SUPPLY_RECORDS }, () => {
        const sequence = this.#sent++
        const partition = sequence % this.#left.length
        this.#left[partition]!++
        const record = { partition, value: this.#records.make(sequence), key: `key-${sequence % this.#keys}` }
        return this.#appender.send([record])
      })
      await Promise.all(calls)
    }
  }

  /** Resolves after `stop`. */
  async run(): Promise<void> {
    while (!this.#isOver) {
      await this.topUp()
      await sleep(SUPPLY_MS)
    }
  }

  stop(): void {
    this.#isOver = true
  }
}

/** The number that a record of `StampedRecords` bears. */
export function sequenceIn(value: Uint8Array): number {
  return new DataView(value.buffer, value.byteOffset, value.byteLength).getUint32(4, true)
}
