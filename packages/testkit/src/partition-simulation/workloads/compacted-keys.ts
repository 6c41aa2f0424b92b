/** Programs that change, delete and erase the keys of a partition, and readers on all of its replicas. */

import { recordCount } from '@millrace/record'
import { CompactionChecks } from '../checks/compaction-checks.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { ignoreRefusal } from '../cluster/sim-network.ts'
import type { SimPartition } from '../cluster/sim-partition.ts'
import { appendTo } from '../cluster/sim-process.ts'
import type { SimReplica } from '../cluster/sim-replica.ts'
import { batchOf } from './producer.ts'
import type { Workload } from './workload.ts'

export class CompactedKeys implements Workload {
  readonly #cluster: SimCluster
  readonly #keys: readonly string[]
  /** The condition of each conditional record, by its value. */
  readonly #conditions = new Map<string, number>()
  /** The nodes whose replica has passed the final check. */
  readonly #checkedNodes = new Set<number>()
  /** The names of the streams that another workload writes. Erasures also pick them. */
  readonly #streams: readonly string[]
  #checks: CompactionChecks | undefined
  #sent = 0

  constructor(cluster: SimCluster, keys: readonly string[], streams: readonly string[]) {
    this.#streams = streams
    this.#cluster = cluster
    this.#keys = keys
    cluster.onPartition.push(partition => this.#start(partition))
  }

  /** Only after the partition has opened. */
  get checks(): CompactionChecks {
    return this.#checks!
  }

  unfinished(): string | undefined {
    const left = this.#cluster.nodes.filter(({ id }) => !this.#checkedNodes.has(id))
    return left.length === 0
      ? undefined
      : `node ${left[0]!.id} does not serve the newest fold, has not purged, or miscounts`
  }

  #start(partition: SimPartition): void {
    const { world, onCommitted } = this.#cluster
    const checks = new CompactionChecks(this.#cluster, partition)
    this.#checks = checks
    const anyReplica = (): SimReplica => world.random.pick([...partition.replicas.values()])
    const every = (pauseMs: number, run: () => Promise<unknown>): void =>
      world.repeat(pauseMs, () => world.hasFaults && void run().catch(ignoreRefusal))
    every(150, () => this.#append())
    every(400, () => this.#appendWithCondition(checks))
    every(80, () => checks.latest(anyReplica(), this.#key()))
    every(300, () => checks.readKey(anyReplica(), this.#key()))
    world.repeat(600, () => void this.#scan(checks, anyReplica()).catch(ignoreRefusal))
    if (this.#cluster.settings.compaction!.eraseWithinMs !== undefined) {
      every(900, () => this.#erase(checks, partition))
      world.repeat(200, () => void checks.purged(anyReplica()).catch(ignoreRefusal))
    }
    onCommitted.push(({ records }) => {
      for (const record of records) {
        const after = this.#conditions.get(record.value)
        if (after !== undefined) checks.checkCondition(record, after)
      }
    })
  }

  /** The last keys change rarely, so that their newest records are in kept files. */
  #key(): string {
    const { random } = this.#cluster.world
    return this.#keys[random.int(1 + random.int(this.#keys.length))]!
  }

  #append(): Promise<unknown> {
    const { random } = this.#cluster.world
    const records = Array.from({ length: random.between(1, 3) }, () => ({
      key: random.chance(0.03) ? null : Buffer.from(this.#key()),
      value: random.chance(0.25) ? null : `v${this.#sent++}`,
      createTime: 1,
    }))
    return this.#cluster.call(0, to => appendTo(to.replica, batchOf(records)))
  }

  async #erase(checks: CompactionChecks, { records }: SimPartition): Promise<void> {
    const { world } = this.#cluster
    const isStream = this.#streams.length > 0 && world.random.chance(0.3)
    const name = isStream ? world.random.pick(this.#streams) : this.#key()
    const [key, below] = [Buffer.from(name), records.length]
    const isUrgent = world.random.chance(0.2)
    const { hasRecords } = await this.#cluster.call(0, to => to.replica.erasures.prepare([key], true))
    await this.#cluster.call(0, to =>
      to.replica.erasures.store({ keys: [key], isUrgent, timeMs: to.log.end.timestamp }, hasRecords),
    )
    checks.confirmErasure(name, below)
    world.count(isStream ? 'erased streams' : 'erasures')
  }

  async #appendWithCondition(checks: CompactionChecks): Promise<void> {
    const { world } = this.#cluster
    const key = this.#key()
    const after = world.random.chance(0.3) ? -1 : await this.#cluster.call(0, to => checks.latest(to, key))
    await world.sleep(world.random.int(2_000))
    const value = `v${this.#sent++}`
    this.#conditions.set(value, after)
    const batch = {
      ...batchOf([{ key: Buffer.from(key), value, createTime: 1 }]),
      conditions: [{ record: 0, count: 1, after }],
    }
    await this.#cluster.call(0, to => appendTo(to.replica, batch))
  }

  async #scan(checks: CompactionChecks, on: SimReplica): Promise<void> {
    const { process, partition, machine, group } = on
    const { commit } = partition
    const isCurrent = machine.applied.index === commit && process.features.compaction.status(group)?.isFolding !== true
    const offsets = await checks.scan(on)
    if (!isCurrent || commit !== partition.commit) return
    checks.checkCompacted(offsets)
    const isPurged = on.replica.erasures.pending === undefined && machine.erasures.size === 0
    const { logStartOffset, highWatermark } = on.replica.core
    const count = recordCount({ logStartOffset, highWatermark, compaction: process.features.compaction.status(group) })
    if (!this.#cluster.world.hasFaults && isPurged && count === offsets.length) this.#checkedNodes.add(process.id)
  }
}
