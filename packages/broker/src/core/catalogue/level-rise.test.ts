import { TopicService } from '@millrace/proto'
import { expect, test } from 'vitest'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'

test('a change in a new cluster waits until its feature level has risen', async () => {
  const [node] = await startMemoryNodes(1)
  const { topics, context } = node!
  let looks = 0
  Object.defineProperty(topics, 'isFeatureLevelRising', { get: () => ++looks < 3 })
  await context.call(TopicService.method.createTopic, { name: 'orders' })
  expect(looks).toBe(3)
  await node!.close()
})
