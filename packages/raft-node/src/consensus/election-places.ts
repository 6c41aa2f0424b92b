/**
 * Limits how many elections a node runs at a time. Each one costs all its voters writes and processor time. If hundreds begin at
 * once on a slow machine, answers take longer than an election timeout, and these groups elect again, behind the same queue.
 *
 * An election needs a place from the moment at which a pre-vote is granted, since pre-votes write nothing: a group without a
 * quorum, or a replica with an outdated log, never takes one. Those that wait get places in the order of their requests.
 *
 * - Elections that rely on the same voter get half of the places at most, so a node that grants pre-votes and cannot store votes
 *   does not hold up groups that do without it.
 * - Each election that ends quickly adds places while others wait, and each slow one takes them away again. With good disks the
 *   number grows in every round, and the limit costs little.
 * - After slow elections, the next ones begin together, when most places are free: their votes then share one write.
 */

/** The places that a node always has. */
const PLACES_MIN = 32

export interface ElectionPlace {
  /** The node whose pre-vote the election relies on. */
  readonly voterNode: number
  /** Called once, when it is the election's turn; not from within `take`. */
  readonly granted: () => void
}

export class ElectionPlaces {
  readonly #waiting = new Set<ElectionPlace>()
  readonly #taken = new Set<ElectionPlace>()
  readonly #takenByVoter = new Map<number, number>()
  #places = PLACES_MIN

  /** @returns whether the place is taken at once; otherwise it waits for `granted` */
  take(place: ElectionPlace): boolean {
    const isFree = this.#isFreeFor(place)
    if (isFree) this.#occupy(place)
    else this.#waiting.add(place)
    return isFree
  }

  /**
   * Gives a place back, or stops waiting for it.
   *
   * @param pace how the election went; `none` if it did not take place
   */
  leave(place: ElectionPlace, pace: 'quick' | 'slow' | 'none'): void {
    this.#waiting.delete(place)
    if (!this.#taken.delete(place)) return
    this.#count(place, -1)
    if (pace === 'quick' && this.#waiting.size > 0) this.#places += 2
    if (pace === 'slow') this.#places = Math.max(PLACES_MIN, this.#places - 2)
    if (4 * this.#taken.size <= this.#places || pace !== 'slow') this.#admit()
    if (this.#taken.size === 0) this.#places = PLACES_MIN
  }

  #admit(): void {
    for (const next of this.#waiting) {
      if (this.#taken.size >= this.#places) break
      if (!this.#isFreeFor(next)) continue
      this.#waiting.delete(next)
      this.#occupy(next)
      next.granted()
    }
  }

  #isFreeFor({ voterNode }: ElectionPlace): boolean {
    return this.#taken.size < this.#places && 2 * (this.#takenByVoter.get(voterNode) ?? 0) < this.#places
  }

  #occupy(place: ElectionPlace): void {
    this.#taken.add(place)
    this.#count(place, 1)
  }

  #count({ voterNode }: ElectionPlace, change: number): void {
    this.#takenByVoter.set(voterNode, (this.#takenByVoter.get(voterNode) ?? 0) + change)
  }
}
