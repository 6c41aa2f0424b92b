/** Programs that read by key on any replica: some follow a key live, others look once. At the end every replica is scanned. */
import { MillraceError } from '@millrace/record'
import type { KeyWait } from '@millrace/topics/partitions'
import { invariant } from '../../simulation/invariants/violation.ts'
import { type KeyLog, offsetsOf } from '../checks/key-log.ts'
import { KeyReads } from '../checks/key-reads.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { ignoreRefusal } from '../cluster/sim-network.ts'
import type { SimReplica } from '../cluster/sim-replica.ts'
import type { Workload } from './workload.ts'

export interface KeyReadersPlan {
  readonly keys: readonly string[]
  readonly liveReaders: number
  /** Between two single reads, at most. */
  readonly pauseMs: number
}

interface LiveReader {
  readonly key: string
  on: SimReplica
  /** It has all records of its key below this offset. */
  position: number
  /** Undefined while it reads, or pauses after an error. */
  asleep: KeyWait | undefined
}

const BYTES_MAX = [1, 60, 1_000_000]
const RETRY_MS = 100

export class KeyReaders implements Workload {
  readonly #cluster: SimCluster
  readonly #log: KeyLog
  readonly #keys: readonly string[]
  readonly #reads: KeyReads
  readonly #live: LiveReader[] = []
  /** Undefined: the scans at the end have not begun. */
  #openScans: Set<string> | undefined

  constructor(cluster: SimCluster, log: KeyLog, { keys, liveReaders, pauseMs }: KeyReadersPlan) {
    const { world } = cluster
    this.#cluster = cluster
    this.#log = log
    this.#keys = keys
    this.#reads = new KeyReads(world, log)
    for (let i = 0; i < liveReaders; i++) world.after(1 + world.random.int(500), () => this.#startLiveReader())
    world.repeat(pauseMs, () => {
      this.#checkSleepers()
      if (world.hasFaults) void this.#readOnce().catch(ignoreRefusal)
    })
  }

  unfinished(): string | undefined {
    this.#openScans ??= this.#startScans()
    const [scan] = this.#openScans
    if (scan !== undefined) return `${scan} cannot be read`
    const behind = this.#live.find(({ key, position, on }) => {
      return this.#log.between(key, Math.max(position, on.replica.core.logStartOffset)).length > 0
    })
    return behind && `a live reader of ${behind.key} is at ${behind.position} on node ${behind.on.process.id}`
  }

  #replicasOf(key: string): readonly SimReplica[] {
    return [...this.#cluster.partitions[this.#log.partitionOf(key)]!.replicas.values()]
  }

  async #readOnce(): Promise<void> {
    const { random } = this.#cluster.world
    const key = random.pick(this.#keys)
    const on = random.pick(this.#replicasOf(key))
    const { logStartOffset, highWatermark } = on.replica.core
    const from = random.chance(0.5) ? logStartOffset : random.between(logStartOffset, highWatermark)
    await (random.chance(0.5) ? this.#reads.latest(on, key) : this.#reads.read(on, key, from, random.pick(BYTES_MAX)))
  }

  #startLiveReader(): void {
    const { random } = this.#cluster.world
    const key = random.pick(this.#keys)
    const reader: LiveReader = { key, on: random.pick(this.#replicasOf(key)), position: 0, asleep: undefined }
    this.#live.push(reader)
    void this.#follow(reader)
  }

  /** Stays with a replica until its node crashes or it refuses, and then goes on with any. */
  async #follow(reader: LiveReader): Promise<void> {
    const { world } = this.#cluster
    for (;;) {
      const { onCrash, isUp } = reader.on.process
      const crashed = Promise.withResolvers<void>()
      onCrash.add(crashed.resolve)
      if (isUp) await Promise.race([this.#followOnReplica(reader).catch(ignoreRefusal), crashed.promise])
      onCrash.delete(crashed.resolve)
      reader.asleep = undefined
      await world.sleep(1 + world.random.int(RETRY_MS))
      reader.on = world.random.pick(this.#replicasOf(reader.key))
      reader.position = Math.max(reader.position, reader.on.replica.core.logStartOffset)
    }
  }

  /** @throws MillraceError */
  async #followOnReplica(reader: LiveReader): Promise<void> {
    const { world } = this.#cluster
    const { key, on } = reader
    while (on.process.isUp) {
      const woken = Promise.withResolvers<void>()
      const wait = on.replica.keys.wait(Buffer.from(key), woken.resolve)
      try {
        for (let isBehind = true; isBehind; ) {
          const result = await this.#reads.read(on, key, reader.position, world.random.pick(BYTES_MAX))
          if (!on.process.isUp) return
          world.count('live records', result.records.length)
          reader.position = result.nextOffset
          isBehind = result.nextOffset < result.highWatermark
        }
        reader.asleep = wait
        await woken.promise
        if (on.process.isUp) reader.asleep = undefined
      } finally {
        wait.cancel()
      }
    }
  }

  #checkSleepers(): void {
    for (const { key, on, position, asleep } of this.#live) {
      if (asleep === undefined || !on.process.isUp) continue
      const missed = this.#log.between(
        key,
        Math.max(position, on.replica.core.logStartOffset),
        on.replica.core.highWatermark,
      )
      invariant(missed.length === 0, 'a live reader is woken for each record of its key', () => {
        return `one of ${key} sleeps at ${position} on node ${on.process.id}, which has applied ${offsetsOf(missed)}`
      })
    }
  }

  #startScans(): Set<string> {
    const open = new Set<string>()
    for (const key of new Set(this.#keys)) {
      for (const on of this.#replicasOf(key)) {
        const name = `${key} on node ${on.process.id}`
        if (on.isFollower) on.catchUp()
        open.add(name)
        void this.#scan(on, key).then(() => open.delete(name))
      }
    }
    return open
  }

  async #scan(on: SimReplica, key: string): Promise<void> {
    for (;;) {
      try {
        await this.#reads.latest(on, key)
        for (let from = on.replica.core.logStartOffset; from < on.replica.core.highWatermark; )
          from = (await this.#reads.read(on, key, from, BYTES_MAX.at(-1)!)).nextOffset
        return
      } catch (error) {
        if (!(error instanceof MillraceError)) throw error
        await this.#cluster.world.sleep(RETRY_MS)
      }
    }
  }
}
