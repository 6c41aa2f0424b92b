/** Batches of schedules as large as earlier SDKs send them. */
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { type AppendResult, encodePartitionCommand, LogService } from '@millrace/proto'
import { crc32, encodeRecordSet } from '@millrace/record'
import { expect, test } from 'vitest'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'

const MINUTES = 1_440

test('a stream takes a cron expression for each minute of the day, and the next batch stays behind it', {
  tags: ['slow'],
}, async () => {
  await using node = (await startMemoryNodes(1))[0]!
  await node.topics.create({ name: 'reports', config: { partitions: 1 }, ifNotExists: false })
  const schedules = Array.from({ length: MINUTES }, (_, i) => ({
    id: `customer-${i}`,
    cron: `${i % 60} ${Math.floor(i / 60)} 1 1 *`,
  }))
  const records = (count: number) => encodeRecordSet(Array(count).fill({ value: 'a', createTime: 1 })).bytes
  const command = encodePartitionCommand({ case: 'schedule', value: { recordSet: records(MINUTES), schedules } })
  const id = new Uint8Array(16).fill(7)
  async function* requests() {
    for (const [sequence, recordSet] of [command, records(1)].entries()) {
      const batch = { recordSet, payloadCrc: crc32(recordSet), count: sequence, producer: { id, sequence } }
      yield { id: BigInt(sequence), topic: 'reports', ...batch }
    }
  }
  const client = createClient(LogService, createConnectTransport({ baseUrl: node.url, httpVersion: '2' }))
  const results: AppendResult['result'][] = []
  for await (const answer of client.appendStream(requests())) results.push(...answer.results.map(one => one.result))

  expect(results).toMatchObject([{ case: 'appended' }, { case: 'appended' }])
  const dueTimes = results.flatMap(result => (result.case === 'appended' ? result.value.dueTimes : []))
  expect(dueTimes.map(ms => (Number(ms) / 60_000) % MINUTES)).toEqual(schedules.map((_, i) => i))
})
