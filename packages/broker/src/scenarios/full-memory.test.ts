// @module-tag slow
/** Checks which calls a node refuses and which it still serves while its memory account is full. */
import { GroupService } from '@millrace/proto'
import { RESULT_LIMITS } from '@millrace/topics/partitions'
import { expect, onTestFinished, test } from 'vitest'
import { countReads } from '../core/read/open-reads.ts'
import { JobNode } from '../testing/job-node.ts'
import { startMemoryNodes } from '../testing/memory-nodes.ts'

const LIMIT = 8 * 1_048_576
const SOON = { timeout: 10_000 }

async function start() {
  const broker = (await startMemoryNodes(1))[0]!
  onTestFinished(() => broker.close())
  const { context, url } = broker
  const { memory } = context.topics
  Object.assign(memory, { bytesMax: LIMIT })
  const node = new JobNode(broker)
  await node.createTopics('orders', 'reports')
  return {
    context,
    node,
    /** Replaces the measure of a kind. */
    fill(kind: string, bytes: number): void {
      memory.count(kind, () => bytes)
      memory.measure()
    },
    async post(path: string, body: unknown = 'x'): Promise<string> {
      const response = await fetch(`${url}/v1/topics${path}`, { method: 'POST', body: JSON.stringify(body) })
      return `${response.status} ${await response.text()}`
    },
    async take(max: number): Promise<string[]> {
      const path = `/orders/groups/work/take?max=${max}&waitMs=200`
      const { records = [] } = await node.call<{ records?: { receipt: string }[] }>('POST', path)
      return records.map(({ receipt }) => receipt)
    },
  }
}

test('new things are refused over HTTP; repeats, plain appends and the first group go on', async () => {
  const { context, node, fill, post } = await start()
  const known = ['/orders/records?id=a', '/orders/records?id=b&delayMs=3600000', '/orders/records?partOf=reports/f']
  for (const path of known) await node.call('POST', path, 'x')
  fill('flowJobs', LIMIT)
  for (const path of [...known, '/orders/records']) await node.call('POST', path, 'x')
  await node.newResult('orders', 'reports')
  await node.delivered()
  expect(await post('/orders/records?id=c')).toMatch(/^429 .*limits.stateBytesMax/)
  for (const query of ['id=d&delayMs=3600000', 'partOf=reports/g', 'id=h&after=orders/work:1'])
    expect(await post(`/orders/records?${query}`)).toMatch(/^507 .*limits.stateBytesMax/)
  const second = context.call(GroupService.method.createGroup, { topic: 'orders', group: 'second' })
  await expect(second).rejects.toThrow('no memory for new consumer groups')
})

test('flows whose last records fill the account still get their jobs', async () => {
  const { node, fill, post } = await start()
  await node.call('POST', '/reports/records?id=f&after=orders/work:1', 'report')
  fill('waitingFlows', LIMIT)
  expect(await post('/reports/records?id=g&after=orders/work:1')).toMatch(/^507 .*most for waitingFlows: start the/)
  expect(await post('/orders/records?partOf=reports/f')).toMatch(/^200 /)
})

test('jobs of flows that are results use the reserve, and wait in the outbox beyond it', async () => {
  const { context, node, fill, take } = await start()
  const result = async (id: string): Promise<void> => {
    await node.call('POST', '/orders/records', 'job')
    const [receipt] = await take(1)
    const append = [{ topic: 'reports', value: 'job', partOf: { topic: 'reports', id } }]
    await node.call('POST', '/orders/groups/work/settle', { ack: [{ receipt, append }] })
  }
  fill('console', LIMIT)
  await result('a')
  await node.delivered()
  fill('console', 2 * LIMIT)
  await result('b')
  const why = () => context.topics.partition('orders', 0)!.results.describeOutbox()[0]?.error
  await expect.poll(why, SOON).toContain('limits.stateBytesMax')
  fill('console', 0)
  await node.delivered()
  expect(node.records('reports')).toBe(2)
})

test('readers, members and open records are held back only where they fill the account', async () => {
  const { context, node, fill, take } = await start()
  for (let i = 0; i < 300; i++) await node.call('POST', '/orders/records', 'job')
  fill('openRecords', LIMIT)
  expect(await take(1_000)).toHaveLength(256)
  countReads(context, 1)[Symbol.dispose]()
  fill('readers', LIMIT)
  expect(() => countReads(context, 1)).toThrow('no memory for further reads')

  const group = context.topics.consumers.find(context.topics.describe('orders').id, 'work')!
  const { host } = context.topics.partition('orders', 0)!.groups
  const join = (member: number) => host.join(group, { member, credit: { left: 0 }, send() {}, end() {} }, 0, [])
  fill('members', LIMIT)
  join(1)
  expect(() => join(2)).toThrow('no memory for further members')
})

test('expired flows leave memory although no other flow ends', async () => {
  const { context, node } = await start()
  await node.call('POST', '/reports/records?id=a&after=orders/work:0', 'report')
  const endedBytes = () => context.topics.memory.measure().get('endedFlows')
  await expect.poll(endedBytes, SOON).toBeGreaterThan(0)
  const { endedFlowMs } = RESULT_LIMITS
  onTestFinished(() => void Object.assign(RESULT_LIMITS, { endedFlowMs }))
  Object.assign(RESULT_LIMITS, { endedFlowMs: -endedFlowMs })
  // In place of the leader's timer.
  context.topics.partition('reports', 0)!.results.reportAll()
  await expect.poll(endedBytes, SOON).toBe(0)
})
