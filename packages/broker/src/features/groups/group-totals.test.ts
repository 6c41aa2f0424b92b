import { expect, onTestFinished, test } from 'vitest'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'
import { GroupTotalsReader } from './group-totals.ts'

test('control records of streams are no lag while nothing else is left to do', async () => {
  const [node] = await startMemoryNodes(1)
  onTestFinished(node!.close)
  const send = async (method: string, path: string, body: string): Promise<void> => {
    const response = await fetch(`${node!.url}/v1/${path}`, { method, body })
    expect(response.ok, await response.text()).toBe(true)
  }
  await send('POST', 'topics', JSON.stringify({ name: 'chats', partitions: 1, keys: true }))
  await send('POST', 'topics/chats/groups/g/take', '')
  const reader = new GroupTotalsReader(node!.topics)
  await send('PUT', 'streams/chats/a', '')
  await send('PUT', 'streams/chats/b', '')
  expect([...(await reader.read()).values()]).toMatchObject([{ unsettled: 0, oldestMs: Number.POSITIVE_INFINITY }])
  await send('POST', 'streams/chats/a', 'data')
  const [totals] = (await reader.read()).values()
  expect([totals!.unsettled, Number.isFinite(totals!.oldestMs)]).toEqual([3, true])
})
