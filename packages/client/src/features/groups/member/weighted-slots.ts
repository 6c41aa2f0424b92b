/**
 * Handler slots for a worker with weighted topics. While all topics have records, they start handlers in the ratio of
 * their weights. No I/O.
 *
 * Uses stride scheduling: the member with the lowest pass value starts next, and each start adds 1 / weight to it. A
 * member whose records are in flight keeps the slots that it is owed. A member without records keeps none and
 * accumulates no claim.
 */
import { HandlerSlots, type SlotUser } from './handler-slots.ts'
import { AHEAD_MS } from './pace.ts'

interface Share {
  readonly user: SlotUser
  readonly weight: number
  /** Stride-scheduling pass value of the member's next start. The earlier member wins a tie. */
  pass: number
  /** Whether the member had a free handler slot but no record during the current `work` call. */
  isEmpty: boolean
  hasWorked: boolean
  startedMs: number
}

export class WeightedSlots extends HandlerSlots {
  readonly #weights: readonly number[]
  readonly #weightsSum: number
  readonly #shares: Share[] = []
  #starts = 0

  /** @param weights the members' relative shares of the handler slots, in the order in which the members are added */
  constructor(count: number, weights: readonly number[]) {
    super(count)
    this.#weights = weights
    this.#weightsSum = weights.reduce((sum, weight) => sum + weight, 0)
  }

  override add(user: SlotUser): void {
    super.add(user)
    const weight = this.#weights[this.#shares.length]!
    const startedMs = Number.NEGATIVE_INFINITY
    this.#shares.push({ user, weight, pass: 1 / weight, isEmpty: false, hasWorked: false, startedMs })
  }

  /**
   * Whether the member can take precedence over another that shares its handler slots. Weighted scheduling rotates the
   * precedence, so every member can, unless it is alone.
   */
  override isPreferred(): boolean {
    return this.#shares.length > 1
  }

  /**
   * A recently active member prefetches for its weighted share of the handler slots, even while other members occupy
   * them all.
   */
  override expectedBy(user: SlotUser, nowMs: number): number {
    const { weight, startedMs } = this.#shareOf(user)
    const usual = nowMs - startedMs < AHEAD_MS ? Math.ceil((this.count * weight) / this.#weightsSum) : 0
    return Math.max(this.of(user), usual)
  }

  override started(user: SlotUser, nowMs: number): void {
    const own = this.#shareOf(user)
    for (const other of this.#shares) {
      if (other === own) continue
      const owedMax = other.isEmpty && other.user.reserved === 0 ? 0 : this.count
      other.pass = Math.max(other.pass, own.pass - owedMax / other.weight)
    }
    own.pass += 1 / own.weight
    own.startedMs = nowMs
    this.#starts++
  }

  protected override keptFrom(user: SlotUser): number {
    const own = this.#shareOf(user)
    let kept = 0
    let isBefore = true
    for (const other of this.#shares) {
      if (other === own) isBefore = false
      else {
        const behind = (own.pass - other.pass) * other.weight
        const owed = Math.max(0, isBefore ? Math.floor(behind) + 1 : Math.ceil(behind))
        kept += other.isEmpty ? Math.min(owed, other.user.reserved) : owed
      }
    }
    return kept
  }

  protected override workInOrder(): void {
    for (const share of this.#shares) {
      share.isEmpty = false
      share.hasWorked = false
    }
    for (let next = this.#next(); next !== undefined && this.#hasSlot(next); next = this.#next()) {
      const starts = this.#starts
      next.user.work()
      next.hasWorked = true
      next.isEmpty = this.#starts === starts || this.#hasSlot(next)
    }
    // Members without a free handler slot must still request or return records.
    for (const { user, hasWorked } of this.#shares) if (!hasWorked) user.work()
  }

  /** The member that is next in stride scheduling order, among those that may have records. */
  #next(): Share | undefined {
    let next: Share | undefined
    for (const share of this.#shares) if (!share.isEmpty && (next === undefined || share.pass < next.pass)) next = share
    return next
  }

  #hasSlot({ user }: Share): boolean {
    return user.running < this.of(user)
  }

  #shareOf(user: SlotUser): Share {
    return this.#shares.find(share => share.user === user)!
  }
}
