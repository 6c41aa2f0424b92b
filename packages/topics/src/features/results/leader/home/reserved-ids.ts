/**
 * The ids of ended flows about which a delayed or repeated call may still arrive, on the leader of their home. Such a
 * call would hit a new flow with the same id. No I/O.
 */

/** How long a call between partitions may be under way. */
export const LATE_CALL_MS = 5_000

export class ReservedIds {
  readonly #leadsSinceMs: number
  /** When a partition last confirmed the end of each flow, oldest first. */
  readonly #confirmedMs = new Map<string, number>()

  constructor(nowMs: number) {
    this.#leadsSinceMs = nowMs
  }

  /** Must be called when a partition has confirmed the end of the flows. */
  reserve(ids: readonly string[], nowMs: number): void {
    for (const [id, confirmedMs] of this.#confirmedMs) {
      if (nowMs < confirmedMs + LATE_CALL_MS) break
      this.#confirmedMs.delete(id)
    }
    for (const id of ids) {
      this.#confirmedMs.delete(id)
      this.#confirmedMs.set(id, nowMs)
    }
  }

  /** At first all ids are reserved, because the previous leader may just have closed any flow. */
  has(id: string, nowMs: number): boolean {
    return nowMs < (this.#confirmedMs.get(id) ?? this.#leadsSinceMs) + LATE_CALL_MS
  }
}
