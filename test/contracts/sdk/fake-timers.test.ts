// Applications fake timers in tests that use an in-memory broker. The broker must keep working meanwhile.
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, processEach, text, values } from '@millrace/client'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'

let broker: Broker
let client: Client

beforeEach(async () => {
  broker = await startBroker({ topics: { t: { partitions: 2 } } })
  client = connect(broker)
})
afterEach(async () => {
  vi.useRealTimers()
  await client.close()
  await broker.close()
})

type Faked = NonNullable<NonNullable<Parameters<typeof vi.useFakeTimers>[0]>['toFake']>

// Jest also fakes nextTick, but only in a `process` object that just the test sees. Vitest has no such object.
const ALL: Faked = ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'setImmediate', 'clearImmediate']

describe.each([
  ['the default of Vitest', undefined],
  ['the default of Jest', { toFake: [...ALL, 'Date', 'performance', 'hrtime', 'queueMicrotask'] satisfies Faked }],
])('with %s', (_, config) => {
  test('everything works, also after a jump in time', async () => {
    const topic = client.topic('t', { value: text })
    await topic.append({ value: '0', partition: 0 })
    vi.useFakeTimers(config)
    const seen: string[] = []
    const live = topic
      .observe({ from: 'earliest' })
      .pipe(values())
      .subscribe(value => seen.push(value))
    await topic.append({ value: '1', partition: 0 })
    await expect.poll(() => seen).toEqual(['0', '1'])
    vi.advanceTimersByTime(3_600_000)
    await topic.append({ value: '2', partition: 0 })
    await expect.poll(() => seen).toEqual(['0', '1', '2'])
    live.unsubscribe()
    const handled: string[] = []
    const all = topic.observe({ from: { last: 2 }, live: false })
    await new Promise<void>((resolve, reject) => {
      const handle = processEach<string, string>(({ value }) => handled.push(value))
      all.pipe(handle).subscribe({ complete: resolve, error: reject })
    })
    expect(handled).toEqual(['1', '2'])
    expect(await client.topics.create('another', { partitions: 1 })).toMatchObject({ name: 'another' })
    await client.flush()
    await client.close()
    await broker.close()
  })

  test('a stream is written and read', async () => {
    await client.topics.create('chats', { partitions: 1, keys: true })
    vi.useFakeTimers(config)
    const stream = client.topic('chats', { value: text }).stream('answer')
    await stream.append('Hello')
    await stream.close()
    expect(await Array.fromAsync(stream.read(), ({ value }) => value)).toEqual(['Hello'])
  })

  test('a broker that is started with fake timers', async () => {
    vi.useFakeTimers(config)
    await using late = await startBroker({ topics: { t: { partitions: 1 } } })
    await using own = connect(late)
    expect(await own.topic('t', { value: text }).append({ value: 'x' })).toMatchObject({ offset: 0 })
  })
})
