/** The records that the members of a consumer group hold, as its leader counts them: with hand-outs that are in flight. */
import { invariants } from '@millrace/record'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { NO_LOCK } from '../tables/consumer-limits.ts'
import { OffsetMap } from '../tables/offset-map.ts'
import { isRun } from '../tables/offset-run.ts'

type State = Pick<ConsumerGroupState, 'isFree' | 'listed'>

export class Holdings {
  readonly #state: State
  /** The key lock of each record, by offset. */
  readonly #locks = new OffsetMap()
  /** By offset: 1 if the member reported starting the record, 0 if it returned the record unstarted. */
  readonly #begun = new OffsetMap()
  /** Suspects that share their member's process with other jobs, so that a crash does not prove them guilty. */
  readonly #accompanied = new Set<number>()
  /** Hand-out time by offset. Tracked only while a per-key rate limit is set. */
  readonly #tookMs = new Map<number, number>()

  constructor(state: State) {
    this.#state = state
  }

  get size(): number {
    return this.#locks.size
  }

  /** Memory used by the offset maps. */
  get bytes(): number {
    return this.#locks.bytes + this.#begun.bytes
  }

  /** Whether some record was handed out under a per-key rate limit. */
  get hasTimes(): boolean {
    return this.#tookMs.size > 0
  }

  has(offset: number): boolean {
    return this.#locks.has(offset)
  }

  /** Whether the record can still be handed out. Retention or a seek may have settled it meanwhile. */
  isOpen(offset: number): boolean {
    if (this.#locks.has(offset)) return false
    return this.#state.isFree(offset) || this.#state.listed.get(offset)?.dueMs !== undefined
  }

  offsets(): Iterable<number> {
    return this.#locks.keys()
  }

  /** Undefined if the record is not held. */
  lockOf(offset: number): number | undefined {
    return this.#locks.get(offset)
  }

  /** @param offsets held records, ascending */
  locksOf(offsets: readonly number[]): number[] {
    const { length } = offsets
    const from = offsets[0]!
    const isUnlocked = offsets.at(-1) === from + length - 1 && this.areUnlocked(from, from + length)
    return isUnlocked ? new Array<number>(length).fill(NO_LOCK) : offsets.map(offset => this.#locks.get(offset)!)
  }

  hasAnyOf(from: number, to: number): boolean {
    return this.#locks.countIn(from, to) > 0
  }

  /** Whether all records of [from, to) are held, and none has a lock. */
  areUnlocked(from: number, to: number): boolean {
    return this.#locks.countIn(from, to, NO_LOCK) === to - from
  }

  /** When the record was charged to its key's rate. One from an earlier leader was charged at the takeover, at time 0. */
  tookMs(offset: number): number {
    return this.#tookMs.get(offset) ?? 0
  }

  /** @param tookMs undefined unless a per-key rate limit is set */
  add(offset: number, lock: number, tookMs: number | undefined): void {
    invariants?.check(!this.#locks.has(offset), 'a held record is not handed out again', { offset })
    this.#locks.set(offset, lock)
    if (tookMs !== undefined) this.#tookMs.set(offset, tookMs)
  }

  delete(offset: number): void {
    this.#locks.delete(offset)
    this.#begun.delete(offset)
    if (this.#accompanied.size > 0) this.#accompanied.delete(offset)
    if (this.#tookMs.size > 0) this.#tookMs.delete(offset)
  }

  /** Adds records without locks and without times. */
  addRun(from: number, to: number): void {
    this.#locks.setRange(from, to, NO_LOCK)
  }

  /** Deletes records without times. */
  deleteRun(from: number, to: number): void {
    this.#locks.deleteRange(from, to)
    this.#begun.deleteRange(from, to)
    if (this.#accompanied.size > 0) for (let offset = from; offset < to; offset++) this.#accompanied.delete(offset)
  }

  /** Records that the member has started handling these records. */
  begun(offsets: readonly number[]): void {
    const [from = 0] = offsets
    const to = from + offsets.length
    if (isRun(offsets) && this.#locks.countIn(from, to) === offsets.length) this.#begun.setRange(from, to, 1)
    else for (const offset of offsets) if (this.#locks.has(offset)) this.#begun.set(offset, 1)
  }

  /** No handler has started these records, even if the member had announced them. */
  notBegun(offsets: readonly number[]): void {
    for (const offset of offsets) if (this.#locks.has(offset)) this.#begun.set(offset, 0)
  }

  accompanied(offsets: readonly number[]): void {
    for (const offset of offsets) if (this.#locks.has(offset)) this.#accompanied.add(offset)
  }

  isAccompanied(offset: number): boolean {
    return this.#accompanied.has(offset)
  }

  /** Undefined if the member has said nothing about the record. */
  hasBegun(offset: number): boolean | undefined {
    return this.#begun.has(offset) ? this.#begun.get(offset) === 1 : undefined
  }
}
