/** Programs that schedule records with rules again and again, as at each of their starts, and one that cancels by prefixes. */
import { crc32, encodeRecordSet, FrameCodec, schedulePartitionOf } from '@millrace/record'
import { encodePartitionCommand, scheduleCommand } from '@millrace/topics/partitions'
import { type Repeat, RepeatChecks, type Rules } from '../checks/repeat-checks.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { ignoreRefusal } from '../cluster/sim-network.ts'
import { appendTo, TOPIC } from '../cluster/sim-process.ts'
import { START_MS } from '../cluster/world.ts'
import { Producer } from './producer.ts'
import type { Workload } from './workload.ts'

const EVERY_MS = 1_000
const DELAY_MS = 2_000n

export class Repeats implements Workload {
  readonly #cluster: SimCluster
  readonly #checks: RepeatChecks
  #running = 0

  /** @param overlapGroup a consumer group that exists */
  constructor(cluster: SimCluster, overlapGroup: string) {
    const { random } = cluster.world
    const { catalogue } = cluster.nodes[0]!
    this.#cluster = cluster
    this.#checks = new RepeatChecks(
      cluster,
      catalogue.consumers.named(catalogue.topic(TOPIC)!.info.id, overlapGroup)!.id,
    )
    const times = (): number => random.between(1, 6)
    const untilMs = BigInt(START_MS + random.int(12_000))
    const repeated = [{ times: times() }, { untilMs }, { overlapGroup }, { times: times(), overlapGroup }]
    for (const [i, rules] of repeated.entries()) {
      const repeat = this.#newRepeat(`repeated${i}`, EVERY_MS, rules)
      void this.#run(producer => this.#schedule(producer, repeat), 6_000)
    }
    const debounce = this.#newRepeat('debounce', 0, { atLatestMs: 3_000n })
    for (let i = 0; i < 2; i++) void this.#run(producer => this.#schedule(producer, debounce), 2_500)
    let imports = 0
    void this.#run(producer => this.#cancelImport(producer, `import${imports++}/`), 2_000)
  }

  unfinished(): string | undefined {
    return this.#running === 0 ? this.#checks.unfinished() : `${this.#running} programs wait for an answer`
  }

  #newRepeat(id: string, everyMs: number, rules: Rules): Repeat {
    const repeat = { id, key: Buffer.from(`key${this.#cluster.world.random.int(32)}`), everyMs, rules }
    this.#checks.add(repeat)
    return repeat
  }

  get #homes(): number {
    return this.#cluster.nodes[0]!.process.features.schedules.partitionsOf(TOPIC)
  }

  /** @param pauseMs between two steps, at most */
  async #run(step: (producer: Producer) => Promise<void>, pauseMs: number): Promise<void> {
    const { world } = this.#cluster
    const producer = new Producer(this.#cluster, 'sdk')
    this.#running++
    for (await world.sleep(1); world.hasFaults; await world.sleep(world.random.int(pauseMs))) await step(producer)
    this.#running--
  }

  async #schedule(producer: Producer, { id, key, everyMs, rules }: Repeat): Promise<void> {
    const recordSet = encodeRecordSet([{ key, value: id, createTime: 1 }]).bytes
    const when = everyMs > 0 ? { everyMs: BigInt(everyMs) } : { delayMs: DELAY_MS }
    const schedules = [{ id, ...when, ...(Object.keys(rules).length > 0 && { rules }) }]
    const payload = encodePartitionCommand(scheduleCommand({ recordSet, schedules }))
    const batch = { payload, payloadCrc: crc32(payload), codec: FrameCodec.none, count: 0, isCommand: true }
    await producer.send(schedulePartitionOf(id, key, this.#homes), batch, (to, sent) => appendTo(to.schedules, sent))
  }

  /** Schedules records under a prefix and one beside it, and cancels the former while they come. */
  async #cancelImport(producer: Producer, prefix: string): Promise<void> {
    const { world } = this.#cluster
    await this.#schedule(producer, this.#newRepeat(`no ${prefix}`, 0, {}))
    for (let i = 0; i < 4; i++)
      await this.#schedule(producer, this.#newRepeat(`${prefix}${i}`, world.random.pick([0, EVERY_MS, EVERY_MS]), {}))
    await world.sleep(world.random.between(700, 1_100))
    const confirmed = this.#checks.cancel(prefix)
    for (let home = 0; home < this.#homes; home++) await this.#cancelIn(home, prefix)
    confirmed()
  }

  /** Asks for each portion until it is answered. */
  async #cancelIn(home: number, prefix: string): Promise<void> {
    const { world } = this.#cluster
    for (let next: number | undefined = 0; next !== undefined; ) {
      const after: number = next
      const portion = await this.#cluster
        .call(home, to => to.schedules.cancelMatching({ prefix }, after))
        .catch(ignoreRefusal)
      if (portion === undefined) await world.sleep(world.random.between(20, 120))
      else next = portion.next
    }
  }
}
