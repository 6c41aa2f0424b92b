/** Questions about plain appends, ids, schedules and tokens. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Appended, defaultPartitioner, json, LIMITS, MillraceError } from '@millrace/client'
import { Partitioners } from 'kafkajs'
import { createIdentity, tokenOf } from '../base/identities.ts'
import type { Question } from '../base/parts.ts'
import { named, readNames, readRecords, topicOf, type Value } from '../base/records.ts'
import { NODES, until } from '../base/stage.ts'
import { codeOf, newTopic } from './tools.ts'

/** So many at each node that one of them is always waiting for its answer. */
const WRITERS_PER_NODE = 4

/** Callers over HTTP repeat an append that has failed, so one that is stored must not fail. */
export const storedAppendsAreAnswered: Question = async stage => {
  await newTopic(stage, 'answered', { partitions: 3 })
  const failed = new Map<string, unknown>()
  let [count, isOver] = [0, false]
  const write = async (node: number): Promise<void> => {
    while (!isOver && !stage.resources.disposed) {
      if (stage.stopping?.node !== node) await sleep(5)
      else {
        const json = named(`append-${count++}`)
        await stage.http(node, '/v1/topics/answered/records', { json }).catch(error => {
          failed.set(json.name, error)
          return sleep(50)
        })
      }
    }
  }
  const writers = NODES.flatMap(node => Array.from({ length: WRITERS_PER_NODE }, () => write(node)))
  return {
    async after() {
      isOver = true
      await Promise.all(writers)
      const stored = await readNames(stage.client, 'answered')
      assert.notDeepEqual(stored, [])
      assert.deepEqual(
        stored.filter(name => failed.has(name)).map(name => `${name}: ${failed.get(name)}`),
        [],
      )
    },
  }
}

/** The programs `tokens` and `kafka` append during the event. Every offset of their topics has its record, from 0 on. */
export const offsetsAreDense: Question = async stage => ({
  async after() {
    for (const topic of ['guarded', 'kafka']) {
      const records = await readRecords(stage.client, topic)
      assert.notEqual(records.length, 0, `${topic} has no records`)
      for (const ofPartition of Map.groupBy(records, ({ partition }) => partition).values())
        assert.deepEqual(
          ofPartition.map(({ offset }) => offset),
          [...ofPartition.keys()],
        )
    }
  },
})

/** Within a minute, each node leads as many partitions as the others, give or take one. */
export const leadershipsSpread: Question = async stage => {
  await newTopic(stage, 'spread', { partitions: 9 })
  const isSpread = async (): Promise<boolean> => {
    const leaders = await stage.cluster.leaders('spread')
    const led = NODES.map(node => leaders.filter(leader => leader === node).length)
    return Math.max(...led) - Math.min(...led) <= 1
  }
  return { after: async () => void (await until('spread leaderships', isSpread, 1_000)) }
}

/** A partition continues where its log has ended, and new topics work. */
export const logsContinue: Question = async stage => {
  await (await newTopic(stage, 'quiet')).append({ value: named('before') })
  return {
    async after() {
      assert.equal((await topicOf(stage.connect(), 'quiet').append({ value: named('after') })).offset, 1)
      await (await newTopic(stage, 'later')).append({ value: named('new') })
      assert.deepEqual(await readNames(stage.client, 'quiet'), ['before', 'after'])
    },
  }
}

/** The request waits at the paused node, on a connection from before. */
export const readHasNewPartitions: Question = async stage => {
  await newTopic(stage, 'growing')
  const read = () => stage.http<{ value: Value }>(stage.victim.node, '/v1/topics/growing/records')
  await read()
  let answer: Promise<unknown>
  return {
    async during() {
      await stage.client.topics.alter('growing', { partitions: 2 })
      await topicOf(stage.connect(), 'growing').append({ partition: 1, value: named('new') })
      answer = read().then(
        records => records.map(({ value }) => value.name).join(),
        error => (error instanceof MillraceError && !error.retryable ? error.code : 'try again'),
      )
    },
    after: async () => assert.match(String(await answer), /^(new|try again)$/),
  }
}

export const appendsAreRefusedAndTrimsWork: Question = async stage => {
  await (await newTopic(stage, 'full')).append({ value: named('old') })
  return {
    async during() {
      const append = () => codeOf(stage.http(1, '/v1/topics/full/records', { json: named('new') }))
      await until('DISK_FULL', async () => (await append()) === 'DISK_FULL')
      await until('the trim', () => stage.http(1, '/v1/topics/full/records?partition=0&before=1', { method: 'DELETE' }))
      assert.deepEqual(await readNames(stage.client, 'full'), [])
    },
  }
}

export const largeRecordsAreRefused: Question = async stage => {
  const topic = await newTopic(stage, 'large')
  const value = named('large', 'x'.repeat(LIMITS.recordBytesMax))
  return {
    async during() {
      assert.equal(await codeOf(topic.append({ value })), 'RECORD_TOO_LARGE')
      assert.equal(await codeOf(topic.schedule({ value, delayMs: 0 })), 'RECORD_TOO_LARGE')
      assert.equal(await codeOf(stage.http(1, '/v1/topics/large/records', { json: value })), 'RECORD_TOO_LARGE')
      const producer = stage.kafka().producer({ createPartitioner: Partitioners.DefaultPartitioner })
      stage.resources.defer(() => producer.disconnect())
      await producer.connect()
      const sent = producer.send({ topic: 'large', messages: [{ value: JSON.stringify(value) }] })
      await assert.rejects(sent, { type: 'MESSAGE_TOO_LARGE' })
    },
  }
}

export const oldIdsAreForgotten: Question = async stage => {
  const topic = await newTopic(stage, 'old-ids')
  await topic.append({ id: 'one', value: named('old') })
  return {
    async after() {
      await stage.client.topics.delete('old-ids')
      await newTopic(stage, 'old-ids')
      await until('the new topic', () => topic.append({ id: 'one', value: named('new') }))
      assert.deepEqual(await readNames(stage.client, 'old-ids'), ['new'])
    },
  }
}

/** The record is there before the event, and its id is repeated at the victim. */
export const oldIdsStillCount: Question = async stage => {
  const first = await (await newTopic(stage, 'lasting-ids')).append({ id: 'one', key: 'k', value: named('first') })
  return {
    async after() {
      const path = '/v1/topics/lasting-ids/records?id=one&key=k'
      const [repeat] = await until('an answer', () =>
        stage.http<Appended>(stage.victim.node, path, { json: named('again') }),
      )
      assert.deepEqual([repeat!.offset, repeat!.duplicate], [first.offset, true])
    },
  }
}

/** The record waits in the topic of the program `tokens`, because events remove records only from the programs' topics. */
export const waitingRecordsStay: Question = async stage => {
  const topic = topicOf(stage.client, 'guarded')
  await topic.schedule({ id: 'tomorrow', value: named('tomorrow'), delayMs: 86_400_000 })
  return { after: async () => assert.equal(await topic.schedules.cancel({ id: 'tomorrow' }), true) }
}

/** A refusal of the schedule would be right too. */
export const schedulesFollowThePartitioner: Question = async stage => {
  await newTopic(stage, 'partitioned', { partitions: 2 })
  const partitioner = (key: Uint8Array, partitions: number) => (defaultPartitioner(key, partitions) + 1) % partitions
  const topic = stage.client.topic('partitioned', { value: json<Value>(), partitioner })
  return {
    async during() {
      const { partition } = await topic.append({ key: 'k', value: named('now') })
      await topic.schedule({ key: 'k', value: named('later'), delayMs: 1 })
      const find = async () => (await readRecords(stage.client, 'partitioned')).find(({ name }) => name === 'later')
      assert.equal((await until('the scheduled record', find)).partition, partition)
    },
  }
}

export const everyWayNeedsThePermission: Question = async stage => {
  await newTopic(stage, 'open')
  await newTopic(stage, 'closed')
  await createIdentity(stage, 1, 'visitor', 'open')
  const [token, value] = [tokenOf('visitor'), named('forbidden')]
  const client = stage.connect({ token })
  const [open, closed] = [topicOf(client, 'open'), topicOf(client, 'closed')]
  return {
    async during() {
      await open.append({ value })
      const ways = [
        () => closed.append({ value }),
        () => closed.schedule({ value, delayMs: 1 }),
        () => client.appendAll([open.record({ value }), closed.record({ value })]),
        () => open.append({ value, partOf: { topic: 'closed', id: 'flow' } }),
        () => stage.http(1, '/v1/topics/closed/records', { json: value, token }),
      ]
      for (const way of ways) assert.equal(await codeOf(way()), 'PERMISSION_DENIED', String(way))
      const producer = stage.kafka(token).producer({ createPartitioner: Partitioners.DefaultPartitioner })
      stage.resources.defer(() => producer.disconnect())
      await producer.connect()
      const sent = producer.send({ topic: 'closed', messages: [{ value: 'forbidden' }] })
      await assert.rejects(sent, /authoriz/i)
    },
  }
}
