import { Registry } from '@prometheus-io/client'
import { expect, test, vi } from 'vitest'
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

test('the flow without progress for the longest time is named, after a minute', async () => {
  await using served = (await startMemoryNodes(1))[0]!
  const node = new JobNode(served)
  const { results } = served.topics
  const render = addResultMetrics(new Registry(), served.topics)
  await node.createTopics('orders', 'reports')
  for (const id of ['a', 'b']) await node.call('POST', `/reports/records?id=${id}&after=orders/work:1`, 'report')
  await expect.poll(() => results.progress()[0]?.stalled?.id).toBe('a')
  const stalledAfterJob = async () => {
    await node.call('POST', '/orders/records?partOf=reports/a', 'job')
    return results.progress()[0]?.stalled?.id
  }
  await expect.poll(stalledAfterJob).toBe('b')
  const rows = [60_000, 61_000].map(ms => ({ ...results.progress()[0]!, stalled: { id: `f${ms}`, ms } }))
  vi.spyOn(results, 'progress').mockReturnValue(rows)
  expect((await render()).match(/^millrace_flow_stalled.*/gm)).toEqual([
    'millrace_flow_stalled_seconds{topic="reports",flow="f61000"} 61',
  ])
})

test('a flow is not stalled while one of its inner flows waits', async () => {
  await using served = (await startMemoryNodes(1))[0]!
  const node = new JobNode(served)
  const stalled = () => served.topics.results.progress().flatMap(({ stalled }) => stalled?.id ?? [])
  await node.createTopics('parts', 'reports')
  await node.call('POST', '/reports/records?id=outer&after=work:jobs=1', 'report')
  await node.call('POST', '/parts/records?id=inner&after=work:jobs=1&partOf=reports/outer', 'part')
  await expect.poll(stalled).toEqual(['inner'])
  await node.call('DELETE', '/parts')
  await expect.poll(stalled).toEqual(['outer'])
})
