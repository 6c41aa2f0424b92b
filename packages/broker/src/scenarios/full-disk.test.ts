/** Workers can empty a queue that has filled the disk. */
import { setTimeout } from 'node:timers/promises'
import { FEATURE_LEVEL } from '@millrace/record'
import { expect, test } from 'vitest'
import { JobNode } from '../testing/job-node.ts'
import { startMemoryNodes } from '../testing/memory-nodes.ts'

test.each(['reserve', 'little'] as const)(
  'a new group gets and settles its jobs where the space left is: %s',
  async left => {
    await using node = (await startMemoryNodes(1))[0]!
    await expect.poll(() => node.topics.featureLevel).toBe(FEATURE_LEVEL)
    const jobs = new JobNode(node)
    await jobs.createTopics('jobs')
    await jobs.call('POST', '/jobs/records', 'job')
    node.cluster.leaveSpace(1, left)
    expect((await fetch(`${node.url}/v1/topics/jobs/records`, { method: 'POST', body: 'more' })).status).toBe(507)
    await jobs.doJob('jobs')
    expect(node.topics.partition('jobs', 0)!.groups.doneBefore(node.topics.describe('jobs').id)).toBe(1)
  },
)

test('while an acknowledgement with results waits for space, its lease lasts and other jobs are done', async () => {
  await using node = (await startMemoryNodes(1))[0]!
  await expect.poll(() => node.topics.featureLevel).toBe(FEATURE_LEVEL)
  const jobs = new JobNode(node)
  await jobs.createTopics('jobs', 'results')
  await jobs.call('POST', '/jobs/records', 'job')
  await jobs.call('POST', '/jobs/records', 'job without results')
  const leaseMs = 1_000
  const take = `/jobs/groups/work/take?max=1&waitMs=10000&leaseMs=${leaseMs}`
  const { records } = await jobs.call<{ records: { receipt: string }[] }>('POST', take)
  node.cluster.leaveSpace(1, 'reserve')
  const ack = [{ receipt: records[0]!.receipt, append: [{ topic: 'results', value: 'result' }] }]
  const settled = jobs.call('POST', '/jobs/groups/work/settle', { ack })
  await setTimeout(2 * leaseMs)
  await jobs.doJob('jobs')
  expect(jobs.records('results')).toBe(0)
  node.cluster.leaveSpace(1, 'enough')
  expect(await settled).toMatchObject({ settled: 1 })
  await expect.poll(() => jobs.records('results')).toBe(1)
})
