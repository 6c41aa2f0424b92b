/** Workers can empty a queue that has filled the disk. */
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
