/**
 * Collects the Raft terms of a log's entries from its segments and patches, in any order, and run-length encodes those
 * above the base.
 */
import { extendTerms } from '../contract/frame-sequence.ts'
import type { StoredTermRun } from '../contract/log-store.ts'
import type { Patch } from './log-ranges.ts'
import type { SegmentGap } from './segment.ts'
import type { SegmentScan } from './segment-scanner.ts'

interface TermPoint {
  readonly index: number
  readonly term: number
}

export class TermRuns {
  #points: TermPoint[] = []

  /** Records the Raft term of the entry at `index`. */
  add(index: number, term: number): void {
    this.#points.push({ index, term })
  }

  /**
   * Adds the terms that a segment scan found up to `limit`: at the first entry of each term, and at the ends of gaps.
   */
  addScan({ index, gaps }: Pick<SegmentScan, 'index' | 'gaps'>, limit: number): void {
    for (const entry of index.entries) if (entry.index <= limit) this.add(entry.index, entry.term)
    for (const gap of gaps) if (gap.last.index <= limit) this.addGap(gap)
  }

  /** Adds the terms at both ends of an unreadable range. Call before `addPatch`, which overrides them. */
  addGap({ before, last }: Pick<SegmentGap, 'before' | 'last'>): void {
    if (before.index === last.index) return
    this.add(before.index + 1, before.term)
    this.add(last.index, last.term)
  }

  addPatch({ source }: Patch): void {
    // Fillers may have other terms than the entries that they replace, which an index file still names.
    this.#points = this.#points.filter(({ index }) => index <= source.header.base.index || index > source.limit)
    this.add(source.header.base.index, source.header.base.term)
    for (const entry of source.index?.entries ?? []) if (entry.index <= source.limit) this.add(entry.index, entry.term)
  }

  /**
   * The run-length encoded Raft terms of the entries in (baseIndex, lastIndex]. An entry with an unknown term gets that
   * of its predecessor.
   */
  within(baseIndex: number, lastIndex: number): readonly StoredTermRun[] {
    const runs: StoredTermRun[] = []
    for (const { index, term } of this.#points.toSorted((a, b) => a.index - b.index)) {
      const first = Math.max(index, baseIndex + 1)
      if (first > lastIndex) break
      if (runs.at(-1)?.first === first) runs.pop()
      extendTerms(runs, first, term)
    }
    return runs
  }
}
