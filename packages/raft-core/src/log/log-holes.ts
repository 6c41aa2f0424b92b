/**
 * Holes: ranges of the log that storage cannot read, until they are repaired or replaced. The log end is still known,
 * so the replica votes and acknowledges entries. The content of a hole's entries is unknown, and so are their terms if
 * the hole spans several terms.
 *
 * Invariant: ranges are sorted and disjoint. The terms of a hole's last entry and of the entry before the hole are
 * known.
 */
import type { InitialHole } from '../interface/config.ts'
import type { HoleRange } from '../interface/entry.ts'
import type { LogIndex } from '../interface/ids.ts'

export class LogHoles {
  #ranges: readonly HoleRange[]
  /** Log ranges whose entries have unknown terms. */
  #unknownTerms: readonly HoleRange[]
  /** Log ranges that may contain a configuration entry that this replica has not read. */
  #unread: readonly HoleRange[]

  constructor(initial: readonly InitialHole[]) {
    this.#ranges = initial.map(({ first, last }) => ({ first, last }))
    this.#unknownTerms = initial
      .filter(hole => !hole.oneTerm && hole.first < hole.last)
      .map(({ first, last }) => ({ first, last: last - 1 }))
    this.#unread = initial.filter(hole => hole.mayHoldConfiguration)
  }

  get ranges(): readonly HoleRange[] {
    return this.#ranges
  }

  get none(): boolean {
    return this.#ranges.length === 0
  }

  /**
   * Returns the hole that contains both the entry at `index` and the next one. An append cannot be verified against
   * such an entry.
   */
  across(index: LogIndex): HoleRange | undefined {
    return this.#ranges.find(({ first, last }) => first <= index && index < last) ?? this.hidingTerm(index)
  }

  /** The hole that contains the entry at `index`, if the term of that entry is unknown. */
  hidingTerm(index: LogIndex): HoleRange | undefined {
    if (this.#unknownTerms.length === 0) return undefined
    const found = this.#unknownTerms.find(({ first, last }) => first <= index && index <= last)
    return found && { first: found.first, last: found.last + 1 }
  }

  termKnownAt(index: LogIndex): void {
    this.#unknownTerms = this.#unknownTerms.flatMap(range => without(range, index, index))
  }

  /** Whether an entry at or below `index` may be a configuration that this replica has not read. */
  hidesConfiguration(index: LogIndex): boolean {
    return this.#unread.some(({ first }) => first <= index)
  }

  /** Records that holes up to `index` no longer hide a configuration, because a restored state has supplied it. */
  configurationKnownAt(index: LogIndex): void {
    if (this.#unread.length > 0) this.#unread = this.#unread.flatMap(range => without(range, 0, index))
  }

  /** Whether [first, last] has entries that are unreadable, or whose terms or configurations are still unknown. */
  concern(first: LogIndex, last: LogIndex): boolean {
    const all = [...this.#ranges, ...this.#unknownTerms, ...this.#unread]
    return all.some(range => range.first <= last && first <= range.last)
  }

  /** Replaces the list of log holes. Terms and configurations read before the damage occurred stay known. */
  found(ranges: readonly HoleRange[]): void {
    this.#ranges = ranges.map(({ first, last }) => ({ first, last }))
  }

  /** Entries [first, last] can be read again. */
  filled(first: LogIndex, last: LogIndex): void {
    this.#cut(range => without(range, first, last))
  }

  /** Forgets the holes from `index` on, after those log entries were removed. */
  truncateFrom(index: LogIndex): void {
    this.filled(index, Number.POSITIVE_INFINITY)
  }

  /** Forgets the holes up to `index`, after those log entries were removed. */
  dropTo(index: LogIndex): void {
    this.filled(0, index)
  }

  #cut(cut: (range: HoleRange) => readonly HoleRange[]): void {
    if (this.none && this.#unknownTerms.length === 0 && this.#unread.length === 0) return
    this.#ranges = this.#ranges.flatMap(cut)
    this.#unknownTerms = this.#unknownTerms.flatMap(cut)
    this.#unread = this.#unread.flatMap(cut)
  }
}

/** The parts of `range` outside of [first, last]. */
function without(range: HoleRange, first: LogIndex, last: LogIndex): HoleRange[] {
  if (last < range.first || range.last < first) return [range]
  const left: HoleRange[] = []
  if (range.first < first) left.push({ first: range.first, last: first - 1 })
  if (last < range.last) left.push({ first: last + 1, last: range.last })
  return left
}
