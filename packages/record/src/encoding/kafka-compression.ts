/**
 * The field `kafka_compression` of a record set. Only the port for Kafka clients writes and reads it. It follows the value
 * block, and all other readers skip it as an unknown field.
 */
import { WireReader, WireType, writeVarint } from './wire.ts'

const TAG = (16 << 3) | WireType.varint
const FIELD_BYTES = 3

/**
 * Appends the Kafka compression type to a record set.
 * @param set an encoded record set. If it has no content type, the builder has left space for this field within the
 * size limit
 * @param compression 1 to 7
 */
export function withKafkaCompression(set: Uint8Array, compression: number): Uint8Array {
  const noted = new Uint8Array(set.length + FIELD_BYTES)
  noted.set(set)
  noted[writeVarint(noted, set.length, TAG)] = compression
  return noted
}

/**
 * @returns the record set's Kafka compression type, or 0 if it has none. The value is not validated
 * @throws CORRUPT_BATCH
 */
export function kafkaCompressionOf(set: Uint8Array): number {
  const reader = new WireReader(set)
  while (reader.at < reader.end) {
    const tag = reader.uint32('tag')
    if (tag === TAG) return set[reader.at] ?? 0
    reader.skip(tag & 7)
  }
  return 0
}
