// @module-tag slow
import { create } from '@bufbuild/protobuf'
import { DeleteTopicRequestSchema, ResultService, TopicService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import { expect, onTestFinished, test, vi } from 'vitest'
import { JobNode } from '../../testing/job-node.ts'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'
import { afterOutboxes } from './outbox-wait.ts'

const { deleteTopic } = TopicService.method
const name = 'orders'

/** A result of `orders` waits for `paid`. */
async function stuck() {
  const served = (await startMemoryNodes(1))[0]!
  onTestFinished(() => served.close())
  const { context, topics } = served
  const node = new JobNode(served)
  await node.createTopics(name, 'paid')
  const release = node.holdTransfers()
  await node.newResult(name, 'paid')
  const calls = vi.spyOn(context, 'call')
  const looks = () => calls.mock.calls.filter(([method]) => method === ResultService.method.describeOutbox).length
  const looked = (times: number) => vi.waitUntil(() => looks() >= times, { timeout: 20_000, interval: 5 })
  const names = () => topics.list().map(topic => topic.name)
  return { context, topics, node, release, looks, looked, names }
}

test('a topic is deleted when its results have arrived', async () => {
  const { context, node, release, looked, names } = await stuck()
  const deleted = context.call(deleteTopic, { name })
  await looked(2)
  expect(names()).toContain(name)
  release()
  await deleted
  expect({ names: names(), paid: node.records('paid') }).toEqual({ names: ['paid'], paid: 1 })
})

test('a caller that has little time, or leaves, deletes nothing', async () => {
  const { context, looks, looked, names } = await stuck()
  await expect(context.call(deleteTopic, { name }, { deadline: performance.now() + 1_800 })).rejects.toMatchObject({
    code: 'CHANGE_IN_PROGRESS',
    message: expect.stringContaining('topic orders was not deleted'),
  })
  const caller = new AbortController()
  const deleted = context.call(deleteTopic, { name }, { signal: caller.signal })
  await looked(looks() + 1)
  caller.abort()
  await expect(deleted).rejects.toMatchObject({ code: 'CANCELLED' })
  expect(names()).toContain(name)
})

test('a topic that has got the name meanwhile stays', async () => {
  const { context, topics, node, looked, names } = await stuck()
  const deleted = context.call(deleteTopic, { name }).catch((error: unknown) => error)
  await looked(1)
  await topics.delete(name)
  await node.createTopics(name)
  expect(await deleted).toMatchObject({ code: 'UNKNOWN_TOPIC' })
  expect(names()).toContain(name)
})

test('when the time is over the log says what is lost, also where the partition has stopped answering', async () => {
  const { context } = await stuck()
  const [error, warn] = [vi.spyOn(context.log, 'error'), vi.spyOn(context.log, 'warn')]
  let answers = 1
  const call: typeof context.call = (...args) =>
    answers-- > 0 ? context.call(...args) : Promise.reject(new MillraceError('NO_LEADER', 'it is gone'))
  const remove = vi.fn(() => ({}))
  const placed = { access: undefined, signal: context.stopping, deadline: Number.POSITIVE_INFINITY, forwarded: false }
  const request = create(DeleteTopicRequestSchema, { name })
  await afterOutboxes(remove, 500)({ ...context, call }, request, { ...placed, whenLost: vi.fn(), pass: vi.fn() })
  expect(remove).toHaveBeenCalledOnce()
  expect(error).toHaveBeenCalledWith({ topic: name }, expect.stringMatching(/which are lost: 1 for paid\/0$/))
  expect(warn).toHaveBeenCalledWith({ topic: name, partitions: [0] }, expect.stringContaining('did not answer'))
})
