/** Tables of both SDKs, against a broker in this process. */
import { type Broker, startBroker } from '@millrace/broker'
import * as sdk from '@millrace/client'
import * as web from '@millrace/client/web'
import { firstValueFrom, lastValueFrom, take, toArray } from 'rxjs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'

const value = sdk.nullable(sdk.json<number>())

let broker: Broker
let made = 0
beforeAll(async () => {
  broker = await startBroker()
})
afterAll(() => broker.close())

describe.for([
  ['millrace', sdk],
  ['millrace/web', web],
] as const)('%s', ([, entry]) => {
  let client: sdk.Client
  beforeAll(() => {
    client = entry.connect(broker)
  })
  afterAll(() => client.close())

  async function newTopic(partitions = 1, keys = false): Promise<sdk.Topic<number | null>> {
    const name = `t${made++}`
    await client.topics.create(name, { partitions, keys })
    return client.topic(name, { value })
  }

  test('has caught up when it is there, and follows', async () => {
    const topic = await newTopic(3)
    const rows = [
      ['a', 1],
      ['b', 2],
      ['a', 3],
      ['b', null],
      [null, 4],
    ] as const
    await topic.appendMany(rows.map(([key, value]) => ({ key, value })))
    using table = await topic.table()
    expect(table).toBeInstanceOf(Map)
    expect([[...table], table.size, table.get('a'), table.has('b')]).toEqual([[['a', 3]], 1, 3, false])
    const changes = lastValueFrom(table.changes$.pipe(take(3), toArray()))
    for (const value of [5, null, null, 0]) await topic.append({ key: 'a', value })
    expect((await changes).map(({ previous, value }) => [previous, value])).toEqual([
      [3, 5],
      [5, undefined],
      [undefined, 0],
    ])
    expect(() => (table as unknown as Map<string, number>).set('a', 1)).toThrow('read-only')
  })

  test('takes keys that are bytes', async () => {
    const topic = client.topic((await newTopic()).name, { key: sdk.bytes, value })
    await topic.appendMany([0x80, 0x81, 0x80].map((byte, i) => ({ key: Uint8Array.of(byte), value: i })))
    using table = await topic.table()
    expect([table.size, table.get(Uint8Array.of(0x80))]).toEqual([2, 2])
    expect([...table.keys()].map(key => key.buffer.byteLength)).toEqual([1, 1])
  })

  test('has for a key in several partitions what latest gives', async () => {
    const topic = await newTopic(3, true)
    const keys = ['a', 'b', 'c', 'd', 'e', 'f']
    using before = await topic.table()
    for (let round = 0; round < 3; round++) {
      await topic.appendMany(
        keys.map((key, i) => ({ key, partition: (i + round) % 3, value: round === 2 && i < 3 ? null : round })),
      )
    }
    await topic.appendMany([0, 1, 2].map(partition => ({ key: 'tie', partition, value: partition })))
    const newest = await Promise.all([...keys, 'tie'].map(key => topic.latest(key)))
    const expected = new Map(newest.filter(last => !last!.isTombstone).map(last => [last!.key, last!.value]))
    using after = await topic.table()
    expect(new Map(after)).toEqual(expected)
    await expect.poll(() => new Map(before)).toEqual(expected)
  })

  test('fails above keysMax, at the start or later, and then every look at it does', async () => {
    const topic = await newTopic()
    const full = { code: 'BUFFER_FULL', retryable: false, message: expect.stringContaining('keysMax') }
    await topic.appendMany(['a', 'b', 'a'].map(key => ({ key, value: 1 })))
    await expect(topic.table({ keysMax: 1 })).rejects.toMatchObject(full)
    using table = await topic.table({ keysMax: 2 })
    await topic.append({ key: 'c', value: 1 })
    await expect(firstValueFrom(table.changes$)).rejects.toMatchObject(full)
    for (const look of [() => table.get('a'), () => table.size, () => [...table]]) expect(look).toThrow('keysMax')
  })

  test('fails on a value that cannot be decoded, unless somebody takes it', async () => {
    const topic = await newTopic()
    await client.topic(topic.name, { value: sdk.text }).appendMany(['1', '{'].map(value => ({ key: 'a', value })))
    await expect(topic.table()).rejects.toMatchObject({ code: 'UNDECODABLE', details: { offset: 1 } })
    const offsets: number[] = []
    using table = await topic.table({ undecodable: ({ offset }) => offsets.push(offset) })
    expect([offsets, table.get('a')]).toEqual([[1], 1])
  })

  test('fails with its topic', async () => {
    await expect(client.topic('none', { value }).table()).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC' })
    const topic = await newTopic()
    await expect(topic.table({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'CANCELLED' })
  })

  test.for(['close', 'signal', 'client'])('ends by %s, and keeps what it has', async end => {
    const { name } = await newTopic()
    await using own = entry.connect(broker)
    const topic = own.topic(name, { value })
    await topic.append({ key: 'a', value: 1 })
    const abort = new AbortController()
    const table = await topic.table({ signal: abort.signal })
    const changes = lastValueFrom(table.changes$.pipe(toArray()))
    if (end === 'close') table.close()
    else if (end === 'signal') abort.abort()
    else await own.close()
    expect([await changes, table.get('a')]).toEqual([[], 1])
  })
})
