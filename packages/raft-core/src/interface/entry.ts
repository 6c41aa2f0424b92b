/**
 * One entry of a Raft log: a position, a size and an opaque payload.
 *
 * The core never reads or copies a payload; it keeps the reference and returns the same one. Entries that the core
 * creates itself (the empty entry of a new term, and the one that leaves a joint configuration) have the payload `null`
 * until the caller sets it.
 */
import type { ConfigEntry } from './configuration.ts'
import type { LogIndex, Term } from './ids.ts'

export interface Entry<P = unknown> {
  readonly index: LogIndex
  readonly term: Term
  readonly kind: 'normal' | 'config'
  /** Size of this entry for all byte limits, as the caller defines it. */
  readonly size: number
  /**
   * Opaque data that the core never writes. For entries that the core creates (see {@link AppendTask}), the caller sets
   * the payload exactly once, before the entry is stored or sent.
   */
  payload: P | null
  /** Only on `config` entries: the change, and the configuration that results from it. */
  readonly config?: ConfigEntry
}

/** A range of entries [first, last] that storage cannot read. */
export interface HoleRange {
  readonly first: LogIndex
  readonly last: LogIndex
}
