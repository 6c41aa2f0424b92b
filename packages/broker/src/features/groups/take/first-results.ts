/**
 * Checksums of the first results that came with the latest receipts on this node. A partition only remembers that results of
 * a receipt have counted, so it would answer a later call with other results as a successful repeat.
 *
 * A forgotten checksum only makes that answer less exact: the partition still stores the results of a receipt once.
 */
import type { AddressedRecords } from '@millrace/proto'
import { crc32, MillraceError, RecordSetReader } from '@millrace/record'
import { isStepEnd } from '../../../base/pieces/in-pieces.ts'
import { giveWay } from '../../../base/support/give-way.ts'

/** The node remembers at least this many receipts, and at most twice as many. */
const GENERATION_RECEIPTS = 8_192

export class FirstResults {
  #newer = new Map<string, number>()
  #older = new Map<string, number>()

  /** Remembers the checksum if it is the first one of the receipt. */
  compare(receipt: string, checksum: number): 'first' | 'same' | 'other' {
    const first = this.#newer.get(receipt) ?? this.#older.get(receipt)
    if (first !== undefined) return first === checksum ? 'same' : 'other'
    if (this.#newer.size >= GENERATION_RECEIPTS) {
      this.#older = this.#newer
      this.#newer = new Map()
    }
    this.#newer.set(receipt, checksum)
    return 'first'
  }

  /** Must be called if the partition has not taken the first results. */
  forget(receipt: string): void {
    this.#newer.delete(receipt)
    this.#older.delete(receipt)
  }
}

/** Covers topics, keys and values. Times, partitions and trace headers may differ when a request is sent again. */
export async function checksumOf(results: readonly AddressedRecords[]): Promise<number> {
  let sum = 0
  for (const { topic, recordSet } of results) {
    await giveWay()
    const topicCrc = crc32(Buffer.from(topic))
    try {
      let count = 0
      for (const { key, value } of new RecordSetReader(recordSet)) {
        sum = (sum + mix(mix(topicCrc, key), value)) | 0
        if (isStepEnd(count++)) await giveWay()
      }
    } catch (error) {
      // Nodes store a set without checking its values, so those may be unreadable.
      if (!(error instanceof MillraceError)) throw error
      sum = (sum + mix(topicCrc, recordSet)) | 0
    }
  }
  return sum
}

const FNV_PRIME = 0x0100_0193

function mix(hash: number, bytes: Uint8Array | null): number {
  return Math.imul(hash ^ (bytes === null ? -1 : crc32(bytes)), FNV_PRIME)
}
