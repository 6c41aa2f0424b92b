/**
 * The handler slots of one worker, shared in priority order by its members (one per topic). This module only decides;
 * members start the handlers and report their counts.
 *
 * Timed-out handlers that keep running occupy no slot, up to as many as there are slots. Each further one occupies a
 * slot.
 */

export interface SlotUser {
  /** Number of running handlers that have not timed out. */
  readonly running: number
  /** Number of handlers still running past their timeout. */
  readonly overdue: number
  /** Handler slots that this member is about to use. Lower-priority members leave them free. */
  readonly reserved: number
  /** Starts handlers while the worker's concurrency limit allows. */
  work(): void
}

/** Upper bound on a worker's concurrency, never reached in practice. */
const SLOTS_MAX = 1_000_000

export class HandlerSlots {
  readonly count: number
  readonly #users: SlotUser[] = []
  #isWorking = false

  constructor(count: number) {
    this.count = Math.min(count, SLOTS_MAX)
  }

  /** Adds a member that shares the worker's handler slots, with lower priority than all earlier ones. */
  add(user: SlotUser): void {
    this.#users.push(user)
  }

  /** Whether any other member has lower priority than this one. */
  isPreferred(user: SlotUser): boolean {
    return this.#users.at(-1) !== user
  }

  /** Number of handlers that a member may run, including those already running. */
  of(user: SlotUser): number {
    let left = this.count - this.keptFrom(user)
    let overdue = 0
    for (const other of this.#users) {
      overdue += other.overdue
      if (other !== user) left -= other.running
    }
    return Math.max(user.running, left - Math.max(0, overdue - this.count))
  }

  /**
   * Number of the worker's handler slots that this member can expect to use. It determines how many records the member
   * prefetches.
   */
  expectedBy(user: SlotUser, _nowMs: number): number {
    return this.of(user)
  }

  /** Called when a member starts a handler. Only weighted scheduling uses it. */
  started(_user: SlotUser, _nowMs: number): void {}

  /** Lets each member start handlers, in priority order. Reentrant calls from synchronous handlers are ignored. */
  work(): void {
    if (this.#isWorking) return
    this.#isWorking = true
    try {
      this.workInOrder()
    } finally {
      this.#isWorking = false
    }
  }

  /** Number of free handler slots that a member must leave to other members. */
  protected keptFrom(user: SlotUser): number {
    let kept = 0
    for (const other of this.#users) {
      if (other === user) break
      kept += other.reserved
    }
    return kept
  }

  protected workInOrder(): void {
    for (const user of this.#users) user.work()
  }
}
