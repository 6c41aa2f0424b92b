// Appends of clients that know a topic which is deleted and created again.
import { MillraceError } from '@millrace/record'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type Client, connect, type Topic, text } from '../index.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'

let cluster: FakeCluster
let client: Client
let topic: Topic<string>

beforeEach(async () => {
  cluster = await FakeCluster.start({ orders: 1 })
  client = connect(cluster.urls, { closeTimeoutMs: 50 })
  topic = client.topic('orders', { value: text })
  await topic.append({ value: 'old' })
})
afterEach(async () => {
  await client.close()
  await cluster[Symbol.asyncDispose]()
})

/** Without the client under test, which is not notified. */
function replaceTopic(partitions: number): void {
  cluster.topics.delete('orders')
  cluster.addTopic('orders', partitions)
}

async function stored(): Promise<string[]> {
  await using other = connect(cluster.urls)
  const values: string[] = []
  for await (const { records } of other.topic('orders', { value: text }).read({ from: 'earliest' })) {
    values.push(...records.map(({ value }) => value))
  }
  return values
}

test('new appends go to the new topic, in their order, to its partitions', async () => {
  replaceTopic(2)
  const values = Array.from({ length: 50 }, (_, i) => String(i))
  const results = await Promise.all(values.map(value => topic.append({ key: 'k', value })))
  expect(results.map(({ offset }) => offset)).toEqual(values.map(Number))
  expect(await stored()).toEqual(values)
  expect(await topic.append({ partition: 1, value: 'x' })).toMatchObject({ partition: 1 })
})

test('a record for a partition that the new topic lacks is routed again', async () => {
  cluster.addTopic('wide', 6)
  const wide = client.topic('wide', { value: text, partitioner: (_, partitions) => partitions - 1 })
  await wide.append({ key: 'k', value: 'old' })
  cluster.fault = () => {
    cluster.fault = () => undefined
    cluster.topics.delete('wide')
    cluster.addTopic('wide', 2)
    return new MillraceError('NO_LEADER', 'wide/5 has no leader')
  }
  expect(await wide.append({ key: 'k', value: 'new' })).toMatchObject({ partition: 1, offset: 0 })
})

test('what the old topic may have taken is not sent to the new one', async () => {
  let batches = 0
  cluster.fault = () => {
    if (++batches === 2) replaceTopic(1)
    return batches === 1 ? 'lose-after-store' : undefined
  }
  const refused = expect(topic.append({ value: 'in flight' })).rejects.toMatchObject({
    code: 'TOPIC_REPLACED',
    outcome: 'unknown',
  })
  await expect.poll(() => batches).toBeGreaterThan(0)
  const later = topic.append({ value: 'later' })
  await refused
  expect(await later).toMatchObject({ offset: 0 })
  expect(await stored()).toEqual(['later'])
})

test('a condition on offsets of the old topic does not count in the new one', async () => {
  replaceTopic(1)
  await expect(topic.append({ value: 'x', expect: { partitionOffset: 0 } })).rejects.toMatchObject({
    code: 'TOPIC_REPLACED',
    outcome: 'not_stored',
  })
  expect(await stored()).toEqual([])
})

test('a topic that is gone for good is unknown', async () => {
  cluster.topics.delete('orders')
  cluster.fault = () => new MillraceError('UNKNOWN_TOPIC', 'there is no topic orders')
  await expect(topic.append({ value: 'x' })).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC', outcome: 'not_stored' })
})

test('flush and close wait for records that the old topic has given back', async () => {
  const patient = connect(cluster.urls)
  const topic = patient.topic('orders', { value: text })
  await topic.append({ value: 'old' })
  replaceTopic(1)
  const appended = [topic.append({ value: 'a' }), topic.append({ value: 'b' })]
  await topic.flush()
  expect(await stored()).toEqual(['a', 'b'])
  replaceTopic(1)
  appended.push(topic.append({ value: 'c' }))
  await patient.close()
  expect(await Promise.all(appended)).toMatchObject([{ offset: 0 }, { offset: 1 }, { offset: 0 }])
})
