/**
 * The places for handlers of a worker whose topics have weights. While all have records, they start handlers in the ratio of
 * their weights. Decisions only.
 *
 * This is stride scheduling: each user has a turn, the lowest turn starts next, and a start moves it on by 1 / weight. A user
 * whose records are on their way keeps the places that it is owed. One without records keeps none, and saves up no turns.
 */
import { HandlerPlaces, type PlaceUser } from './handler-places.ts'
import { AHEAD_MS } from './pace.ts'

interface Share {
  readonly user: PlaceUser
  readonly weight: number
  /** Of its next start. Of equal turns, that of the earlier user comes first. */
  turn: number
  /** Whether it had a place and no record for it, since `work` was last called. */
  isEmpty: boolean
  hasWorked: boolean
  startedMs: number
}

export class WeightedPlaces extends HandlerPlaces {
  readonly #weights: readonly number[]
  readonly #weightsSum: number
  readonly #shares: Share[] = []
  #starts = 0

  /** @param weights of the users, in the order in which they are added */
  constructor(count: number, weights: readonly number[]) {
    super(count)
    this.#weights = weights
    this.#weightsSum = weights.reduce((sum, weight) => sum + weight, 0)
  }

  override add(user: PlaceUser): void {
    super.add(user)
    const weight = this.#weights[this.#shares.length]!
    const startedMs = Number.NEGATIVE_INFINITY
    this.#shares.push({ user, weight, turn: 1 / weight, isEmpty: false, hasWorked: false, startedMs })
  }

  /** Each has turns at which the others wait. */
  override isPreferred(): boolean {
    return this.#shares.length > 1
  }

  /** While turns change quickly, a user needs records for its next ones although it has no place at this moment. */
  override expectedBy(user: PlaceUser, nowMs: number): number {
    const { weight, startedMs } = this.#shareOf(user)
    const usual = nowMs - startedMs < AHEAD_MS ? Math.ceil((this.count * weight) / this.#weightsSum) : 0
    return Math.max(this.of(user), usual)
  }

  override started(user: PlaceUser, nowMs: number): void {
    const own = this.#shareOf(user)
    for (const other of this.#shares) {
      if (other === own) continue
      const owedMax = other.isEmpty && other.user.coming === 0 ? 0 : this.count
      other.turn = Math.max(other.turn, own.turn - owedMax / other.weight)
    }
    own.turn += 1 / own.weight
    own.startedMs = nowMs
    this.#starts++
  }

  protected override keptFrom(user: PlaceUser): number {
    const own = this.#shareOf(user)
    let kept = 0
    let isBefore = true
    for (const other of this.#shares) {
      if (other === own) isBefore = false
      else {
        const behind = (own.turn - other.turn) * other.weight
        const owed = Math.max(0, isBefore ? Math.floor(behind) + 1 : Math.ceil(behind))
        kept += other.isEmpty ? Math.min(owed, other.user.coming) : owed
      }
    }
    return kept
  }

  protected override workInOrder(): void {
    for (const share of this.#shares) {
      share.isEmpty = false
      share.hasWorked = false
    }
    for (let next = this.#next(); next !== undefined && this.#hasPlace(next); next = this.#next()) {
      const starts = this.#starts
      next.user.work()
      next.hasWorked = true
      next.isEmpty = this.#starts === starts || this.#hasPlace(next)
    }
    // Also without a place they ask for records, or give them back.
    for (const { user, hasWorked } of this.#shares) if (!hasWorked) user.work()
  }

  /** The one with the lowest turn among those that may have records. */
  #next(): Share | undefined {
    let next: Share | undefined
    for (const share of this.#shares) if (!share.isEmpty && (next === undefined || share.turn < next.turn)) next = share
    return next
  }

  #hasPlace({ user }: Share): boolean {
    return user.running < this.of(user)
  }

  #shareOf(user: PlaceUser): Share {
    return this.#shares.find(share => share.user === user)!
  }
}
