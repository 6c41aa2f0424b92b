/** Retention in a running node, with its settings. */
import { randomBytes } from 'node:crypto'
import { expect, test, vi } from 'vitest'
import { startBroker } from '../node/start-broker.ts'

const RECORD_BYTES = 512 * 1024

interface Described {
  readonly partitions: readonly { readonly logStartOffset: number; readonly highWatermark: number }[]
}

test('removes records by size, reports the new log start, and refuses reads before it', async () => {
  const topics = { orders: { partitions: 1, retentionBytes: 1, retentionMs: 0 } }
  await using broker = await startBroker({ topics, settings: { 'retention.intervalMs': '1s' } })
  const records = `${broker.url}/v1/topics/orders/records`
  for (let i = 0; i < 8; i++) {
    const body = String(i).padEnd(RECORD_BYTES, '.')
    const response = await fetch(records, { method: 'POST', body })
    expect(response.status).toBe(200)
  }
  const start = await vi.waitUntil(
    async () => {
      const topic = (await (await fetch(`${broker.url}/v1/topics/orders`)).json()) as Described
      return topic.partitions[0]!.logStartOffset
    },
    { timeout: 20_000, interval: 50 },
  )
  const refused = await fetch(`${records}?partition=0&from=${start - 1}`)
  expect(refused.status).toBe(416)
  expect(refused.headers.get('content-range')).toMatch(/^offsets \d+-8\/\*$/)
  const rest = (await (await fetch(`${records}?from=earliest`)).text()).trim().split('\n')
  const offsets = rest.map(line => (JSON.parse(line) as { offset: number }).offset)
  expect(offsets.at(-1)).toBe(7)
  expect(offsets[0]).toBeGreaterThanOrEqual(start)
  const removed = await fetch(`${records}?partition=0&before=8`, { method: 'DELETE' })
  expect(await removed.json()).toEqual({ topic: 'orders', partition: 0, logStartOffset: 8 })
  expect(await (await fetch(`${records}?from=earliest`)).text()).toBe('')
})

test('results count against the size of the log of their jobs', { tags: ['slow'] }, async () => {
  const topics = { jobs: { partitions: 1, retentionBytes: RECORD_BYTES }, images: { partitions: 1 } }
  await using broker = await startBroker({ topics, settings: { 'retention.intervalMs': '1s' } })
  const jobs = `${broker.url}/v1/topics/jobs`
  const post = async (path: string, body?: unknown): Promise<unknown> =>
    (await fetch(`${jobs}/${path}`, { method: 'POST', body: JSON.stringify(body) })).json()
  for (let i = 0; i < 8; i++) await post('records', i)
  const append = [{ topic: 'images', value: randomBytes(RECORD_BYTES).toString('base64') }]
  for (let i = 0; i < 8; i++) {
    const { records } = (await post('groups/g/take?max=1&waitMs=20s')) as { records: [{ receipt: string }] }
    expect(await post('groups/g/settle', { ack: [{ receipt: records[0].receipt, append }] })).toMatchObject({
      settled: 1,
    })
  }
  const logStart = async () => ((await (await fetch(jobs)).json()) as Described).partitions[0]!.logStartOffset
  await expect.poll(logStart, { timeout: 20_000 }).toBe(8)
})
