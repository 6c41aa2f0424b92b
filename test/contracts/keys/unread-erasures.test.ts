// @module-tag slow
/** An erasing tombstone waits for the consumer groups. */
import { startBroker } from '@millrace/broker'
import { type Client, connect, text } from '@millrace/client'
import { Kafka, logLevel } from 'kafkajs'
import { expect, test } from 'vitest'

const DAY_MS = 86_400_000
const SETTINGS = { partitions: 1, keys: true, retentionMs: 0, tombstoneRetentionMs: 0 }

/** Erases a key of a topic without groups, and waits until its tombstone is gone. Any other could have gone by then. */
async function afterRemovals(client: Client) {
  const clock = client.topic('clock', { value: text })
  await clock.erase('tick', { now: true })
  await expect.poll(() => clock.erasure('tick')).toMatchObject({ state: 'none' })
}

test('a tombstone stays until each kind of group has handled it or is deleted', async () => {
  const topics = { people: { ...SETTINGS, keep: 'latest' }, clock: SETTINGS } as const
  await using broker = await startBroker({ kafka: true, topics })
  await using client = connect(broker)
  const people = client.topic('people', { value: text })
  const kafka = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'kafka', maxWaitTimeInMs: 100 })
  await using _ = { [Symbol.asyncDispose]: () => consumer.disconnect() }
  await consumer.subscribe({ topic: 'people' })
  await consumer.run({ autoCommit: false, eachMessage: async () => {} })
  const commit = (offset: string) => consumer.commitOffsets([{ topic: 'people', partition: 0, offset }])
  const heard = new Set<string>()
  let isDown = true
  const start = (group: string) =>
    people.consume({ group, start: 'earliest', attemptsMax: 1 }).run(({ key, isTombstone }) => {
      if (key === 'poison' || (isTombstone && isDown && group === 'parked')) throw new Error('the database is down')
      if (isTombstone) heard.add(group)
    }).ready
  await people.appendMany(['poison', 'ann'].map(key => ({ key, value: 'address' })))
  for (const group of ['paused', 'parked', 'healthy']) await start(group)
  for (const group of ['unstarted', 'deleted'])
    await client.groups.ensure('people', group, { start: 'earliest', attemptsMax: 1 })
  await commit('2')
  await client.groups.alter('people', 'paused', { paused: true })
  await people.erase('ann', { now: true })
  await client.groups.ensure('people', 'later', { start: 'latest' })

  const groupsBehind = ['deleted', 'kafka', 'parked', 'paused', 'unstarted']
  await expect.poll(() => people.erasure('ann')).toMatchObject({ state: 'done', groupsBehind })
  await afterRemovals(client)
  expect(await people.erasure('ann')).toMatchObject({ state: 'done', groupsBehind })
  expect(await (await fetch(`${broker.url}/v1/topics/people`)).json()).toMatchObject({ groupsBehind })

  isDown = false
  await client.groups.alter('people', 'paused', { paused: false })
  await client.groups.retry('people', 'parked', { partition: 0, offset: 2 })
  await start('unstarted')
  await commit('3')
  await expect.poll(() => people.erasure('ann')).toMatchObject({ state: 'done', groupsBehind: ['deleted'] })
  expect(heard).toEqual(new Set(['healthy', 'paused', 'parked', 'unstarted']))
  await client.groups.delete('people', 'deleted')
  await expect.poll(() => people.erasure('ann')).toMatchObject({ state: 'none', groupsBehind: [] })
})

test('a tombstone waits for 30 days at most', async () => {
  await using broker = await startBroker({ topics: { people: SETTINGS, clock: SETTINGS } })
  await using client = connect(broker)
  const people = client.topic('people', { value: text })
  await client.groups.ensure('people', 'forgotten', { start: 'earliest' })
  await people.erase('ann', { now: true })
  await broker.advanceTime(29 * DAY_MS)
  await afterRemovals(client)
  expect((await people.latest('ann'))?.isTombstone).toBe(true)
  await broker.advanceTime(DAY_MS)
  await expect.poll(() => people.latest('ann')).toBeUndefined()
})
