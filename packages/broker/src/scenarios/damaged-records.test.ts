/** A single node with a damaged log. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { nodeStatus } from '../core/members/node-status.ts'
import { durableCluster } from '../testing/durable-cluster.ts'

const RECORDS = 20
const DAMAGED = 10

test('reports unreadable records with advice, and serves all others', { tags: ['slow'], timeout: 60_000 }, async () => {
  const cluster = await durableCluster(1)
  const { listen, dataDir } = cluster.configs[0]!
  await cluster.start(1)
  const topics = `http://${listen.client}/v1/topics`
  await fetch(topics, { method: 'POST', body: '{"name":"orders","partitions":1}' })
  const records = `${topics}/orders/records`
  for (let i = 0; i < RECORDS; i++) {
    const append = async () => (await fetch(records, { method: 'POST', body: `value ${i}.` })).status
    await expect.poll(append, { timeout: 20_000 }).toBe(200)
  }
  await cluster.stop(1)
  const folder = join(dataDir, 'log/groups/1')
  const segment = join(folder, readdirSync(folder).find(name => name.endsWith('.log'))!)
  const bytes = readFileSync(segment)
  bytes[bytes.indexOf(`value ${DAMAGED}.`)]! ^= 1
  writeFileSync(segment, bytes)

  const { context } = await cluster.start(1)
  await expect
    .poll(async () => (await nodeStatus(context)).problems)
    .toMatchObject([
      {
        code: 'RECORDS_DAMAGED',
        message: expect.stringMatching(
          new RegExp(`^orders/0: offsets ${DAMAGED} to ${DAMAGED} cannot be read .* There is no other replica`),
        ),
      },
    ])
  await expect
    .poll(async () => Number((await nodeStatus(context)).storedData?.lastRoundEnded), { timeout: 20_000 })
    .toBeGreaterThan(0)
  const { bytesChecked, bytesTotal } = (await nodeStatus(context)).storedData!
  expect(bytesTotal).toBeGreaterThan(0n)
  expect(bytesChecked).toBe(bytesTotal)
  const read = async (from: number) => (await fetch(`${records}?from=${from}`)).text()
  expect(await read(0)).toContain(`"value ${DAMAGED - 1}."`)
  expect(await read(DAMAGED + 1)).toContain(`"value ${RECORDS - 1}."`)
  await cluster.close()
})
