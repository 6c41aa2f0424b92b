// @module-tag slow
import { globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client'
import { expect, test } from 'vitest'

async function schedule(dataDir: string, id: string): Promise<void> {
  await using broker = await startBroker({ dataDir, topics: { mails: { partitions: 1 } } })
  await using client = connect(broker)
  await client.topic('mails', { value: text }).schedule({ id, value: `value of ${id}`, delayMs: 3_600_000 })
}

test('the remedy that a damaged list of schedules names works in a topic without keys', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'millrace-schedules-'))
  const dataDir = folder.path
  // A restart after each record keeps them in separate rounds, so that the damage affects only one.
  for (const id of ['a', 'b', 'c']) await schedule(dataDir, id)
  const file = globSync(join(dataDir, 'log/groups/*/*.log')).find(path => readFileSync(path).includes('value of b'))!
  const bytes = readFileSync(file)
  bytes[bytes.indexOf('value of b')]! ^= 1
  writeFileSync(file, bytes)

  await using broker = await startBroker({ dataDir })
  await expect
    .poll(async () => (await fetch(`${broker.url}/v1/topics/mails/schedules`)).json())
    .toMatchObject({ error: { code: 'RANGE_DAMAGED', message: expect.stringContaining('lost-range mails 0') } })
  const abandoned = await fetch(`${broker.url}/millrace.v1alpha1.ClusterService/GiveUpRange`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ topic: 'mails', partition: 0, acceptDataLoss: true }),
  })
  expect(abandoned.status).toBe(200)
  await using client = connect(broker)
  const ids = await Array.fromAsync(client.topic('mails', { value: text }).schedules.list(), ({ id }) => id)
  expect(ids.sort()).toEqual(['a', 'c'])
})
