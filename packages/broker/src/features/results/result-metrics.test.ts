import { Registry } from 'prom-client'
import { expect, test } from 'vitest'
import { JobNode } from '../../testing/job-node.ts'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'
import { addResultMetrics } from './result-metrics.ts'

test('results count while they wait and when they are dropped, and flows while they wait', async () => {
  await using served = (await startMemoryNodes(1))[0]!
  const node = new JobNode(served)
  const registry = new Registry()
  const renderLabelled = addResultMetrics(registry, served.topics)
  const values = async () => {
    const page = (await registry.metrics()) + (await renderLabelled())
    return Object.fromEntries(Array.from(page.matchAll(/^millrace_(\S+) (.+)$/gm), ([, name, n]) => [name, Number(n)]))
  }
  await node.createTopics('orders', 'paid', 'reports')
  expect(await values()).toEqual({ outbox_dropped_records_total: 0 })

  const release = node.holdTransfers()
  for (const _ of [1, 2]) await node.newResult('orders', 'paid')
  await node.call('POST', '/reports/records?id=import&after=orders/work:1', 'report')
  expect(await values()).toMatchObject({ 'outbox_records{topic="orders"}': 2, 'flows_waiting{topic="reports"}': 1 })
  await expect.poll(async () => (await values())['outbox_oldest_seconds{topic="orders"}']).toBeGreaterThan(0)

  await node.call('DELETE', '/paid')
  release()
  await node.call('POST', '/reports/flows/import/finish')
  await expect.poll(values, { timeout: 20_000 }).toMatchObject({
    outbox_dropped_records_total: 2,
    'outbox_records{topic="orders"}': 0,
    'outbox_oldest_seconds{topic="orders"}': 0,
    'flows_waiting{topic="reports"}': 0,
  })
})
