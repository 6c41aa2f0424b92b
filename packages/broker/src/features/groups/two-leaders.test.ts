/** Node 1 leads a partition with three running jobs, and node 3 takes itself for the leader too. */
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
  for (const body of ['a', 'b', 'c']) await fetch(`${url}/v1/topics/jobs/records`, { method: 'POST', body })
  const taken = await fetch(`${url}/v1/topics/jobs/groups/billing/take?waitMs=20000&max=3`, { method: 'POST' })
  expect(await taken.json()).toMatchObject({ records: { length: 3 } })
})
afterEach(() => Promise.all(nodes.map(node => node.close())))

/** @returns the context of node 2, which gathers the answers */
function withSecondLeader(readBarrier: () => Promise<void>) {
  const real = nodes[0]!.topics.partition('jobs', 0)!
  const { highWatermark, logStartOffset } = real.core
  const read = real.core.read.bind(real.core)
  const core = { partition: 0, leading: true, highWatermark, logStartOffset, read, readBarrier }
  vi.spyOn(nodes[2]!.topics, 'partition').mockReturnValue({ partition: 0, groups: real.groups, core } as never)
  return nodes[1]!.context
}

const replaced = () => Promise.reject(new Error('replaced'))

test('a replaced leader adds nothing to a page', async () => {
  const page = await withSecondLeader(replaced).call(GroupService.method.listOpenRecords, GROUP)
  expect(page).toMatchObject({ records: { length: 3 }, partitions: [0], nodesMissing: [] })
})

test('a page is complete although a busy majority is slow to confirm its leader', async () => {
  const barrier = vi.spyOn(nodes[0]!.topics.partition('jobs', 0)!.core, 'readBarrier')
  barrier.mockImplementation(() => new Promise(resolve => setTimeout(resolve, 700)))
  const page = await nodes[0]!.context.call(GroupService.method.listOpenRecords, GROUP)
  expect(page).toMatchObject({ records: { length: 3 }, partitions: [0], nodesMissing: [] })
})

test.for([{}, { size: 1, afterPartition: 0, afterOffset: 0n }])(
  'a partition that two leaders confirm is missing from page %#, and no job is listed twice',
  async paging => {
    const context = withSecondLeader(() => Promise.resolve())
    const page = await context.call(GroupService.method.listOpenRecords, { ...GROUP, ...paging })
    expect(page).toMatchObject({ records: [], partitions: [], nodesMissing: [1] })
  },
)

test("a description has the current leader's view", async () => {
  const view = await withSecondLeader(replaced).call(GroupService.method.describeGroup, GROUP)
  expect(view.partitions).toMatchObject([{ leaderNode: 1 }])
})
