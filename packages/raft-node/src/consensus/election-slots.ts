/**
 * Limits a node's concurrent elections. Each costs all its voters disk writes and CPU time. If hundreds start together
 * on a slow machine, responses take longer than an election timeout, and those Raft groups campaign again behind the
 * same queue.
 *
 * An election needs a slot only once a pre-vote is granted, since pre-votes write nothing: a group without a quorum, or
 * a replica with an outdated log, never occupies one. Slots are granted in request order.
 *
 * - Elections that rely on the same voter get at most half of the slots, so a node that grants pre-votes but cannot
 *   store votes does not block groups that do not need it.
 * - Each fast election adds slots while others wait, and each slow one removes them again. With good disks the limit
 *   grows quickly and costs little.
 * - After slow elections, the next ones start together once most slots are free, so that their votes share one write.
 */

/** The limit on concurrent elections never falls below this. */
const SLOTS_MIN = 32

export interface ElectionSlot {
  /**
   * The node whose granted pre-vote triggered this election. Elections triggered by one node may use at most half of
   * the limit on concurrent elections.
   */
  readonly voterNode: number
  /** Called once when the limit on concurrent elections lets a queued election start; never from within `acquire`. */
  readonly granted: () => void
}

export class ElectionSlots {
  readonly #waiting = new Set<ElectionSlot>()
  readonly #taken = new Set<ElectionSlot>()
  readonly #takenByVoter = new Map<number, number>()
  #slots = SLOTS_MIN

  /** @returns whether the limit on concurrent elections lets this one start now; otherwise `granted` is called later */
  acquire(slot: ElectionSlot): boolean {
    const isFree = this.#isFreeFor(slot)
    if (isFree) this.#occupy(slot)
    else this.#waiting.add(slot)
    return isFree
  }

  /**
   * Releases a slot in the node's limit on concurrent elections, or cancels the wait for one.
   * @param pace how fast the election was; `none` if it never ran
   */
  release(slot: ElectionSlot, pace: 'quick' | 'slow' | 'none'): void {
    this.#waiting.delete(slot)
    if (!this.#taken.delete(slot)) return
    this.#count(slot, -1)
    if (pace === 'quick' && this.#waiting.size > 0) this.#slots += 2
    if (pace === 'slow') this.#slots = Math.max(SLOTS_MIN, this.#slots - 2)
    if (4 * this.#taken.size <= this.#slots || pace !== 'slow') this.#admit()
    if (this.#taken.size === 0) this.#slots = SLOTS_MIN
  }

  #admit(): void {
    for (const next of this.#waiting) {
      if (this.#taken.size >= this.#slots) break
      if (!this.#isFreeFor(next)) continue
      this.#waiting.delete(next)
      this.#occupy(next)
      next.granted()
    }
  }

  #isFreeFor({ voterNode }: ElectionSlot): boolean {
    return this.#taken.size < this.#slots && 2 * (this.#takenByVoter.get(voterNode) ?? 0) < this.#slots
  }

  #occupy(slot: ElectionSlot): void {
    this.#taken.add(slot)
    this.#count(slot, 1)
  }

  #count({ voterNode }: ElectionSlot, change: number): void {
    this.#takenByVoter.set(voterNode, (this.#takenByVoter.get(voterNode) ?? 0) + change)
  }
}
