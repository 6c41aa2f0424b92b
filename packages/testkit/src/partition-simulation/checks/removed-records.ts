/** Checks that a consumer group handles the records that survive compaction and erasures, and cancels the others. */
import type { HeldRecord } from '@millrace/client/member'
import type { ConsumerGroupState } from '@millrace/topics/consumers'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { Committed, SimPartition } from '../cluster/sim-partition.ts'
import type { World } from '../cluster/world.ts'
import type { CompactionChecks } from './compaction-checks.ts'
import { changeOf } from './group-checks.ts'

export class RemovedRecords {
  readonly #world: World
  readonly #partition: SimPartition
  readonly #group: number
  readonly #history: CompactionChecks
  /** The offsets that entries have settled as done or cancelled. */
  readonly #ended = new Set<number>()
  /** The offsets that a handler has parked, and that no entry has released or cancelled since. */
  readonly #parked = new Set<number>()
  /** The offsets that may have been parked, and so have lost their place in the order. */
  readonly #unordered = new Set<number>()
  /** For each key, the highest offset that is settled as done. */
  readonly #lastDone = new Map<string | undefined, number>()
  /** The records that were handed out after their erasure had resolved, as `fence/offset`. */
  readonly #forbidden = new Set<string>()

  constructor(world: World, partition: SimPartition, group: number, history: CompactionChecks) {
    this.#world = world
    this.#partition = partition
    this.#group = group
    this.#history = history
  }

  /** Whether the leader may withhold the record from members: it is removed, or a control record of a stream. */
  has(offset: number): boolean {
    const record = this.#partition.records[offset]!
    return (record.isOfStream && record.value === '') || this.#history.mayBeWithheld(record)
  }

  committed(committed: Committed): void {
    const applied = changeOf(committed, this.#group)
    if (applied === undefined) return
    const { ended, started, cancelled, gaps = [] } = applied.effect
    this.#noteDropped(applied.effect.dropped)
    const inGaps = gaps.flatMap(([from, to]) => Array.from({ length: to - from }, (_, i) => from + i))
    for (const { offsets, outcome } of ended)
      for (const offset of offsets) {
        if (outcome === 'done') this.#done(offset)
        if (outcome === 'parked') this.#parked.add(offset)
        if (outcome === 'parked' || outcome === 'died') this.#unordered.add(offset)
      }
    for (const offset of [...cancelled, ...inGaps]) {
      invariant(this.has(offset), 'a group cancels only removed records', () => `record ${offset}`)
      this.#ended.add(offset)
      this.#world.count('cancelled records')
    }
    for (const { fence, records } of started)
      for (const offset of records.keys()) {
        this.#parked.delete(offset)
        if (this.#isErased(offset)) this.#forbidden.add(`${fence}/${offset}`)
      }
    for (const offset of this.#parked) {
      const isOpen = this.#state.listed.has(offset)
      invariant(!isOpen || !this.#isErased(offset), 'an erasure cancels parked records', () => `record ${offset}`)
      if (!isOpen) this.#parked.delete(offset)
    }
  }

  /** A handler has begun the record. */
  started({ fence, offset }: HeldRecord): void {
    const name = `${fence}/${offset}`
    invariant(!this.#forbidden.has(name), 'no record is handed out after its erasure', () => name)
    // `GroupChecks` lets later records pass a removed one, so the removed one must not reach a handler afterwards.
    const isHeld = this.#state.handOuts.get(fence)?.records.get(offset) !== undefined
    const isPassed = offset < (this.#lastDone.get(this.#partition.records[offset]!.key) ?? 0)
    invariant(!isHeld || !isPassed || this.#unordered.has(offset), 'a removed record is not handled late', () => name)
  }

  /** Must be called when the group has settled all records below `end`. */
  checkEnded(end: number): void {
    for (let offset = this.#partition.state.logStartOffset; offset < end; offset++)
      invariant(this.#ended.has(offset), 'each record is handled or cancelled', () => `record ${offset}`)
  }

  #noteDropped(offsets: readonly number[] = []): void {
    for (const offset of offsets) this.#ended.add(offset)
  }

  #isErased(offset: number): boolean {
    return this.#history.isConfirmedErased(this.#partition.records[offset]!)
  }

  #done(offset: number): void {
    const { key } = this.#partition.records[offset]!
    this.#ended.add(offset)
    if (key !== undefined) this.#lastDone.set(key, Math.max(offset, this.#lastDone.get(key) ?? 0))
  }

  get #state(): ConsumerGroupState {
    return this.#partition.state.consumers.get(this.#group)!
  }
}
