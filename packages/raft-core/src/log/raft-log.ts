/**
 * The log of a replica: the terms of all entries after the base, references to the newest entries, and the progress of
 * each stage:
 *
 *     base < … applied ≤ applying ≤ commit … ≤ last        durable ≤ submitted ≤ last
 *
 * `submitted` entries are part of an append task; `durable` ones were acknowledged by storage. Entries above `durable`
 * are always in memory. Commit may be ahead of durable, because a quorum of other replicas can commit entries that are
 * not on this disk yet. Such entries are applied only when they are durable here.
 */
import type { InitialHole, TermRun } from '../interface/config.ts'
import type { Entry } from '../interface/entry.ts'
import type { LogIndex, Term } from '../interface/ids.ts'
import type { SnapshotMeta } from '../interface/message.ts'
import { EntryWindow } from './entry-window.ts'
import { LogHoles } from './log-holes.ts'
import { TermIndex } from './term-index.ts'

export interface EntryId {
  readonly index: LogIndex
  readonly term: Term
}

export interface LogStart<P> {
  readonly base: EntryId
  readonly lastIndex: LogIndex
  readonly terms: readonly TermRun[]
  readonly commit: LogIndex
  readonly entries: readonly Entry<P>[]
  readonly configIndexes: readonly LogIndex[]
  readonly cacheBytesMax: number
  readonly holes: readonly InitialHole[]
}

export class RaftLog<P> {
  base: EntryId
  commit: LogIndex
  durable: LogIndex
  submitted: LogIndex
  /** A snapshot that is being stored. Nothing is applied until it is installed. */
  snapshot: { readonly meta: SnapshotMeta<P>; submitted: boolean } | undefined
  /** Indexes of configuration entries that may not be in force yet, in order. */
  configIndexes: LogIndex[]
  readonly window: EntryWindow<P>
  readonly terms: TermIndex
  readonly holes: LogHoles
  #last: LogIndex
  readonly #cacheBytesMax: number

  constructor(start: LogStart<P>) {
    this.base = start.base
    this.#last = start.lastIndex
    this.commit = start.commit
    this.durable = start.lastIndex
    this.submitted = start.lastIndex
    this.terms = new TermIndex(start.terms)
    this.holes = new LogHoles(start.holes)
    this.window = new EntryWindow<P>(start.lastIndex + 1 - start.entries.length)
    this.window.append(start.entries)
    this.configIndexes = [...start.configIndexes]
    this.#cacheBytesMax = start.cacheBytesMax
    this.window.evict(this.durable, this.#cacheBytesMax)
  }

  get lastIndex(): LogIndex {
    return this.#last
  }

  get lastTerm(): Term {
    return this.term(this.#last)!
  }

  /**
   * Term of the entry at `index`; undefined below the base, above the end, and when it is unknown because of a hole.
   */
  term(index: LogIndex): Term | undefined {
    if (index < this.base.index || index > this.#last || this.holes.hidingTerm(index)) return undefined
    return index === this.base.index ? this.base.term : this.terms.termAt(index)
  }

  matches(id: EntryId): boolean {
    return this.term(id.index) === id.term
  }

  /** Raft paper, section 5.4.1: the later last term wins, then the longer log. */
  isUpToDate(candidate: EntryId): boolean {
    const lastTerm = this.lastTerm
    return candidate.term > lastTerm || (candidate.term === lastTerm && candidate.index >= this.#last)
  }

  /**
   * The highest entry at which this log may agree with another one that has `term` at or after `index`: at or below
   * `index`, with a term at or below `term`. Term 0 in the result means that the term at the returned index is unknown
   * here.
   */
  agreementHint(index: LogIndex, term: Term): EntryId {
    if (index > this.#last || index < this.base.index) return { index, term: 0 }
    const found = index === this.base.index ? undefined : this.terms.highestWithTermAtMost(index, term)
    if (found !== undefined) return this.#outsideHole(found)
    if (this.base.term <= term) return this.base
    return { index: Math.max(0, this.base.index - 1), term: 0 }
  }

  /**
   * Moves a conflict hint out of a hole with unknown terms. Those terms may be too high to match, so the hint becomes
   * the entry before the hole.
   */
  #outsideHole(hint: EntryId): EntryId {
    const hole = this.holes.hidingTerm(hint.index)
    return hole === undefined ? hint : { index: hole.first - 1, term: this.term(hole.first - 1)! }
  }

  /**
   * Index of the first of `entries` that differs from the log in its term; 0 when none is known to differ. In a hole an
   * entry certainly differs if its term is above that of the hole's last entry.
   */
  firstConflict(entries: readonly Entry<P>[]): LogIndex {
    for (const { index, term } of entries) {
      const here = this.term(index)
      if (here === term) continue
      const hole = this.holes.hidingTerm(index)
      if (hole === undefined || term > this.term(hole.last)!) return index
    }
    return 0
  }

  /** Adds the terms of entries that storage can read again. The rest of the hole may remain. */
  filled(first: LogIndex, last: LogIndex, runs: readonly TermRun[]): void {
    this.terms.replace(first, last, runs)
    this.holes.filled(first, last)
  }

  /** Records the term of an unreadable entry, which a repair has made the last of its hole. */
  termFound(index: LogIndex, term: Term): void {
    if (this.holes.hidingTerm(index) === undefined) return
    this.terms.replace(index, index, [{ first: index, term }])
    this.holes.termKnownAt(index)
  }

  /** Adds a configuration entry that may not be in force yet. */
  rememberConfig(index: LogIndex): void {
    if (this.configIndexes.includes(index)) return
    this.configIndexes = [...this.configIndexes, index].sort((a, b) => a - b)
  }

  /**
   * Appends at least one entry, from position `from` of the array on. Replaces all entries of the log from that index
   * on.
   */
  append(entries: readonly Entry<P>[], from = 0): void {
    const first = entries[from]!.index
    if (first <= this.#last) this.#truncateFrom(first)
    this.window.append(entries, from)
    for (let i = from; i < entries.length; i++) {
      const entry = entries[i]!
      this.terms.append(entry.index, entry.term)
      if (entry.kind === 'config') this.configIndexes.push(entry.index)
    }
    this.#last = entries[entries.length - 1]!.index
  }

  #truncateFrom(index: LogIndex): void {
    this.window.truncateFrom(index)
    this.terms.truncateFrom(index)
    this.holes.truncateFrom(index)
    this.configIndexes = this.configIndexes.filter(at => at < index)
    this.#last = index - 1
    // The entries that replace the truncated ones are neither submitted to storage nor durable.
    this.durable = Math.min(this.durable, index - 1)
    this.submitted = Math.min(this.submitted, index - 1)
  }

  /** Entries that were not part of an append task yet. */
  unsubmitted(): Entry<P>[] {
    return this.submitted === this.#last
      ? []
      : this.window.slice(this.submitted + 1, this.#last + 1, Number.POSITIVE_INFINITY)
  }

  /** Marks all entries and the snapshot as part of an append task. */
  submit(): void {
    this.submitted = this.#last
    if (this.snapshot !== undefined) this.snapshot.submitted = true
  }

  /**
   * Records that everything up to `id` is durable. Ignored if the log has another entry there by now, because the write
   * that replaces it has not ended.
   */
  durableTo(id: EntryId): void {
    if (id.index <= this.durable || !this.matches(id)) return
    this.durable = id.index
    this.submitted = Math.max(this.submitted, id.index)
    this.window.evict(this.durable, this.#cacheBytesMax)
  }

  commitTo(index: LogIndex): boolean {
    if (index <= this.commit) return false
    if (index > this.#last) {
      throw new Error(`commit index ${index} is beyond the end of the log at ${this.#last}: entries were lost`)
    }
    this.commit = index
    return true
  }

  /** The highest entry that may be applied: committed, and durable on this replica. */
  appliable(): LogIndex {
    return this.snapshot === undefined ? Math.min(this.commit, this.durable) : 0
  }

  /** Replaces the whole log by a snapshot. */
  restore(meta: SnapshotMeta<P>): void {
    this.base = { index: meta.index, term: meta.term }
    this.#last = meta.index
    this.commit = meta.index
    this.durable = meta.index
    this.submitted = meta.index
    this.terms.truncateFrom(0)
    this.holes.truncateFrom(0)
    this.window.restart(meta.index + 1)
    this.configIndexes = []
    this.snapshot = { meta, submitted: false }
  }

  snapshotInstalled(index: LogIndex): void {
    if (this.snapshot?.meta.index === index) this.snapshot = undefined
  }

  /** Records that the stored log was compacted up to and including the entry `id`. */
  compactTo(id: EntryId): void {
    if (id.index <= this.base.index) return
    if (id.index > this.durable) {
      throw new Error(`log compacted to ${id.index}, above what is durable (${this.durable})`)
    }
    this.terms.dropTo(id.index, this.#last)
    this.holes.dropTo(id.index)
    this.window.dropTo(id.index)
    this.base = id
  }

  /** Whether there is a configuration entry in (after, to]. */
  hasConfigEntry(after: LogIndex, to: LogIndex): boolean {
    return this.configIndexes.some(index => index > after && index <= to)
  }

  /** Forgets configuration entries at or below `index`, because they are in force. */
  configsAppliedTo(index: LogIndex): void {
    if (this.configIndexes.length > 0 && this.configIndexes[0]! <= index) {
      this.configIndexes = this.configIndexes.filter(at => at > index)
    }
  }
}
