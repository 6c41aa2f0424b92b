// @module-tag slow
/** Streams in the SDK when calls are lost, late or refused. The SDK for browsers is used where a test steps into `fetch`. */
import { generateKeyPairSync } from 'node:crypto'
import { type Broker, startBroker } from '@millrace/broker'
import * as sdk from '@millrace/client'
import { type Client, type ClientOptions, connect, json, type MillraceError, type Stream } from '@millrace/client/web'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'
import { AccessService, ClusterService, Permission, TopicService } from '../../../packages/proto/src/index.ts'
import { TcpProxy } from '../../../packages/testkit/src/index.ts'

const realFetch = fetch

let broker: Broker
let made = 0
beforeAll(async () => {
  broker = await startBroker({ topics: { chats: { partitions: 1, keys: true } }, settings: { readIdleMs: 100 } })
})
afterEach(() => void vi.restoreAllMocks())
afterAll(() => broker.close())

function newClient(options: ClientOptions = {}): Client {
  const client = connect(broker, { attemptTimeoutMs: 20_000, ...options })
  onTestFinished(() => client.close())
  return client
}

const streamOf = (client = newClient(), name = `s${made++}`): Stream<number> =>
  client.topic('chats', { value: json<number>() }).stream(name)
const valuesOf = ({ name }: Stream<number>) => valuesIn(streamOf(undefined, name).read())
const outcomes = (calls: readonly Promise<unknown>[]) =>
  Promise.all(
    calls.map(call =>
      call.then(
        () => 'ok',
        ({ code, outcome }: MillraceError) => `${code} ${outcome}`,
      ),
    ),
  )

async function valuesIn(read: AsyncIterable<sdk.StreamItem<number>>): Promise<number[]> {
  const values: number[] = []
  for await (const { value } of read) values.push(value)
  return values
}

type Fault = (send: () => Promise<Response>, signal: AbortSignal) => Promise<Response>

/** The next calls of a method meet these faults, one each. @returns counts its calls */
function inject(method: string, ...faults: readonly Fault[]): { count: number } {
  const calls = { count: 0 }
  vi.spyOn(globalThis, 'fetch').mockImplementation((url, init) => {
    const fault = String(url).endsWith(`/${method}`) ? faults[calls.count++] : undefined
    return fault?.(() => realFetch(url, { ...init, signal: null }), init!.signal!) ?? realFetch(url, init)
  })
  return calls
}

const loseRequest: Fault = () => Promise.reject(new TypeError('fetch failed'))
const loseAnswer =
  (meanwhile?: () => Promise<unknown>): Fault =>
  async (send, signal) => {
    await (await send()).arrayBuffer()
    await meanwhile?.()
    return loseRequest(send, signal)
  }

/** A call that stays on its way until `deliver`, also if its caller gives up. */
function heldCall() {
  const arrived = Promise.withResolvers<() => Promise<Response>>()
  const answer = Promise.withResolvers<Response>()
  const fault: Fault = (send, signal) => {
    signal.addEventListener('abort', () => answer.reject(signal.reason))
    arrived.resolve(send)
    return answer.promise
  }
  const deliver = async (): Promise<Response> => {
    const response = await (await arrived.promise)()
    answer.resolve(response)
    return response
  }
  return { fault, sent: arrived.promise, deliver }
}

test('appends that wait share a call', async () => {
  const chat = streamOf()
  const held = heldCall()
  const calls = inject('AppendToStream', held.fault)
  const first = chat.append(0)
  await held.sent
  await Promise.all([first, chat.append(1), chat.append(2), chat.close(3), held.deliver()])
  expect([calls.count, await valuesOf(chat)]).toEqual([2, [0, 1, 2, 3]])
})

test('an append and a closing are stored once, whatever is lost', async () => {
  const chat = streamOf()
  inject('AppendToStream', loseRequest, loseAnswer(), loseAnswer())
  await chat.append(1)
  const calls = inject('AppendToStream', loseAnswer())
  await chat.close(2)
  expect([calls.count, await valuesOf(chat)]).toEqual([2, [1, 2]])
})

test('a refusal after a lost answer does not say that nothing was stored', async () => {
  const chat = streamOf()
  await chat.create()
  inject(
    'AppendToStream',
    loseAnswer(() => streamOf(undefined, chat.name).delete()),
  )
  expect(await outcomes([chat.append(1)])).toEqual(['UNKNOWN_STREAM unknown'])
})

test('a deletion and a fork succeed when their answers are lost', async () => {
  const chat = streamOf()
  await chat.append(1)
  inject('CreateStream', loseAnswer())
  const fork = await chat.fork(`${chat.name}/fork`)
  expect(await valuesOf(fork)).toEqual([1])
  inject('DeleteStream', loseAnswer())
  await fork.delete()
  await expect(fork.describe()).rejects.toMatchObject({ code: 'UNKNOWN_STREAM' })
})

test('a time-out fails the appends behind it, and its call cannot overtake a later one', async () => {
  const chat = streamOf(newClient({ appendTimeoutMs: 1_500 }))
  await chat.append(0)
  const held = heldCall()
  inject('AppendToStream', held.fault)
  const first = chat.append(1)
  await held.sent
  expect(await outcomes([first, chat.append(2), chat.close()])).toEqual([
    'APPEND_TIMEOUT unknown',
    'APPEND_TIMEOUT not_stored',
    'APPEND_TIMEOUT not_stored',
  ])
  await chat.append(3)
  expect((await held.deliver()).ok).toBe(false)
  expect(await valuesOf(chat)).toEqual([0, 3])
})

test('a refused creation fails the appends behind it, and later ones go on', async () => {
  const chat = streamOf()
  await chat.create()
  expect(await outcomes([chat.create({ ttlMs: 60_000 }), chat.append(1)])).toEqual(
    Array(2).fill('STREAM_CONFLICT not_stored'),
  )
  await chat.append(2)
  expect(await valuesOf(chat)).toEqual([2])
})

test('a signal gives up its own value only', async () => {
  const chat = streamOf()
  const held = heldCall()
  inject('AppendToStream', held.fault)
  const abort = new AbortController()
  const { signal } = abort
  const sent = [chat.append(1, { signal }), chat.append(2)]
  await held.sent
  const waiting = [chat.append(3, { signal }), chat.append(4)]
  abort.abort()
  const all = outcomes([...sent, ...waiting, chat.append(5, { signal })])
  await held.deliver()
  expect(await all).toEqual(['CANCELLED unknown', 'ok', 'CANCELLED not_stored', 'ok', 'CANCELLED not_stored'])
  expect(await valuesOf(chat)).toEqual([1, 2, 4])
})

test('a client that cannot wait any longer settles each append with its own outcome', async () => {
  const client = newClient({ closeTimeoutMs: 10 })
  const chat = streamOf(client)
  const held = heldCall()
  inject('AppendToStream', held.fault)
  const first = chat.append(1)
  await held.sent
  const all = outcomes([first, chat.append(2)])
  await client.close()
  expect(await all).toEqual(['SHUTTING_DOWN unknown', 'SHUTTING_DOWN not_stored'])
})

test('a node without the service is named as too old', async () => {
  vi.spyOn(globalThis, 'fetch').mockImplementation((url, init) =>
    realFetch(String(url).replace('StreamService', 'LaterService'), init),
  )
  const chat = streamOf()
  for (const call of [() => chat.append(1), () => chat.describe(), () => chat.read({ live: true }).next()])
    await expect(call()).rejects.toMatchObject({
      code: 'UNSUPPORTED',
      outcome: 'not_stored',
      message: expect.stringContaining('upgrade all nodes'),
    })
})

test('calls that reach no node end after connectTimeoutMs', async () => {
  vi.spyOn(globalThis, 'fetch').mockRejectedValue(new TypeError('fetch failed'))
  const chat = streamOf(newClient({ connectTimeoutMs: 100 }))
  for (const call of [() => chat.describe(), () => chat.read({ live: true }).next()])
    await expect(call()).rejects.toMatchObject({ code: 'UNREACHABLE', message: expect.stringContaining(broker.url) })
})

test('appends go to the leader once it is found, also after it has changed', async () => {
  const nodes = await startMemoryNodes(3)
  const client = connect(nodes[0]!.url)
  onTestFinished(async () => {
    await client.close()
    await Promise.all(nodes.map(node => node.close()))
  })
  await client.topics.create('chats', { partitions: 1, replication: 3, keys: true })
  const chat = streamOf(client)
  const calls = vi.spyOn(globalThis, 'fetch')
  const appendedAt = async (): Promise<string> => {
    await chat.append(1)
    return new URL(String(calls.mock.calls.findLast(([url]) => String(url).endsWith('/AppendToStream'))![0])).origin
  }
  for (const toNode of [2, 3]) {
    await nodes[0]!.context.call(ClusterService.method.transferLeadership, { topic: 'chats', partition: 0, toNode })
    await expect.poll(appendedAt, { timeout: 10_000 }).toBe(nodes[toNode - 1]!.url)
  }
})

test('a token for streams alone is enough, and no call is refused for it', async () => {
  const [node] = await startMemoryNodes(1, { 'auth.enabled': true })
  onTestFinished(() => node!.close())
  await node!.context.call(TopicService.method.createTopic, { name: 'chats', config: { partitions: 1, keys: true } })
  const { publicKey, privateKey: key } = generateKeyPairSync('ed25519')
  const signerKey = Buffer.from(publicKey.export({ format: 'jwk' }).x!, 'base64url')
  const identity = { name: 'chat', grants: [{ permission: Permission.STREAM, topics: 'chats/*' }], signerKey }
  await node!.context.call(AccessService.method.createIdentity, { identity })
  const token = await sdk.signStreamToken({ key, signer: 'chat', topic: 'chats', prefix: 'ann/', allow: 'write' })
  await using client = connect(node!.url, { token })
  const calls = vi.spyOn(globalThis, 'fetch')
  const chat = streamOf(client, 'ann/1')
  await chat.close(1)
  expect(await valuesIn(chat.read())).toEqual([1])
  expect(calls.mock.calls.map(([url]) => String(url).split('/').at(-1))).toEqual(['AppendToStream', 'ReadStream'])
  expect(await outcomes([streamOf(client, 'bob/1').append(1)])).toEqual(['PERMISSION_DENIED not_stored'])
})

async function proxiedRead(entry: Pick<typeof sdk, 'connect'>, chat: Stream<number>) {
  const proxy = await TcpProxy.to(broker.address.port)
  const client = entry.connect(`http://127.0.0.1:${proxy.port}`, { routing: 'any', attemptTimeoutMs: 300 })
  onTestFinished(() => client.close().then(() => proxy.close()))
  const read = streamOf(client, chat.name).read({ from: 'earliest', live: true })
  await chat.append(1)
  expect((await read.next()).value?.value).toBe(1)
  return { proxy, client, read }
}

test.for([
  ['millrace', 'cut', sdk],
  ['millrace', 'stalled', sdk],
  ['millrace/web', 'cut', { connect }],
  ['millrace/web', 'stalled', { connect }],
] as const)('a read of %s goes on after its connection was %s', async ([, state, entry]) => {
  const chat = streamOf()
  const { proxy, client, read } = await proxiedRead(entry, chat)
  proxy.set(state)
  const rest = valuesIn(read)
  await chat.append(2)
  await expect.poll(() => client.status, { timeout: 10_000 }).toMatchObject({ state: 'reconnecting' })
  proxy.set('open')
  await chat.close(3)
  expect(await rest).toEqual([2, 3])
  expect(client.status.state).toBe('connected')
})

test.for(['deleted', 'replaced'])('a read fails if its stream was %s while it was away', async what => {
  const chat = streamOf()
  const { proxy, read } = await proxiedRead(sdk, chat)
  proxy.cut()
  await chat.delete()
  if (what === 'replaced') await Promise.all([chat.create(), chat.append(2), chat.append(3)])
  proxy.set('open')
  await expect(read.next()).rejects.toMatchObject({ code: 'UNKNOWN_STREAM' })
})
