/** What must hold of keys whose records are in several partitions, for a group that keeps the order of keys. */
import { FrameKind } from '@millrace/record'
import type { OpenRecord } from '@millrace/topics/consumers'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { StoredRecord } from '../cluster/frames.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'
import { changeOf } from './group-checks.ts'

/** After this time all partitions know that one was moved by a seek, and entries from before are committed. */
const TOLD_MS = 300
/** From this feature level on, a partition raises its fences above those of the partitions that it has asked. */
const RISING_FENCES_LEVEL = 21

export class MovedKeyChecks {
  readonly #cluster: SimCluster
  readonly #group: number
  readonly #isOrderly: boolean
  readonly #hasRisingFences: boolean
  /** The records of each key, in the order in which they were committed. */
  readonly #records = new Map<number, StoredRecord[]>()
  /** The fence of each key's last hand-out. */
  readonly #fences = new Map<number, number>()
  /** Until when others may not know that a partition was moved. Infinite: until it hands out a record. */
  readonly #untoldUntilMs = new Map<number, number>()

  /**
   * @param isOrderly whether programs know new partitions in time, and clocks agree. If not, keys still have one handler at a
   *   time, but not always their order
   */
  constructor(cluster: SimCluster, group: number, isOrderly: boolean) {
    this.#cluster = cluster
    this.#group = group
    this.#isOrderly = isOrderly
    this.#hasRisingFences = cluster.level >= RISING_FENCES_LEVEL
    cluster.onCommitted.push(committed => this.#committed(committed))
  }

  #committed(committed: Committed): void {
    const { partition, frame, records } = committed
    const { nowMs } = this.#cluster.world
    for (const record of records) this.#records.set(record.lock, [...(this.#records.get(record.lock) ?? []), record])
    const untilMs = this.#untoldUntilMs.get(partition.number) ?? -1
    // A new leader tells the others only when a member has come back to it.
    if (frame.header.kind === FrameKind.noop && nowMs <= untilMs)
      this.#untoldUntilMs.set(partition.number, Number.POSITIVE_INFINITY)
    const applied = changeOf(committed, this.#group)
    if (applied === undefined) return
    if (applied.change.seek !== undefined || untilMs === Number.POSITIVE_INFINITY)
      this.#untoldUntilMs.set(partition.number, nowMs + TOLD_MS)
    for (const { fence, records: handedOut } of applied.effect.started)
      for (const [offset, record] of handedOut) {
        if (record.lock === 0) continue
        this.#handedOut(record, offset, partition)
        if (this.#hasRisingFences) this.#checkFence(record.lock, fence)
      }
  }

  #checkFence(lock: number, fence: number): void {
    const before = this.#fences.get(lock) ?? 0
    invariant(fence >= before, 'the fence of a key rises across its partitions', () => `${fence} after ${before}`)
    this.#fences.set(lock, fence)
  }

  #handedOut({ lock, attempts, deaths }: OpenRecord, offset: number, partition: SimPartition): void {
    const { partitions, world } = this.#cluster
    for (const other of partitions) {
      const isFree = other === partition || !this.#holds(other, lock)
      invariant(isFree, 'one partition at a time hands out a key', () => `${partition.number} and ${other.number}`)
    }
    // One that has failed comes again, although a seek has brought back an older one meanwhile.
    if (!this.#isOrderly || attempts + deaths > 0) return
    for (const earlier of this.#records.get(lock)!) {
      if (earlier.partition === partition.number && earlier.offset === offset) return
      if (earlier.partition === partition.number) continue
      if (world.nowMs <= (this.#untoldUntilMs.get(earlier.partition) ?? -1)) continue
      const isSettled = partitions[earlier.partition]!.state.consumers.get(this.#group)?.isSettled(earlier.offset)
      invariant(isSettled === true, 'the records of a key are handled in order', () => {
        return `record ${offset} of partition ${partition.number} before ${earlier.offset} of ${earlier.partition}`
      })
    }
  }

  #holds({ state }: SimPartition, lock: number): boolean {
    for (const { records } of state.consumers.get(this.#group)?.handOuts.values() ?? [])
      for (const record of records.values()) if (record.lock === lock) return true
    return false
  }
}
