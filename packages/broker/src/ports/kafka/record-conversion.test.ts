import { encodeBatch, type KafkaRecord, openRecords, readBatch } from '@millrace/kafka'
import { FrameKind, NO_PRODUCER, sealFrame } from '@millrace/record'
import { expect, test } from 'vitest'
import { appendBatchOf, kafkaBatchesOf } from './record-conversion.ts'
import { WorkMeter } from './work-meter.ts'

const BASE = 1_000
const COUNT = 9_000

const records = Array.from({ length: COUNT }, (_, i) => {
  const headers = i % 7 === 0 ? [{ name: 'n', value: null }] : []
  return { timestamp: 1_800_000_000_000 + i, key: Buffer.from(`${i}`), value: Buffer.alloc(100, i), headers }
})

async function storedFrame() {
  const position = { group: 1, index: 1, term: 1, baseOffset: BASE, timestamp: 0, previousChain: 0 }
  const { count, ...batch } = await appendBatchOf(readBatch(encodeBatch(0, records)), 0, new WorkMeter(), true)
  const producer = { producerId: NO_PRODUCER, producerEpoch: 0, sequence: 0 }
  return sealFrame({ kind: FrameKind.records, recordCount: count, ...batch, ...producer }, position)
}

test.each([0, 1, 4_321, COUNT - 1])('a large frame comes as several batches, from record %i on', async skipped => {
  const received: KafkaRecord[] = []
  const sizes: number[] = []
  let offset = BASE + skipped
  for (const { bytes, nextOffset } of kafkaBatchesOf(await storedFrame(), offset)) {
    const batch = readBatch(bytes)
    expect([batch.baseOffset, batch.length]).toEqual([offset, bytes.length])
    received.push(...(await openRecords(batch, bytes.length)))
    sizes.push(bytes.length)
    offset = nextOffset
  }
  expect(offset).toBe(BASE + COUNT)
  expect(Math.max(...sizes)).toBeLessThan(300_000)
  const plain = (list: readonly KafkaRecord[]) => list.map(r => ({ ...r, key: `${r.key}`, value: `${r.value}` }))
  expect(plain(received)).toEqual(plain(records.slice(skipped)))
})
