/** Nothing overtakes a running handler of its key, whichever way its worker gives up on it. */
import { once } from 'node:events'
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net'
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, type ConsumeOptions, connect, processEach, type Topic, text } from '@millrace/client'
import { tap } from 'rxjs'
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'

const GROUP = { group: 'g', backoffMinMs: 1, backoffMaxMs: 1, logFailures: false }

let broker: Broker
let client: Client
let jobs: Topic<string>
/** The client of the handler that ignores its signal. */
let old: Client
let events: string[]
let started: PromiseWithResolvers<AbortSignal>
let end: PromiseWithResolvers<void>

beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1 }, idle: { partitions: 1 } } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: text })
  old = connect(broker, { closeTimeoutMs: 20 })
  events = []
  started = Promise.withResolvers()
  end = Promise.withResolvers()
  await jobs.appendMany(['first', 'second'].map(value => ({ key: 'k', value })))
})
afterEach(async () => {
  end.resolve()
  await Promise.all([old.close(), client.close()])
  await broker.close()
})

/** Its first call lasts until the test ends it. */
async function handle({ value }: { readonly value: string }, signal: AbortSignal): Promise<void> {
  const isSlow = events.length === 0
  events.push(value)
  if (!isSlow) return
  started.resolve(signal)
  await end.promise
  events.push('slow handler ends')
}

const partition = async () => (await client.groups.describe('jobs', 'g')).partitions[0]!
const consume = (options: Partial<ConsumeOptions>) =>
  old.topic('jobs', { value: text }).consume({ ...GROUP, ...options })
const run = (options: Partial<ConsumeOptions>) => consume(options).run((record, { signal }) => handle(record, signal))

async function signalFired(): Promise<void> {
  const signal = await started.promise
  if (!signal.aborted) await once(signal, 'abort')
}

/** Starts another worker, and ends the slow handler once the leader has had its chance to hand out the key. */
async function expectKeyToWait(expected = ['first', 'second']): Promise<void> {
  await jobs.consume({ group: 'g' }).run((record, { signal }) => handle(record, signal)).ready
  await jobs.append({ value: 'marker' })
  const hasOrder = (await client.groups.describe('jobs', 'g')).order !== 'partition'
  if (hasOrder) await expect.poll(() => events).toContain('marker')
  expect(await partition()).toMatchObject({ waiting: 0 })
  expect(events.filter(event => event !== 'marker')).toEqual(['first'])
  end.resolve()
  await expect.poll(partition).toMatchObject({ unsettled: 0 })
  const [, ...later] = events.filter(event => event !== 'marker')
  expect(later[0]).toBe('slow handler ends')
  expect(later.slice(1).sort()).toEqual(expected)
}

const WAYS: Record<string, (options: Partial<ConsumeOptions>) => Promise<void>> = {
  'a timeout': async options => {
    run({ ...options, timeoutMs: 20 })
    await signalFired()
  },
  'a timeout and stop()': async options => {
    await using _worker = run({ ...options, timeoutMs: 20 })
    await signalFired()
  },
  'a timeout and close()': async options => {
    run({ ...options, timeoutMs: 20 })
    await signalFired()
    await old.close()
  },
  'close()': async options => {
    run(options)
    await started.promise
    await old.close()
  },
  'stop() with stopGraceMs, and close()': async options => {
    const worker = run({ ...options, stopGraceMs: 1 })
    await started.promise
    const stopped = worker.stop()
    await signalFired()
    await Promise.all([old.close(), stopped])
  },
  'abandon()': async options => {
    const worker = run(options)
    await started.promise
    await worker.abandon()
  },
  'the end of a subscription': async options => {
    const subscription = consume(options).pipe(processEach(handle)).subscribe()
    await started.promise
    subscription.unsubscribe()
  },
  'close() of a subscription that settles by hand': async options => {
    consume(options).subscribe(
      delivery => void handle(delivery.record, delivery.signal).then(() => void delivery.ack()),
    )
    await started.promise
    await old.close()
  },
}

describe.each([
  ['the order key', {}],
  ['the order partition', { order: 'partition' }],
  ['keyConcurrency', { order: 'none', keyConcurrency: 1 }],
] as const)('with %s', (_, options) => {
  test.each(Object.keys(WAYS))('a handler keeps its key after %s', async way => {
    await WAYS[way]!(options)
    await expectKeyToWait()
  })
})

test('a handler of several topics keeps its key after close()', async () => {
  const topics = ['idle', 'jobs'].map(name => old.topic(name, { value: text }))
  old.consume(topics, GROUP).run((record, { signal }) => handle(record, signal))
  await started.promise
  await old.close()
  await expectKeyToWait()
})

test.each(['a timeout', 'close()'])('a cancelled handler keeps its key after %s', async way => {
  run(way === 'a timeout' ? { timeoutMs: 20 } : {})
  await (way === 'a timeout' ? signalFired() : started.promise)
  await client.groups.cancel('jobs', 'g', { partition: 0, offset: 0 })
  await signalFired()
  await old.close()
  await expectKeyToWait(['second'])
})

test('a closed client reconnects for the key that it keeps', async () => {
  const sockets: Socket[] = []
  const proxy = createServer(socket => {
    const node = createConnection(Number(new URL(broker.url).port), '127.0.0.1')
    sockets.push(socket, node)
    for (const side of [socket, node]) side.on('error', () => side.destroy())
    socket.pipe(node).pipe(socket)
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void proxy.close())
  old = connect(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`, { routing: 'any', closeTimeoutMs: 20 })
  await WAYS['close()']!({})
  for (const socket of sockets.splice(0)) socket.destroy()
  await expect.poll(() => sockets).not.toEqual([])
  await expect.poll(partition).toMatchObject({ members: [{ connected: true, handedOut: 1 }] })
  await expectKeyToWait()
})

test('a timed-out handler frees its key by a settlement of its own, and learns the outcome', async () => {
  const parked = Promise.withResolvers<boolean>()
  consume({ attemptsMax: 1, timeoutMs: 20 }).run(async (_, delivery) => {
    await once(delivery.signal, 'abort')
    await delivery.nack()
    parked.resolve(delivery.parked)
  })
  expect(await parked.promise).toBe(true)
})

test('without an order or a limit, a timed-out handler holds up nothing', async () => {
  run({ order: 'none', timeoutMs: 20 })
  await expect.poll(() => events.toSorted()).toEqual(['first', 'first', 'second'])
})

test('a subscription that ends gives back the records whose handlers have not started', async () => {
  await jobs.append({ key: 'other', value: 'unstarted' })
  const delivered = Promise.withResolvers<void>()
  const deliveries = consume({}).pipe(tap(({ record }) => record.value === 'unstarted' && delivered.resolve()))
  const subscription = deliveries.pipe(processEach(handle)).subscribe()
  await delivered.promise
  subscription.unsubscribe()
  jobs.consume({ group: 'g' }).run((record, { signal }) => handle(record, signal))
  await expect.poll(() => events).toEqual(['first', 'unstarted'])
})
