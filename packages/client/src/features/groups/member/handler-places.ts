/**
 * The places for handlers of one worker. Its members share them, one for each topic, in order of preference. Decisions only:
 * members start handlers, and say what they do.
 *
 * As many handlers as there are places may run on after their time limit, beside the others. Each one more keeps its place.
 */

export interface PlaceUser {
  /** Its handlers that have not reached their time limit. */
  readonly running: number
  /** Those that run on after it. */
  readonly overdue: number
  /** Places that it is about to take: those who come after it leave them free. */
  readonly coming: number
  /** Starts handlers while there are places. */
  work(): void
}

/** More handlers than that never get a record at the same time. */
const PLACES_MAX = 1_000_000

export class HandlerPlaces {
  readonly count: number
  readonly #users: PlaceUser[] = []
  #isWorking = false

  constructor(count: number) {
    this.count = Math.min(count, PLACES_MAX)
  }

  /** @param user comes after those before it */
  add(user: PlaceUser): void {
    this.#users.push(user)
  }

  /** Whether somebody starts handlers only when this user has nothing to start. */
  isPreferred(user: PlaceUser): boolean {
    return this.#users.at(-1) !== user
  }

  /** How many handlers a user may run, those that it runs included. */
  of(user: PlaceUser): number {
    let left = this.count - this.keptFrom(user)
    let overdue = 0
    for (const other of this.#users) {
      overdue += other.overdue
      if (other !== user) left -= other.running
    }
    return Math.max(user.running, left - Math.max(0, overdue - this.count))
  }

  /** For how many handlers a user should fetch records ahead. */
  expectedBy(user: PlaceUser, _nowMs: number): number {
    return this.of(user)
  }

  /** A user starts a handler. That does not change an order of preference. */
  started(_user: PlaceUser, _nowMs: number): void {}

  /** Something has changed: all start what they can, in their order. A handler that ends at once may call it meanwhile. */
  work(): void {
    if (this.#isWorking) return
    this.#isWorking = true
    try {
      this.workInOrder()
    } finally {
      this.#isWorking = false
    }
  }

  /** Free places that a user leaves to others. */
  protected keptFrom(user: PlaceUser): number {
    let kept = 0
    for (const other of this.#users) {
      if (other === user) break
      kept += other.coming
    }
    return kept
  }

  protected workInOrder(): void {
    for (const user of this.#users) user.work()
  }
}
