/**
 * Decides where the copy of a partition resumes, from the records at the end of the target. No I/O.
 *
 * A copy appends to an empty partition, so a target that ends at offset N has received N records. The source may have
 * lost records before or since, but never gains one in the middle. So the source record that was copied last
 *
 * - equals the target's last record,
 * - has an offset of at least N - 1,
 * - is among the first N records that the source still has, and
 * - follows the same records as in the target, except for those that lie in a gap of the source now.
 *
 * The copy resumes only if exactly one record meets these conditions. In a source without gaps that begins at offset 0,
 * the second and third leave only offset N - 1, however many records are equal.
 */

/** Number of records at the end of the target that are compared with the source. */
export const COMPARED_RECORDS = 4_096

/** A record's offset, and a digest of everything that a copy carries over. */
export interface Fingerprint {
  readonly offset: number
  readonly digest: string
}

export type ResumePoint =
  | { readonly type: 'found'; readonly nextOffset: number }
  | { readonly type: 'missing' }
  | { readonly type: 'ambiguous' }

export class ResumeSearch {
  readonly #tail: readonly string[]
  readonly #copied: number
  /** The newest source records that were pushed: all of them, or at least as many as `#tail` has. */
  readonly #recent: Fingerprint[] = []
  readonly #candidates: number[] = []
  #seen: number

  /**
   * @param tail digests of the target's last records, which have consecutive offsets; not empty
   * @param copied the target's next offset
   * @param skipped number of source records before the first one that will be pushed
   */
  constructor(tail: readonly string[], copied: number, skipped: number) {
    this.#tail = tail
    this.#copied = copied
    this.#seen = skipped
  }

  /** Whether further source records cannot change the result. */
  get isDone(): boolean {
    return this.#seen >= this.#copied || this.#candidates.length > 1
  }

  get result(): ResumePoint {
    const [offset, other] = this.#candidates
    if (offset === undefined) return { type: 'missing' }
    return other === undefined ? { type: 'found', nextOffset: offset + 1 } : { type: 'ambiguous' }
  }

  /** Takes the source's next record. */
  push(record: Fingerprint): void {
    if (this.isDone) return
    this.#seen++
    if (this.#recent.length >= 2 * this.#tail.length) this.#recent.splice(0, this.#tail.length)
    this.#recent.push(record)
    if (record.offset >= this.#copied - 1 && this.#endsLikeTarget()) this.#candidates.push(record.offset)
  }

  /** Compares backwards. A target record may lack its source record only as often as the source has missing offsets. */
  #endsLikeTarget(): boolean {
    let at = this.#recent.length - 1
    let missing = 0
    for (let inTail = this.#tail.length - 1; inTail >= 0; inTail--) {
      const { offset, digest } = this.#recent[at]!
      if (digest !== this.#tail[inTail]) {
        if (missing-- === 0) return false
        continue
      }
      if (--at < 0) return true
      missing += offset - this.#recent[at]!.offset - 1
    }
    // Source records are left. They must lie in the part of the target that was not compared.
    const matched = this.#recent.length - 1 - at
    return this.#seen - matched <= this.#copied - this.#tail.length
  }
}
