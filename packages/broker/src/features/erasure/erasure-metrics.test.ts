import { Registry } from '@prometheus-io/client'
import { expect, test } from 'vitest'
import { JobNode } from '../../testing/job-node.ts'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'
import { addErasureMetrics } from './erasure-metrics.ts'

test('the metrics show how long a tombstone has waited for a group, and how long it still will', async () => {
  await using served = (await startMemoryNodes(1))[0]!
  const node = new JobNode(served)
  const render = addErasureMetrics(new Registry(), served.context.topics)
  for (const [name, retention] of [
    ['limited', { retentionMs: 86_400_000 }],
    ['consumed', { retention: 'consumed' }],
  ] as const) {
    await node.call('POST', '', { name, partitions: 2, keys: true, ...retention })
    await node.call('POST', `/${name}/groups`, { name: 'crm', start: 'earliest' })
    for (const key of 'abcd') await node.call('POST', `/${name}/erase?key=${key}`)
  }
  const samples = (await render()).matchAll(
    /^millrace_unread_erasure_(\w+)_seconds\{topic="(\w+)",group="crm"\} (.*)$/gm,
  )
  expect(
    Array.from(
      samples,
      ([, kind, topic, seconds]) => `${kind} ${topic} ${Math.round(Number(seconds) / 3_600)} h`,
    ).sort(),
  ).toEqual(['age consumed 0 h', 'age limited 0 h', 'left limited 24 h'])
})
