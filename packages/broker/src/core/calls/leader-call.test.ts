import { MillraceError } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import { expect, test, vi } from 'vitest'
import { NodeDirectory } from '../cluster/node-directory.ts'
import { callLeader } from './leader-call.ts'

const replicas = [1, 2, 3].map(node => ({ node, replica: node }))
const topic = { name: 'orders', partitions: [{ partition: 0, group: 1, replicas }] } as unknown as TopicInfo

/** Calls the leader from node 1, which believes in `leaderNode`, while node 3 leads. */
async function nodesCalled(leaderNode: number): Promise<readonly number[]> {
  const call = vi.fn(async (node: number) => {
    if (node === 3) return
    throw new MillraceError('NOT_LEADER', 'node 3 leads', { details: { leaderNode: 3 } })
  })
  const topics = { leaderOf: () => leaderNode }
  const context = {
    topics,
    directory: new NodeDirectory(1, []),
    nodeId: 1,
    stopping: new AbortController().signal,
    isConnected: () => true,
  }
  const remote = { topic, partition: 0, local: undefined, forwarded: false }
  await callLeader(context as unknown as Parameters<typeof callLeader>[0], remote, call)
  return call.mock.calls.map(([node]) => node)
}

test('a call follows the leader that another node names, also where this one knows an old leader', async () => {
  expect(await nodesCalled(3)).toEqual([3])
  expect(await nodesCalled(2)).toEqual([2, 3])
  expect(await nodesCalled(0)).toEqual([2, 3])
})
