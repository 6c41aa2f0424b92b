/** Writes the batches of an idempotent Kafka producer, and reads those of a fetch. The product has only their counterparts. */

import { withPackedRecords } from '../../../../packages/kafka/src/batch/record-batch.ts'
import { unpack } from '../../../../packages/kafka/src/batch/unpack.ts'
import { Reader } from '../../../../packages/kafka/src/codec/reader.ts'
import { COMPRESSIONS, compressBatch, encodeBatch } from '../../../../packages/kafka/src/index.ts'
import { type DrawnRecord, type Header, valueIn } from '../base/calls.ts'
import type { SeenRecord } from '../base/history.ts'
import { textOf } from '../cluster/observer.ts'

/** The positions of a batch's fields, as in Kafka's protocol guide. */
const AT = { length: 8, attributes: 21, lastDelta: 23, producerId: 43, epoch: 51, sequence: 53, count: 57, records: 61 }
const IS_CONTROL = 0x20
const UNPACKED_BYTES_MAX = 2 ** 24

export interface ProducerPosition {
  readonly id: number
  readonly epoch: number
  readonly sequence: number
}

export async function producedBatch(
  records: readonly DrawnRecord[],
  producer: ProducerPosition,
  isCompressed: boolean,
): Promise<Uint8Array> {
  const bytesOf = (text: string | null): Buffer | null => (text === null ? null : Buffer.from(text))
  const plain = Buffer.from(
    encodeBatch(
      0,
      records.map(record => ({
        timestamp: Date.now(),
        key: bytesOf(record.key),
        value: bytesOf(valueIn(record)),
        headers: record.headers.map(([name, value]) => ({ name, value: bytesOf(value) })),
      })),
    ),
  )
  plain.writeBigInt64BE(BigInt(producer.id), AT.producerId)
  plain.writeInt16BE(producer.epoch, AT.epoch)
  plain.writeInt32BE(producer.sequence, AT.sequence)
  // Both functions compute the checksum again.
  return isCompressed
    ? await compressBatch(plain, 'lz4', () => undefined)
    : withPackedRecords(plain, 'none', plain.subarray(AT.records))
}

/** @returns the records, and the offset of the next fetch; undefined if there is no batch */
export async function fetchedRecords(
  partition: number,
  bytes: Uint8Array,
): Promise<[SeenRecord[], number | undefined]> {
  const records: SeenRecord[] = []
  let next: number | undefined
  for (let batch = Buffer.from(bytes); batch.length > 0; ) {
    const end = AT.length + 4 + batch.readInt32BE(AT.length)
    const [baseOffset, attributes] = [Number(batch.readBigInt64BE(0)), batch.readInt16BE(AT.attributes)]
    const reader = new Reader(
      await unpack(batch.subarray(AT.records, end), COMPRESSIONS[attributes & 7]!, UNPACKED_BYTES_MAX, () => undefined),
    )
    const count = (attributes & IS_CONTROL) === 0 ? batch.readInt32BE(AT.count) : 0
    for (let i = 0; i < count; i++) records.push(readRecord(reader, partition, baseOffset))
    next = baseOffset + batch.readInt32BE(AT.lastDelta) + 1
    batch = batch.subarray(end)
  }
  return [records, next]
}

function readRecord(reader: Reader, partition: number, baseOffset: number): SeenRecord {
  const readText = (): string | null => {
    const length = reader.varint()
    return length < 0 ? null : textOf(reader.bytes(length))
  }
  const [_length, _attributes, _timestamp, delta] = [reader.varint(), reader.int8(), reader.varint(), reader.varint()]
  const [key, value] = [readText(), readText()]
  const headers = Array.from({ length: reader.varint() }, (): Header => [readText()!, readText()!])
  return { partition, offset: baseOffset + delta, key, value, headers }
}
