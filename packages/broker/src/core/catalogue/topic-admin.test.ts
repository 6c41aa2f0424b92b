import { TopicService } from '@millrace/proto'
import { expect, test } from 'vitest'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'

const { createTopic, alterTopic } = TopicService.method

test('the deletion of a topic counts no failed calls', async () => {
  const nodes = await startMemoryNodes(3)
  const { topics, context } = nodes[0]!
  await topics.create({ name: 'orders', ifNotExists: false })
  await context.call(TopicService.method.deleteTopic, { name: 'orders' })
  // Each of the other nodes is asked for its outbox, and told of the deletion.
  expect(context.counters).toMatchObject({ forwards: 4, forwardsFailed: 0 })
  await Promise.all(nodes.map(node => node.close()))
})

test('below feature level 10 every node refuses keys and compact itself, and takes their defaults', async () => {
  const nodes = await startMemoryNodes(2, {}, { knownLevel: () => 9 })
  const [leader, other] = nodes
  await expect.poll(() => other!.topics.featureLevel).toBe(9)
  const off = { keys: false, cleanupPolicy: 'delete' }
  await leader!.context.call(createTopic, { name: 'orders', config: { partitions: 1, ...off } })
  await leader!.context.call(alterTopic, { name: 'orders', config: off })
  for (const config of [{ keys: true }, { cleanupPolicy: 'compact' }] as const) {
    const message = expect.stringMatching(
      /^topics with .* need feature level 10, and the cluster is at 9: upgrade node [12]$/,
    )
    const refusal = { code: 'UNSUPPORTED', message }
    await expect(other!.context.call(createTopic, { name: 'new', config })).rejects.toMatchObject(refusal)
    await expect(other!.context.call(alterTopic, { name: 'orders', config })).rejects.toMatchObject(refusal)
    await expect(leader!.topics.alter('orders', config)).rejects.toMatchObject(refusal)
  }
  // A leader of that level would leave the settings out.
  expect(other!.context.counters.forwards).toBe(0)
  await Promise.all(nodes.map(node => node.close()))
})

test('a new cluster takes keys at once, and only one of keys and more partitions that come together', async () => {
  await using node = (await startMemoryNodes(1))[0]!
  const { call } = node.context
  const { topic } = await call(createTopic, { name: 'accounts', config: { partitions: 1, keys: true } })
  expect(topic!.config).toMatchObject({ keys: true })
  await call(createTopic, { name: 'orders', config: { partitions: 1 } })
  const changes = [{ keys: true }, { partitions: 2 }].map(config => call(alterTopic, { name: 'orders', config }))
  const answers = await Promise.allSettled(changes)
  expect(answers.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected'])
  for (const config of [
    { cleanupPolicy: 'shrink' },
    { cleanupPolicy: '' },
    { cleanupPolicy: 'compact', untilConsumed: true },
  ]) {
    const refusal = { code: 'INVALID_ARGUMENT', message: expect.stringContaining('cleanupPolicy') }
    await expect(call(createTopic, { name: 'wrong', config })).rejects.toMatchObject(refusal)
    await expect(call(alterTopic, { name: 'accounts', config })).rejects.toMatchObject(refusal)
  }
})
