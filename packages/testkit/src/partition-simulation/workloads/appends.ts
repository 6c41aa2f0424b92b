/** Programs that append batches with and without ids, producers and conditions, and repeat some of them. */
import { ID_WINDOW_MS, LIMITS, MillraceError, type RecordInput } from '@millrace/record'
import type { AppendBatch } from '@millrace/topics/partitions'
import { AppendChecks } from '../checks/append-checks.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { appendTo } from '../cluster/sim-process.ts'
import { START_MS } from '../cluster/world.ts'
import { batchOf, KnownPartitions, Producer } from './producer.ts'
import type { Workload } from './workload.ts'

export interface AppendsPlan {
  readonly programs: number
  /** Between two batches of a program, at most. */
  readonly pauseMs: number
  readonly hasRightClocks: boolean
}

const WINDOWS_MS = [[30, 300], [100, 2_000, LIMITS.idWindowMsMax], [ID_WINDOW_MS], [500, ID_WINDOW_MS]]
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'].map(key => Buffer.from(key))
const DAY_MS = 86_400_000

/** A batch without its values. */
interface Draft {
  readonly records: readonly Omit<RecordInput, 'value'>[]
  /** Decides on its partition. */
  readonly route: Uint8Array
  readonly expect: AppendBatch['expect']
}

export class Appends implements Workload {
  readonly #cluster: SimCluster
  readonly #plan: AppendsPlan
  readonly #checks: AppendChecks
  readonly #ids: number
  readonly #windowsMs: readonly number[]
  /** The last batches with ids, of all programs. */
  readonly #recent: Draft[] = []
  #values = 0
  #running = 0

  constructor(cluster: SimCluster, plan: AppendsPlan) {
    const { random } = cluster.world
    this.#cluster = cluster
    this.#plan = plan
    this.#checks = new AppendChecks(cluster, plan.hasRightClocks)
    this.#ids = random.pick([2, 6, 40])
    this.#windowsMs = random.pick(WINDOWS_MS)
    for (let i = 0; i < plan.programs; i++)
      void this.#run(new Producer(cluster, random.pick(['sdk', 'sdk', 'kafka', 'none'])))
  }

  unfinished(): string | undefined {
    return this.#running === 0 ? undefined : `${this.#running} programs wait for an append`
  }

  async #run(producer: Producer): Promise<void> {
    const { world } = this.#cluster
    const partitions = new KnownPartitions(this.#cluster, true)
    this.#running++
    while (world.hasFaults) {
      await world.sleep(1 + world.random.int(this.#plan.pauseMs))
      const isRepeat = producer.kind !== 'kafka' && this.#recent.length > 0 && world.random.chance(0.3)
      const draft = isRepeat ? world.random.pick(this.#recent) : this.#draft(producer, partitions)
      await this.#send(producer, partitions.of(draft.route), draft)
    }
    this.#running--
  }

  /** Clients of Kafka have neither ids nor conditions. */
  #draft({ kind }: Producer, partitions: KnownPartitions): Draft {
    const { random } = this.#cluster.world
    const hasIds = kind !== 'kafka' && random.chance(0.8)
    const idWindowMs = random.pick(this.#windowsMs)
    const newId = () => (hasIds && random.chance(0.9) ? { id: `id${random.int(this.#ids)}`, idWindowMs } : {})
    // An import has records of many months.
    const days = random.chance(0.1) ? 300 : 1
    const newRecord = (key: Uint8Array | null) => ({
      key,
      createTime: START_MS - random.int(days) * DAY_MS,
      ...newId(),
    })
    const key = random.chance(0.9) ? random.pick(KEYS) : null
    const records = Array.from({ length: key === null ? 1 : random.pick([1, 1, 2, 6]) }, () => newRecord(key))
    // A record without a key is where its id belongs.
    const route = key ?? Buffer.from(records[0]!.id ?? String(random.next()))
    const { nextOffset } = this.#cluster.partitions[partitions.of(route)]!.state
    const offset = Math.max(0, nextOffset + random.pick([0, 0, 0, -1, 1]))
    const hasCondition = kind !== 'kafka' && random.chance(0.2)
    const draft: Draft = { records, route, expect: hasCondition ? { type: 'partitionOffset', offset } : undefined }
    if (hasIds && this.#recent.push(draft) > 8) this.#recent.shift()
    return draft
  }

  async #send(producer: Producer, partition: number, { records: drafted, expect }: Draft): Promise<void> {
    const records = drafted.map(record => ({ ...record, value: `a${this.#values++}` }))
    const call = this.#checks.begin(partition, records, expect?.type === 'partitionOffset' ? expect.offset : undefined)
    call.mayBeStoredTwice = producer.kind === 'kafka'
    await producer.send(partition, { ...batchOf(records), ...(expect && { expect }) }, async (to, batch) => {
      const isLeader = to.partition.leader === to
      call.openAttempts++
      try {
        const place = await appendTo(to.replica, batch)
        this.#checks.stored(call, place)
        return place
      } catch (error) {
        if (error instanceof MillraceError) this.#checks.refused(call, error, isLeader)
        throw error
      }
    })
  }
}
