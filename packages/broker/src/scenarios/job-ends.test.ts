// @module-tag slow
/** Keys that wait, as callers over HTTP see them. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../testing/memory-nodes.ts'

let node: MemoryNode
beforeAll(async () => {
  node = (await startMemoryNodes(1))[0]!
})
afterAll(() => node.close())

async function send(path: string, body?: object) {
  const response = await fetch(`${node.url}/v1/topics/${path}`, body && { method: 'POST', body: JSON.stringify(body) })
  const text = await response.text()
  expect(response.ok, text).toBe(true)
  return JSON.parse(text)
}

async function createTopic(name: string, keys: readonly string[]): Promise<void> {
  await node.cluster.onLeader(leader => leader.create({ name, config: { partitions: 1 }, ifNotExists: false }))
  for (const key of keys) await send(`${name}/records?key=${key}`, {})
}

const take = async (topic: string, query = '') => (await send(`${topic}/groups/g/take${query}`, {})).records

test('a job is acknowledged while its target is silent, and ends when the target answers', async () => {
  await createTopic('jobs', ['a', 'a'])
  await createTopic('sums', ['a'])
  const target = node.cluster.leader('sums', 0)!.results
  const receive = target.receive.bind(target)
  const back = Promise.withResolvers<void>()
  vi.spyOn(target, 'receive').mockImplementation(request => back.promise.then(() => receive(request)))
  const find = () => send('jobs/groups/g/record?partition=0&offset=0')
  const overlapping = () =>
    node.cluster.leader('jobs', 0)!.schedules.findUnfinished({ group: 'g', partition: 0, offsets: [0] })

  const [first, second] = await take('jobs', '?max=2&waitMs=20s')
  const ack = [{ receipt: first.receipt, append: [{ topic: 'sums', value: 1 }] }]
  expect(await send('jobs/groups/g/settle', { ack })).toMatchObject({ lost: [] })
  expect(await send('jobs/groups/g/settle', { ack: [second.receipt] })).toMatchObject({ lost: [second.receipt] })
  expect([await take('jobs'), (await find()).state, await overlapping()]).toEqual([[], 'handedOut', [0]])

  back.resolve()
  expect(await take('jobs', '?waitMs=20s')).toMatchObject([{ offset: 1, attempt: 1 }])
  expect([await find(), await overlapping()]).toMatchObject([{ state: 'done', outcome: 'done' }, []])
})

test('a release puts off its key in a group without order', async () => {
  await createTopic('hooks', ['a', 'a', 'b'])
  await send('hooks/groups', { group: 'g', order: 'none' })
  const [{ receipt }] = await take('hooks', '?waitMs=20s')
  await expect(send('hooks/groups/g/settle', { nack: [{ receipt, key: true }] })).rejects.toThrow('nack.0.key')
  await send('hooks/groups/g/settle', { release: [{ receipt, delayMs: 3_600_000, key: true }] })
  const others = await take('hooks', '?max=3&waitMs=20s')
  expect(others).toMatchObject([{ key: 'b' }])
  // A whole record has a member `key` too.
  expect(await send('hooks/groups/g/settle', { release: others })).toMatchObject({ settled: 1 })
})
