/**
 * Assigns keys to partitions. All clients must always produce the same result: any change here would move keys to other
 * partitions and break the order per key. Test vectors: docs/internals/record-format.md and vectors/partitioner.json.
 *
 * Record sets already contain the CRC-32 of each key, and Node computes it natively. But it is linear: similar keys
 * differ in only a few bits, whose places depend on the key. The finalizer of MurmurHash3 spreads them over the whole
 * word. Multiply-shift then uses the high bits, and avoids the bias and the division of a modulo.
 */

import { crc32 } from '#crc32'
import { MillraceError } from '../base/errors.ts'
import { LIMITS } from '../base/limits.ts'
import { crc32 as shortCrc32 } from '../platform/crc32-portable.ts'

/** The hash of a key in record sets: its unsigned CRC-32. An empty key is a valid key and has the hash 0. */
export function keyHash(key: Uint8Array): number {
  return key.length <= SHORT_KEY_BYTES ? shortCrc32(key) : crc32(key)
}

/** Up to this key length, computing the CRC in JavaScript is faster than a call into native code. */
const SHORT_KEY_BYTES = 32

/**
 * The partition of a key.
 *
 * @param hash the key's {@link keyHash}
 * @param partitions number of partitions of the topic, 1 to `LIMITS.partitionsPerTopicMax`
 * @returns 0 to `partitions` − 1
 * @throws INVALID_ARGUMENT if `partitions` is out of range
 */
export function partitionOf(hash: number, partitions: number): number {
  if (!Number.isInteger(partitions) || partitions < 1 || partitions > LIMITS.partitionsPerTopicMax) {
    throw new MillraceError(
      'INVALID_ARGUMENT',
      `partitions: ${partitions} is not in 1 to ${LIMITS.partitionsPerTopicMax} (partitionsPerTopicMax)`,
    )
  }
  // The result is exact: a 32-bit hash times an 11-bit partition count is below 2^53.
  return Math.floor((fmix32(hash) * partitions) / 0x1_0000_0000)
}

/**
 * The partition that holds a scheduled record, chosen by its key or else its id.
 *
 * @param partitions the topic's `schedule_partitions`, which never changes
 */
export function schedulePartitionOf(id: string, key: Uint8Array | null, partitions: number): number {
  return partitionOf(keyHash(key ?? utf8.encode(id)), partitions)
}

interface RoutedRecord {
  readonly key?: Uint8Array | null | undefined
  readonly id?: string | undefined
}

/** The bytes that determine a record's partition: its key, or else its id. Undefined if any partition will do. */
export function routingBytes({ key, id }: RoutedRecord): Uint8Array | undefined {
  return key ?? (id === undefined ? undefined : utf8.encode(id))
}

const utf8 = new TextEncoder()

/** The 32-bit finalizer of MurmurHash3 (Austin Appleby, public domain). Takes and returns an unsigned integer. */
export function fmix32(value: number): number {
  let h = value
  h ^= h >>> 16
  h = Math.imul(h, 0x85eb_ca6b)
  h ^= h >>> 13
  h = Math.imul(h, 0xc2b2_ae35)
  h ^= h >>> 16
  return h >>> 0
}
