/** Node 1 leads a partition with one running job, and node 3 takes itself for the leader too. */
import { GroupService, TopicService } from '@millrace/proto'
import { FEATURE_LEVEL } from '@millrace/record'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'

const GROUP = { topic: 'jobs', group: 'billing' }
let nodes: readonly MemoryNode[]

beforeEach(async () => {
  nodes = await startMemoryNodes(3)
  const { context, cluster, url } = nodes[0]!
  await expect.poll(() => nodes.every(node => node.topics.featureLevel === FEATURE_LEVEL)).toBe(true)
  await context.call(TopicService.method.createTopic, { name: 'jobs', config: { partitions: 1 } })
  await cluster.lead('jobs', 0, 1)
  await context.call(GroupService.method.createGroup, GROUP)
  await fetch(`${url}/v1/topics/jobs/records`, { method: 'POST', body: 'job' })
  const taken = await fetch(`${url}/v1/topics/jobs/groups/billing/take?waitMs=20000`, { method: 'POST' })
  expect(await taken.json()).toMatchObject({ records: [{ offset: 0 }] })
})
afterEach(() => Promise.all(nodes.map(node => node.close())))

/** @returns the page that node 2 gathers */
async function listWithSecondLeader(readBarrier: () => Promise<void>) {
  const { topics } = nodes[2]!
  const { groups } = nodes[0]!.topics.partition('jobs', 0)!
  vi.spyOn(topics, 'partition').mockReturnValue({
    partition: 0,
    leading: true,
    groups,
    readBarrier,
  } as never)
  return await nodes[1]!.context.call(GroupService.method.listOpenRecords, GROUP)
}

test('a replaced leader adds nothing to a page', async () => {
  const page = await listWithSecondLeader(() => Promise.reject(new Error('replaced')))
  expect(page).toMatchObject({ records: [{ partition: 0 }], partitions: [0], nodesMissing: [] })
})

test('a partition that two leaders report counts as missing, and its jobs are not listed twice', async () => {
  const page = await listWithSecondLeader(() => Promise.resolve())
  expect(page).toMatchObject({ records: [], partitions: [], nodesMissing: [1] })
})
