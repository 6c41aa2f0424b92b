/**
 * A partition's replicated state of record ids.
 *
 * The stored format ties it to scheduled records in two ways. The number of the last row is a field of their common
 * checkpoint entry. And whatever makes the leader resync them also clears the ids, on every replica.
 */
import type { FrameHeader, RecordSetNotes } from '@millrace/record'
import { recordHash } from '../../base/record-hash.ts'
import type { StateEntry } from '../../checkpoints/state-store.ts'
import type { StatePart } from '../../partition/feature-state.ts'
import { IDS_KIND, KnownIds } from './known-ids.ts'

export function isIdsEntry(key: Uint8Array): boolean {
  return key[0] === IDS_KIND
}

export class RecordIds implements StatePart {
  #known: KnownIds

  /** @param entries from a checkpoint */
  constructor(entries: readonly StateEntry[], lastNumber: number) {
    this.#known = new KnownIds(entries, lastNumber)
  }

  /** {@link interrupt} replaces this object. */
  get known(): Pick<KnownIds, 'size' | 'get' | 'recentlyNeeded'> {
    return this.#known
  }

  get lastNumber(): number {
    return this.#known.rows.lastNumber
  }

  /**
   * Applies the ids of a stored record set.
   * @param key returns a record's key
   */
  stored(
    { ids, idWindowMs }: RecordSetNotes,
    key: (record: number) => Uint8Array | null,
    { baseOffset, timestamp, level }: FrameHeader,
  ): void {
    for (const [i, id] of ids?.entries() ?? [])
      if (id !== undefined)
        this.#known.add(recordHash(id, key(i)), { offset: baseOffset + i, timestamp }, idWindowMs, level)
  }

  /** Forgets all ids. */
  interrupt(): void {
    this.#known = new KnownIds()
  }

  entries(): readonly StateEntry[] {
    return this.#known.rows.entries()
  }

  takeChanges(): ReturnType<StatePart['takeChanges']> {
    return this.#known.rows.takeChanges()
  }
}
