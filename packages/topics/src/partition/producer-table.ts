/**
 * The producers of a partition: for each producer id the newest epoch and its last batches. Derived from committed
 * frames only, so it is the same on every replica at the same applied index.
 *
 * Apply never refuses a frame because of a decision that the leader may have made with other knowledge: a producer that
 * was forgotten between proposal and apply simply starts again. A frame that no correct leader could have written
 * throws an InvariantError.
 *
 * Invariant: `#entries` is ordered by `lastIndex`; the first entry is the next to be forgotten.
 */

import type { FrameHeader } from '@millrace/record'
import { LIMITS } from '@millrace/record'
import { InvariantError } from '../base/invariant-error.ts'
import { mapKeyOf } from '../base/map-key.ts'
import { TOPIC_LIMITS } from '../base/topic-limits.ts'
import { sequenceAfter } from './producer-sequence.ts'

/** One stored batch, with what is needed to recognise a retry of it. */
export interface StoredBatch {
  readonly sequence: number
  readonly baseOffset: number
  readonly count: number
  readonly payloadCrc: number
  /** Leader's time of the append, milliseconds since 1970. */
  readonly timestamp: number
}

/**
 * A producer's deduplication state. Immutable, because a checkpoint may still use it while later batches are applied.
 */
export interface ProducerEntry {
  readonly epoch: number
  /** The last batches of `epoch`, without gaps in sequence, newest last; 1 to `LIMITS.producerRememberedBatches`. */
  readonly batches: readonly StoredBatch[]
  /** Raft index of the producer's last batch. */
  readonly lastIndex: number
}

/** A producer id as a map key: 16 characters, one per byte. */
export function producerKey(id: Uint8Array): string {
  return mapKeyOf(id)
}

export class ProducerTable {
  readonly #entries: Map<string, ProducerEntry>
  readonly #producersMax: number
  readonly #hasForgotten: boolean
  #changed = new Set<string>()

  /**
   * @param entries from a checkpoint, in any order
   * @param hasForgotten whether producers were forgotten before
   */
  constructor(
    entries: Iterable<readonly [string, ProducerEntry]> = [],
    producersMax: number = TOPIC_LIMITS.producersPerPartitionMax,
    hasForgotten = false,
  ) {
    this.#hasForgotten = hasForgotten
    this.#entries = new Map([...entries].sort((a, b) => a[1].lastIndex - b[1].lastIndex))
    this.#producersMax = producersMax
  }

  get size(): number {
    return this.#entries.size
  }

  /**
   * Whether no producer was ever forgotten, so that an unknown one has certainly stored nothing. Producers are
   * forgotten only when entries are lost (then all of them) or when the table is full. A full table stays full, so one
   * with free space has never dropped a producer.
   */
  get complete(): boolean {
    return !this.#hasForgotten && this.#entries.size < this.#producersMax
  }

  get(key: string): ProducerEntry | undefined {
    return this.#entries.get(key)
  }

  /** The producers, least recently used first. */
  entries(): IterableIterator<[string, ProducerEntry]> {
    return this.#entries.entries()
  }

  /**
   * Adds a committed frame of a producer, and forgets the least recently used producer when the table is full.
   *
   * @throws InvariantError when the frame repeats a batch or belongs to a fenced epoch
   */
  apply(key: string, header: FrameHeader): void {
    const known = this.#entries.get(key)
    const batch: StoredBatch = {
      sequence: header.sequence,
      baseOffset: header.baseOffset,
      count: header.recordCount,
      payloadCrc: header.payloadCrc,
      timestamp: header.timestamp,
    }
    const batches = known === undefined ? [batch] : successors(key, known, batch, header)
    // Delete the producer so that it is reinserted as most recently used, unless it is the only one: emptying a Map
    // makes V8 reallocate its table in the old generation.
    if (this.#entries.size > 1) this.#entries.delete(key)
    this.#entries.set(key, { epoch: header.producerEpoch, batches, lastIndex: header.index })
    this.#changed.add(key)
    if (this.#entries.size > this.#producersMax) this.#forgetOldest()
  }

  /** The map keys of the producers that have changed or were forgotten since the last call. */
  takeChanges(): Set<string> {
    const changed = this.#changed
    this.#changed = new Set()
    return changed
  }

  /** Marks producers as changed again after their checkpoint could not be stored. */
  returnChanges(keys: Iterable<string>): void {
    for (const key of keys) this.#changed.add(key)
  }

  #forgetOldest(): void {
    for (const key of this.#entries.keys()) {
      this.#entries.delete(key)
      this.#changed.add(key)
      return
    }
  }
}

/** A producer's remembered batches after `batch` was added. */
function successors(
  key: string,
  known: ProducerEntry,
  batch: StoredBatch,
  header: FrameHeader,
): readonly StoredBatch[] {
  if (header.producerEpoch > known.epoch) {
    if (batch.sequence === 0) return [batch]
    throw broken(header, `starts epoch ${header.producerEpoch} at sequence ${batch.sequence}`)
  }
  if (header.producerEpoch < known.epoch)
    throw broken(header, `is of epoch ${header.producerEpoch}, not ${known.epoch}`)
  const expected = sequenceAfter(key, known.batches.at(-1)!)
  if (batch.sequence !== expected) throw broken(header, `has sequence ${batch.sequence}, not ${expected}`)
  const keep = LIMITS.producerRememberedBatches - 1
  return [...(known.batches.length > keep ? known.batches.slice(-keep) : known.batches), batch]
}

function broken(header: FrameHeader, what: string): InvariantError {
  const producer = Buffer.from(header.producerId).toString('hex')
  return new InvariantError(`committed batch of producer ${producer} at index ${header.index} ${what}`)
}
