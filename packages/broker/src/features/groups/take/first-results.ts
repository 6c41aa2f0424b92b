/**
 * Caches a checksum of the first job results submitted for each recent receipt (the handle of a leased record). A
 * partition remembers only that a receipt's results were stored, so it would mistake different results for a successful
 * retry.
 *
 * Evicting a checksum only makes that response less precise: the partition still stores a receipt's results once.
 */
import type { AddressedRecords } from '@millrace/proto'
import { crc32, MillraceError, RecordSetReader } from '@millrace/record'
import { isStepEnd } from '../../../base/slicing/run-sliced.ts'
import { yieldIfDue } from '../../../base/support/yield-if-due.ts'

/**
 * To detect a repeated acknowledgement with different results, the node remembers the result checksums of at least this
 * many receipts, and at most twice as many.
 */
const GENERATION_RECEIPTS = 8_192

export class FirstResults {
  #newer = new Map<string, number>()
  #older = new Map<string, number>()

  /**
   * Compares a checksum of job results with the first one submitted for the same lease, storing it if there is none
   * yet.
   */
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

  /**
   * Forgets the checksum of the job results submitted for a leased record. Must be called if the partition did not
   * accept those results.
   */
  forget(receipt: string): void {
    this.#newer.delete(receipt)
    this.#older.delete(receipt)
  }
}

/**
 * Checksums the topics, keys and values of results. Times, partitions and trace headers are excluded, since they may
 * differ in a retry.
 */
export async function checksumOf(results: readonly AddressedRecords[]): Promise<number> {
  let sum = 0
  for (const { topic, recordSet } of results) {
    await yieldIfDue()
    const topicCrc = crc32(Buffer.from(topic))
    try {
      let count = 0
      for (const { key, value } of new RecordSetReader(recordSet)) {
        sum = (sum + mix(mix(topicCrc, key), value)) | 0
        if (isStepEnd(count++)) await yieldIfDue()
      }
    } catch (error) {
      // Record sets are stored without validating their values, so fall back to the raw bytes if decoding fails.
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
