import { CompressionAlgorithms, createRecordsBatch, Reader, readRecordsBatch } from '@platformatic/kafka'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { BatchError } from './batch-error.ts'
import { crc32c } from './crc32c.ts'
import { compressBatch, encodeBatch, type KafkaRecord, openRecords, readBatch } from './record-batch.ts'

const MAX = 2 ** 21
const NOW_MS = 1_800_000_000_000

async function recordsOf(bytes: Uint8Array, bytesMax = MAX): Promise<readonly KafkaRecord[]> {
  return [...(await openRecords(readBatch(bytes), bytesMax))]
}

const optional = (bytes: fc.Arbitrary<Uint8Array>) => fc.option(bytes, { nil: null })
const records = fc.array(
  fc.record({
    timestamp: fc.integer({ min: 0, max: 4 * NOW_MS }),
    key: optional(fc.uint8Array({ maxLength: 40 })),
    value: optional(fc.uint8Array({ maxLength: 300 })),
    headers: fc.array(fc.record({ name: fc.string(), value: optional(fc.uint8Array({ maxLength: 20 })) }), {
      maxLength: 3,
    }),
  }),
  { minLength: 1, maxLength: 20 },
)

test('records come back as they were, whatever is missing and however far apart their times are', async () => {
  const offsets = fc.integer({ min: 0, max: 2 ** 50 })
  await fc.assert(
    fc.property(offsets, records, async (offset, list) => {
      const bytes = encodeBatch(offset, list)
      expect(readBatch(bytes)).toMatchObject({
        baseOffset: offset,
        count: list.length,
        length: bytes.length,
        producerId: -1,
      })
      const plain = (all: readonly KafkaRecord[]) =>
        all.map(({ key, value, headers, ...rest }) => ({
          ...rest,
          key: key && Buffer.from(key),
          value: value && Buffer.from(value),
          headers: headers.map(header => ({ ...header, value: header.value && Buffer.from(header.value) })),
        }))
      expect(plain(await recordsOf(bytes))).toEqual(plain(list))
    }),
  )
})

const SENT = Array.from({ length: 500 }, (_, i) => ({
  topic: 't',
  timestamp: BigInt(NOW_MS + i),
  key: Buffer.from(`key ${i % 7}`),
  value: Buffer.from(`value ${i} `.repeat(i % 40)),
  headers: new Map([[Buffer.from('name'), Buffer.from(`${i}`)]]),
}))

describe.each(Object.values(CompressionAlgorithms))('compressed with %s', compression => {
  const bytes = createRecordsBatch(SENT, { compression, producerId: 5n, producerEpoch: 3 }).buffer

  test('batches of another client are read', async () => {
    expect(readBatch(bytes)).toMatchObject({
      compression,
      producerId: 5,
      producerEpoch: 3,
      count: 500,
    })
    const received = await recordsOf(bytes)
    expect(received.map(({ value }) => Buffer.from(value!).toString())).toEqual(
      SENT.map(({ value }) => value.toString()),
    )
    expect(received[8]).toMatchObject({ timestamp: NOW_MS + 8, key: Buffer.from('key 1'), headers: [{ name: 'name' }] })
  })

  test('more than allowed is not unpacked', async () => {
    const value = Buffer.alloc(1_000_000)
    const large = createRecordsBatch([{ topic: 't', value }], { compression }).buffer
    expect(await recordsOf(large)).toHaveLength(1)
    if (compression !== 'none') await expect(recordsOf(large, 500_000)).rejects.toMatchObject({ fault: 'too-large' })
  })

  test('damaged ones are refused, also where their checksum is right', { tags: ['slow'] }, async () => {
    const position = fc.integer({ min: 12, max: bytes.length - 1 })
    await fc.assert(
      fc.property(position, fc.integer({ min: 1, max: 255 }), fc.boolean(), async (at, change, isSealed) => {
        const damaged = Buffer.from(bytes)
        damaged[at]! ^= change
        if (isSealed) damaged.writeUInt32BE(crc32c(damaged.subarray(21)), 17)
        const result = await recordsOf(damaged).catch((error: unknown) => error)
        if (!isSealed && at > 16) expect(result).toBeInstanceOf(BatchError)
        else if (!Array.isArray(result)) expect(result).toBeInstanceOf(BatchError)
      }),
      { numRuns: 300 },
    )
  })
})

test('another client reads what this one writes', () => {
  const list = SENT.map(({ value, key }, i) => ({ timestamp: NOW_MS + i, key, value, headers: [] }))
  const batch = readRecordsBatch(Reader.from(Buffer.from(encodeBatch(1_000, list))))
  expect(batch).toMatchObject({ firstOffset: 1_000n, firstTimestamp: BigInt(NOW_MS), lastOffsetDelta: 499 })
  expect(batch.records.map(({ value }) => value?.toString())).toEqual(SENT.map(({ value }) => value.toString()))
})

test.each(['gzip', 'snappy', 'lz4', 'zstd'] as const)(
  'another client opens %s as this one packs it',
  async compression => {
    // Runs and noise of any length, over the ends of blocks.
    const part = fc.tuple(
      fc.uint8Array({ minLength: 1, maxLength: 400, size: 'max' }),
      fc.constantFrom(1, 1, 2, 3, 20, 300),
    )
    await fc.assert(
      fc.property(fc.array(part, { maxLength: 8 }), async parts => {
        const value = Buffer.concat(parts.map(([bytes, times]) => Buffer.alloc(bytes.length * times, bytes)))
        const plain = encodeBatch(7, [{ timestamp: NOW_MS, key: null, value, headers: [] }])
        const packed = await compressBatch(plain, compression, () => undefined)
        const [record] = readRecordsBatch(Reader.from(Buffer.from(packed))).records
        expect(value.equals(record!.value ?? Buffer.alloc(0))).toBe(true)
        expect(value.equals((await recordsOf(packed))[0]!.value!)).toBe(true)
        expect(packed.length).toBeLessThan(4_000 + value.length / 15)
      }),
      { numRuns: 40 },
    )
  },
)

test('the checksum is that of the protocol, wherever the bytes begin', async () => {
  expect(crc32c(Buffer.from('123456789'))).toBe(0xe3069283)
  const bitwise = (bytes: Uint8Array): number => {
    let crc = -1
    for (const byte of bytes) {
      crc ^= byte
      for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ ((crc & 1) * 0x82f6_3b78)
    }
    return ~crc >>> 0
  }
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), fc.nat(20), (bytes, from) => {
      const part = bytes.subarray(from)
      expect(crc32c(part)).toBe(bitwise(part))
    }),
  )
})
