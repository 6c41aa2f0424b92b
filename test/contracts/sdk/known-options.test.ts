/** Every call of the SDKs and of the embedded broker refuses options that it does not know, and takes `undefined` for those it does. */
import * as brokerEntry from '@millrace/broker'
import * as sdk from '@millrace/client'
import * as chats from '@millrace/client/ai'
import * as traces from '@millrace/client/opentelemetry'
import * as web from '@millrace/client/web'
import { firstValueFrom, mergeMap } from 'rxjs'
import { afterAll, beforeAll, describe, expect, expectTypeOf, test } from 'vitest'

const WRONG = { misspelt: 1 } as never
const wrongWith = (options: object): never => ({ ...options, misspelt: 1 }) as never
const RECORD = { partition: 0, offset: 0 }

let broker: brokerEntry.Broker
beforeAll(async () => {
  broker = await brokerEntry.startBroker({ topics: { t: { partitions: 1 } } })
})
afterAll(() => broker.close())

/** By the name of a function; behind a space, which of its arguments is wrong. */
type Calls = Readonly<Record<string, () => unknown>>

async function expectRefused(calls: Calls): Promise<void> {
  for (const [name, call] of Object.entries(calls)) {
    await expect((async () => await call())(), name).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringMatching(/^option misspelt of .+ does not exist; there are \w/),
    })
  }
}

/** A new function has to join the calls, or those that have no options. */
function expectAllNamed(object: object, calls: Calls, others: string): void {
  const isModule = Symbol.toStringTag in object
  const members = Object.getOwnPropertyDescriptors(isModule ? { ...object } : Object.getPrototypeOf(object))
  const named = new Set([...Object.keys(calls).map(name => name.split(' ')[0]), ...others.split(' '), 'constructor'])
  const functions = Object.keys(members).filter(
    name => typeof members[name]!.value === 'function' && /^[a-z]/.test(name),
  )
  expect(functions.filter(name => !named.has(name))).toEqual([])
}

async function walk(object: object, calls: Calls, others = ''): Promise<void> {
  expectAllNamed(object, calls, others)
  await expectRefused(calls)
}

describe.for([
  ['millrace', sdk],
  ['millrace/web', web],
] as const)('%s', ([, entry]) => {
  let client: sdk.Client
  let topic: sdk.Topic<string>
  beforeAll(() => {
    client = entry.connect(broker)
    topic = client.topic('t', { value: entry.text })
  })
  afterAll(() => client.close())

  test('functions', async () => {
    const calls = {
      connect: () => entry.connect(broker, WRONG),
      processEach: () => entry.processEach(() => {}, WRONG),
      values: () => entry.values(WRONG),
      signStreamToken: () => sdk.signStreamToken(WRONG),
    }
    await walk(entry, calls, 'json protobuf nullable defaultPartitioner')
    expect(() => entry.connect({ url: broker.url, token: 'abc' } as never)).toThrow('option token: connect() takes it')
  })

  test('a client', async () => {
    const calls = {
      topic: () => client.topic('t', wrongWith({ value: entry.text })),
      cluster: () => client.cluster(WRONG),
      writable: () => client.writable(WRONG),
      flush: () => client.flush(WRONG),
      appendAll: () => client.appendAll([], WRONG),
    }
    await walk(client, calls, 'close consume')
    const { flows } = client
    const flow = { topic: 't', id: 'a' }
    await walk(flows, {
      get: () => flows.get(flow, WRONG),
      list: () => flows.list('t', WRONG).next(),
      cancel: () => flows.cancel(flow, WRONG),
      finish: () => flows.finish(flow, WRONG),
    })
  })

  test('a topic', async () => {
    const calls = {
      append: () => topic.append(wrongWith({ value: 'x' })),
      'append of a record that was read': () => topic.append(wrongWith({ value: 'x', ...RECORD })),
      appendMany: () => topic.appendMany([], WRONG),
      'appendMany record': () => topic.appendMany([wrongWith({ value: 'x' })]),
      schedule: () => topic.schedule(wrongWith({ value: 'x', delayMs: 1 })),
      'schedule flow': () => topic.schedule(wrongWith({ id: 'a', value: 'x', after: { group: 'g', done: 1 } })),
      'schedule after': () => topic.schedule({ id: 'a', value: 'x', after: wrongWith({ group: 'g', done: 1 }) }),
      record: () => topic.record(wrongWith({ value: 'x' })),
      flush: () => topic.flush(WRONG),
      read: () => topic.read(wrongWith({ from: 'earliest' })),
      'read time': () => topic.read({ from: wrongWith({ time: 0 }) }),
      'read last': () => topic.read({ from: wrongWith({ last: 1 }) }),
      'read offset': () => topic.read({ from: wrongWith({ offset: 1 }), partitions: [0] }),
      'read key': () => topic.read({ key: 'k', from: wrongWith({ offset: 1 }) }),
      latest: () => topic.latest('k', WRONG),
      erase: () => topic.erase('k', WRONG),
      eraseAll: () => topic.eraseAll(wrongWith({ prefix: 'k' })),
      erasure: () => topic.erasure('k', WRONG),
      table: () => topic.table(WRONG),
      streams: () => topic.streams(WRONG).next(),
      observe: () => topic.observe(WRONG),
      'observe window': () => topic.observe({ window: WRONG }),
      'observe from': () => topic.observe({ from: wrongWith({ time: 0 }) }),
    }
    await walk(topic, calls, 'consume stream')
    const { schedules } = topic
    await walk(schedules, {
      cancel: () => schedules.cancel(wrongWith({ id: 'a' })),
      cancelAll: () => schedules.cancelAll(wrongWith({ prefix: 'a' })),
      list: () => schedules.list(WRONG).next(),
    })
  })

  test('a stream', async () => {
    const stream = topic.stream('s')
    await walk(stream, {
      create: () => stream.create(WRONG),
      append: () => stream.append('x', WRONG),
      close: () => stream.close(undefined, WRONG),
      delete: () => stream.delete(WRONG),
      erase: () => stream.erase(WRONG),
      describe: () => stream.describe(WRONG),
      fork: () => stream.fork('f', WRONG),
      read: () => stream.read(WRONG),
      observe: () => stream.observe(WRONG),
    })
  })

  test('topics', async () => {
    const { topics } = client
    await walk(topics, {
      ensure: () => topics.ensure('t', {}, WRONG),
      'ensure settings': () => topics.ensure('t', WRONG),
      create: () => topics.create('t', {}, WRONG),
      'create settings': () => topics.create('t', WRONG),
      alter: () => topics.alter('t', {}, WRONG),
      'alter settings': () => topics.alter('t', WRONG),
      list: () => topics.list(WRONG),
      describe: () => topics.describe('t', WRONG),
      delete: () => topics.delete('t', WRONG),
    })
    await expect(topics.ensure('t', 3 as never)).rejects.toThrow('are an object, not 3')
  })

  test('groups', async () => {
    const { groups } = client
    const plain = [
      'ensure',
      'describe',
      'openRecords',
      'pause',
      'resume',
      'retry',
      'drop',
      'takeBack',
      'releaseParked',
      'delete',
    ] as const
    await walk(groups, {
      ...Object.fromEntries(plain.map(name => [name, () => groups[name]('t', 'g', WRONG)])),
      'ensure start': () => groups.ensure('t', 'g', { start: wrongWith({ time: 0 }) }),
      list: () => groups.list('t', WRONG),
      allOpenRecords: () => groups.allOpenRecords('t', 'g', WRONG).next(),
      alter: () => groups.alter('t', 'g', {}, WRONG),
      'alter settings': () => groups.alter('t', 'g', WRONG),
      seek: () => groups.seek('t', 'g', 'latest', WRONG),
      'seek offset': () => groups.seek('t', 'g', wrongWith({ offset: 0 })),
      cancel: () => groups.cancel('t', 'g', RECORD, WRONG),
      retryNow: () => groups.retryNow('t', 'g', WRONG),
      pausedKeys: () => groups.pausedKeys('t', 'g', WRONG),
      find: () => groups.find('t', 'g', RECORD, WRONG),
      wait: () => groups.wait('t', 'g', RECORD, WRONG),
      follow: () => groups.follow('t', 'g', RECORD, WRONG).next(),
    })
  })
})

test('what only Node has: certificates, workers and deliveries', async () => {
  await using client = sdk.connect(broker)
  const topic = client.topic('t', { value: sdk.text })
  await expectRefused({
    tls: () => sdk.connect('https://127.0.0.1:7070', { tls: WRONG }),
    consume: () => topic.consume(wrongWith({ group: 'g' })),
    'consume of a client': () => client.consume([topic], wrongWith({ group: 'g' })),
  })
  const consumption = topic.consume({ group: 'g' })
  await walk(consumption, { run: () => consumption.run(() => {}, WRONG) })
  await topic.append({ value: 'x' })
  for (const name of ['ack', 'nack', 'release'] as const) {
    const settle = async (delivery: sdk.GroupDelivery<string>): Promise<void> =>
      await walk(delivery, { [name]: () => delivery[name](WRONG) }, 'nack release ack park pauseKey fail report')
    await firstValueFrom(topic.consume({ group: name }).pipe(mergeMap(settle)))
  }
})

test('millrace/opentelemetry', () => walk(traces, { openTelemetry: () => traces.openTelemetry(WRONG) }))

test('millrace/ai', async () => {
  await using client = sdk.connect(broker)
  await walk(chats, { createChats: () => chats.createChats(client, WRONG) })
  const own = chats.createChats(client).of('ann')
  const send = () => own.send(new Request(broker.url), () => new ReadableStream(), WRONG)
  await walk(own, { send }, 'resume stop messages follow')
})

test('millrace/broker, and with it millrace/testing', async () => {
  const { startBroker, loadConfig } = brokerEntry
  const config = {} as brokerEntry.NodeConfig
  const calls = {
    startBroker: () => startBroker(WRONG),
    'startBroker kafka': () => startBroker({ kafka: WRONG }),
    'startBroker topics': () => startBroker({ topics: { t: WRONG } }),
    loadConfig: () => loadConfig(WRONG),
    createBackup: () => brokerEntry.createBackup(WRONG),
    verifyBackup: () => brokerEntry.verifyBackup('', WRONG),
    restoreBackup: () => brokerEntry.restoreBackup('', config, WRONG),
    initNode: () => brokerEntry.initNode(config, WRONG),
    initCluster: () => brokerEntry.initCluster([], WRONG),
    initJoiningNode: () => brokerEntry.initJoiningNode(config, WRONG),
    initOrJoin: () => brokerEntry.initOrJoin(config, WRONG),
    serveNode: () => brokerEntry.serveNode(config, WRONG),
    acceptLoss: () => brokerEntry.acceptLoss(config, WRONG),
    recoverNode: () => brokerEntry.recoverNode(config, WRONG),
  }
  const ofTexts = 'formatAddress parseAddress formatDuration parseDuration formatSize parseSize nearestName'
  await walk(brokerEntry, calls, `${ofTexts} machineNodes newClusterId`)
})

/** Names of the options, also of those inside options, that may be absent and may not be `undefined`. */
type Strict<Options, Depth extends readonly 0[] = [0, 0, 0]> = Depth extends readonly [0, ...infer Rest extends 0[]]
  ? Options extends
      | string
      | AbortSignal
      | Date
      | Uint8Array
      | readonly unknown[]
      | sdk.Codec<never>
      | ((...all: never) => unknown)
    ? never
    : Options extends object
      ? {
          [Name in keyof Options]-?:
            | (undefined extends Options[Name]
                ? Record<Name, undefined> extends Pick<Options, Name>
                  ? never
                  : Name
                : never)
            | Strict<Options[Name], Rest>
        }[keyof Options]
      : never
  : never

/** The same for all arguments of all functions of an object. */
type StrictIn<Api> = {
  [Name in keyof Api]: Api[Name] extends (...given: infer Given) => unknown ? Strict<Given[number]> : never
}[keyof Api]

test('the types take undefined for every option', () => {
  type Topic = sdk.Topic<string>
  expectTypeOf<
    StrictIn<{ call(options: { inner?: { strict?: number } | undefined }): void }>
  >().toEqualTypeOf<'strict'>()
  expectTypeOf<StrictIn<Pick<typeof sdk, 'connect' | 'processEach' | 'values'>> | StrictIn<typeof traces>>().toBeNever()
  expectTypeOf<StrictIn<sdk.Client> | StrictIn<sdk.Client['topics']>>().toBeNever()
  // A key that is undefined by mistake must not pause or drop the records of all keys.
  expectTypeOf<StrictIn<sdk.Client['groups']>>().toEqualTypeOf<'key' | 'keyBytes'>()
  expectTypeOf<StrictIn<Topic> | StrictIn<Topic['schedules']> | StrictIn<sdk.GroupDelivery<string>>>().toBeNever()
  expectTypeOf<StrictIn<sdk.Stream<string>> | StrictIn<sdk.Flows>>().toBeNever()
  expectTypeOf<Strict<Omit<brokerEntry.StartBrokerOptions, 'log'> | brokerEntry.CreateBackupOptions>>().toBeNever()
})
