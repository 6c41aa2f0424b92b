/**
 * An operator who pauses and resumes keys of the group `workers`. One key stays paused until the records of all others are
 * settled, however far behind it they lie. No committed entry may hand out a key that is paused.
 */
import { type ConsumerGroupInfo, keyIdOf } from '@millrace/topics/consumers'
import { invariant } from '../../simulation/invariants/violation.ts'
import { changeOf } from '../checks/group-checks.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import { ignoreRefusal } from '../cluster/sim-network.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'
import type { Workload } from './workload.ts'

const PAUSE_MS = 1_500
const AGAIN_MS = 500

export class PausedKeys implements Workload {
  readonly #cluster: SimCluster
  readonly #group: ConsumerGroupInfo
  /** The keys that the operator has paused and not yet resumed, by partition, as the committed entries say. */
  readonly #paused = new Map<SimPartition, Set<string>>()
  /** The key that stays paused. Undefined until there is a record, and once it may continue. */
  #blocked: string | undefined
  /** For each partition, the records that must be settled meanwhile. */
  #ends: readonly number[] | undefined
  #isOver = false

  constructor(cluster: SimCluster, group: ConsumerGroupInfo) {
    const { world } = cluster
    this.#cluster = cluster
    this.#group = group
    cluster.onCommitted.push(committed => this.#committed(committed))
    world.repeat(PAUSE_MS, () => world.hasFaults && this.#pauseOrResume())
    world.repeat(AGAIN_MS, () => this.#resumeLeft())
  }

  unfinished(): string | undefined {
    const { partitions, world } = this.#cluster
    this.#ends ??= partitions.map(({ records }) => records.length)
    for (const { number, state, records } of this.#isOver ? [] : partitions) {
      const group = state.consumers.get(this.#group.id)
      const open = records
        .slice(0, this.#ends[number] ?? 0)
        .find(({ offset, key }) => (key === undefined || key !== this.#blocked) && group?.isSettled(offset) !== true)
      if (open !== undefined) return `record ${open.offset} of partition ${number} waits although its key is not paused`
      if ((group?.past.deferred.size ?? 0) > 0) world.count('partitions that have passed a blocked key')
    }
    this.#isOver = true
    this.#blocked = undefined
    return undefined
  }

  #pauseOrResume(): void {
    const { partitions, world } = this.#cluster
    const keys = partitions.flatMap(({ records }) => records.flatMap(({ key }) => key ?? []))
    if (keys.length === 0) return
    const key = world.random.pick(keys)
    this.#blocked ??= key
    this.#setPaused([keyIdOf(Buffer.from(key))], key === this.#blocked || world.random.chance(0.4))
  }

  /** Once faults are over, resumes whatever the operator or a handler has paused. */
  #resumeLeft(): void {
    if (this.#cluster.world.hasFaults) return
    const blocked = this.#blocked === undefined ? undefined : keyIdOf(Buffer.from(this.#blocked)).digest
    const paused = this.#cluster.partitions.flatMap(({ state }) => [
      ...(state.consumers.get(this.#group.id)?.paused.all() ?? []),
    ])
    this.#setPaused(
      paused.filter(({ digest }) => digest !== blocked),
      false,
    )
  }

  #setPaused(keys: readonly ReturnType<typeof keyIdOf>[], isPaused: boolean): void {
    for (const { number } of keys.length === 0 ? [] : this.#cluster.partitions)
      this.#cluster.call(number, to => to.consumers.setPaused(this.#group, keys, isPaused)).catch(ignoreRefusal)
  }

  #committed(committed: Committed): void {
    const { partition } = committed
    const paused = this.#paused.get(partition) ?? new Set()
    this.#paused.set(partition, paused)
    // A lost range may have had pauses and resumes. The entry that reopens the group says which are left.
    if (committed.isVoid) paused.clear()
    const applied = changeOf(committed, this.#group.id)
    if (applied === undefined) return
    const { change, effect } = applied
    if (change.open !== undefined) paused.clear()
    for (const digest of change.resumes ?? []) paused.delete(digest)
    for (const { digest } of change.pauses ?? []) paused.add(digest)
    for (const { pauses, fence, offsets } of change.ends ?? []) {
      const hasCounted = effect.ended.some(
        one =>
          one.fence === fence && one.outcome === 'returned' && one.offsets.some(offset => offsets?.includes(offset)),
      )
      if (pauses !== undefined && hasCounted) paused.add(pauses.digest)
      if (pauses !== undefined && hasCounted) this.#cluster.world.count('keys that a handler has paused')
    }
    for (const offset of effect.started.flatMap(({ records }) => records.offsets())) {
      const { key } = partition.records[offset]!
      // A record that is erased or compacted has no key any more, and is handed out only to be cancelled.
      const mayBeRemoved = offset < Math.max(partition.state.erasures.endOffset, partition.state.fold.end)
      const isAllowed = key === undefined || mayBeRemoved || !paused.has(keyIdOf(Buffer.from(key)).digest)
      invariant(isAllowed, 'a paused key gets no hand-out', () => `record ${offset} of partition ${partition.number}`)
    }
  }
}
