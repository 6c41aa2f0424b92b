/** The committed records of each key: what an index by key has to say, found without one. */
import { keyHash, partitionOf } from '@millrace/record'
import type { StoredRecord } from '../cluster/frames.ts'
import type { SimCluster } from '../cluster/sim-cluster.ts'
import type { Committed } from '../cluster/sim-partition.ts'

export class KeyLog {
  readonly #partitions: number
  /** In the order of the log, with those that retention has removed. */
  readonly #records = new Map<string, StoredRecord[]>()
  readonly #forgotten = new Set<string>()

  /** @param partitions of the topic, which gets no more */
  constructor(cluster: SimCluster, partitions: number) {
    this.#partitions = partitions
    cluster.onCommitted.push(committed => this.#committed(committed))
  }

  partitionOf(key: string): number {
    return partitionOf(keyHash(Buffer.from(key)), this.#partitions)
  }

  /** The records of a key with `from` ≤ offset < `below`. */
  between(key: string, from: number, below: number = Number.POSITIVE_INFINITY): readonly StoredRecord[] {
    return this.#records.get(key)?.filter(({ offset }) => offset >= from && offset < below) ?? []
  }

  /** Whether retention has ever removed the newest record of the key. */
  wasForgotten(key: string): boolean {
    return this.#forgotten.has(key)
  }

  #committed({ partition, records }: Committed): void {
    for (const record of records) {
      if (record.key === undefined) continue
      const known = this.#records.get(record.key)
      if (known === undefined) this.#records.set(record.key, [record])
      else known.push(record)
    }
    for (const [key, ofKey] of this.#records) {
      const newest = ofKey.at(-1)!
      if (newest.partition === partition.number && newest.offset < partition.state.logStartOffset)
        this.#forgotten.add(key)
    }
  }
}

export function offsetsOf(records: readonly { readonly offset: number }[]): string {
  return `[${records.map(({ offset }) => offset).join(', ')}]`
}
