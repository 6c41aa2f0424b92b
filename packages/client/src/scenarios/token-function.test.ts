// @module-tag slow
// The option token as a function that returns a promise, which may be slow, be rejected, or never settle.
import { inspect } from 'node:util'
import { MillraceError } from '@millrace/record'
import { firstValueFrom } from 'rxjs'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { type Client, type ConnectOptions, connect, text } from '../index.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import { connect as connectWeb } from '../web.ts'

const PATIENT = { closeTimeoutMs: 50, appendTimeoutMs: 600_000, connectTimeoutMs: 600_000, attemptTimeoutMs: 600_000 }
const hang = (): Promise<string> => new Promise(() => {})
const away = (): Promise<string> =>
  Promise.reject(new TypeError('no secret for you', { cause: { code: 'ECONNREFUSED' } }))

let cluster: FakeCluster
let token: () => Promise<string>
let asked: number
const opened: Client[] = []

afterEach(async () => {
  await Promise.all(opened.splice(0).map(client => client.close()))
  await cluster[Symbol.asyncDispose]()
})

const orders = (client: Client) => client.topic('orders', { value: text })

function accept(valid: string): void {
  cluster.access = ({ authorization }) =>
    authorization === `Bearer ${valid}` ? undefined : new MillraceError('UNAUTHENTICATED', 'it has ended')
}

/**
 * Gives each request a new token. The next `count` tokens that are sent to `method` expire before they arrive.
 * @param shiftMs is added to the time of expiry that the node reports
 */
function expireOnTheWay(method: string, count: number, shiftMs = 0): void {
  const expireTimes = new Map<string | null | undefined, number>()
  token = async () => {
    const name = `token-${asked}`
    const expireTime = Date.now() + 1
    expireTimes.set(`Bearer ${name}`, expireTime + shiftMs)
    await vi.waitUntil(() => Date.now() >= expireTime, { interval: 1, timeout: PATIENT.attemptTimeoutMs })
    return name
  }
  let left = count
  cluster.access = call => {
    const expireTime = expireTimes.get(call.authorization)
    if (expireTime === undefined || !call.method.startsWith(method) || left-- <= 0) return undefined
    return new MillraceError('UNAUTHENTICATED', 'it has expired', { details: { expireTime } })
  }
}

async function askedAgain(times = 1): Promise<void> {
  const before = asked
  await expect.poll(() => asked, { interval: 5 }).toBeGreaterThanOrEqual(before + times)
}

async function stored(client: Client): Promise<string[]> {
  const values: string[] = []
  for await (const { records } of orders(client).read({ from: 'earliest' }))
    values.push(...records.map(({ value }) => value))
  return values
}

describe.each([
  ['Node', connect, {}],
  ['Node with unary appends', connect, { routing: 'any' }],
  ['browsers', connectWeb, {}],
] as const)('in %s', (platform, connectTo, own) => {
  beforeEach(async () => {
    cluster = await FakeCluster.start({ orders: 1 }, { http1: platform === 'browsers' })
    token = async () => 'first'
    asked = 0
    accept('first')
  })

  function open(options: ConnectOptions = {}): Client {
    const ask = (): Promise<string> => {
      asked++
      return token()
    }
    const client = connectTo(cluster.urls, { ...PATIENT, ...own, ...options, token: ask })
    opened.push(client)
    return client
  }

  test('appends and reads outlast a provider that is away, and keep their order', async () => {
    const client = open()
    const topic = orders(client)
    await topic.append({ value: 'a' })
    const read = topic.read({ from: 'earliest', live: true })
    await read.next()
    const next = read.next()
    token = away
    accept('second')
    const appends: Promise<unknown>[] = []
    for (const value of ['b', 'c', 'd']) {
      appends.push(topic.append({ value }))
      await askedAgain(2)
    }
    await expect.poll(() => client.status).toMatchObject({ reason: expect.stringContaining('ECONNREFUSED') })
    token = async () => 'second'
    await Promise.all(appends)
    expect((await next).value?.records.at(0)?.value).toBe('b')
    expect(await stored(client)).toEqual(['a', 'b', 'c', 'd'])
  })

  test('a rejection fails a single call as not stored and retryable, without what it says', async () => {
    token = away
    const client = open()
    const error = await client.topics.delete('orders').catch((reason: unknown) => reason)
    expect(error).toMatchObject({ code: 'UNAUTHENTICATED', outcome: 'not_stored', retryable: true })
    expect(String(error)).toContain('rejects with TypeError (ECONNREFUSED)')
    expect(inspect(error, { depth: 20, customInspect: false })).not.toContain('secret')
    expect(asked).toBe(1)
    expect(client.status.state).toBe('idle')
  })

  test('a MillraceError that is not retryable ends appends and reads with its message', async () => {
    token = () => Promise.reject(new MillraceError('UNAUTHENTICATED', `sign in again: millrace_${'a'.repeat(43)}`))
    const topic = orders(open())
    const refused = { code: 'UNAUTHENTICATED', message: expect.stringMatching(/sign in again: \(a token\)$/) }
    await expect(topic.append({ value: 'a' })).rejects.toMatchObject({ ...refused, outcome: 'not_stored' })
    await expect(firstValueFrom(topic.observe())).rejects.toMatchObject(refused)
  })

  test('a promise that never settles ends with the attempt, and the function is asked again', async () => {
    token = hang
    const client = open({ attemptTimeoutMs: 500 })
    const append = orders(client).append({ value: 'a' })
    await expect(client.topics.create('new')).rejects.toMatchObject({
      code: 'UNAUTHENTICATED',
      outcome: 'not_stored',
      message: expect.stringContaining('has not answered within attemptTimeoutMs'),
    })
    token = async () => 'first'
    await append
  })

  test('a signal and close() end calls that wait for their token as not stored', async () => {
    const client = open()
    token = hang
    const stream = orders(client).stream('chat')
    const controller = new AbortController()
    const { signal } = controller
    const cancelled = expect(client.topics.delete('orders', { signal })).rejects.toMatchObject({
      code: 'CANCELLED',
      outcome: 'not_stored',
    })
    const closed = [client.topics.delete('orders'), stream.append('a')].map(call =>
      expect(call).rejects.toMatchObject({ code: 'SHUTTING_DOWN', outcome: 'not_stored' }),
    )
    await expect.poll(() => asked).toBe(3)
    controller.abort()
    await cancelled
    await client.close()
    await Promise.all(closed)
  })

  // A stream of appends has its token before it takes a batch.
  test.each(platform === 'Node' ? [] : ['APPEND_TIMEOUT', 'SHUTTING_DOWN'])(
    'a batch that waits for its token until %s is not stored, and is never sent',
    async code => {
      const client = open(code === 'APPEND_TIMEOUT' ? { appendTimeoutMs: 1_000 } : {})
      await orders(client).append({ value: 'a' })
      const late = Promise.withResolvers<string>()
      token = () => late.promise
      const failed = expect(orders(client).append({ value: 'b' })).rejects.toMatchObject({
        code,
        outcome: 'not_stored',
      })
      await askedAgain()
      if (code === 'SHUTTING_DOWN') await client.close()
      await failed
      late.resolve('first')
      const other = code === 'SHUTTING_DOWN' ? open() : client
      await orders(other).append({ value: 'c' })
      expect(await stored(other)).toEqual(['a', 'c'])
    },
  )

  test('a call whose token is refused is repeated once, with the new one', async () => {
    const tokens = ['ended', 'first', 'ended', 'also-ended', 'first']
    token = async () => tokens.shift()!
    const client = open()
    await client.topics.list()
    await expect(client.topics.list()).rejects.toMatchObject({ code: 'UNAUTHENTICATED', message: 'it has ended' })
  })

  test.each(['TopicService', 'LogService.Append', 'LogService.Read'])(
    'tokens that expire on the way to %s are replaced, also several in a row',
    async method => {
      expireOnTheWay(method, 4)
      const client = open()
      const states = new Set<string>()
      client.status$.subscribe(({ state }) => states.add(state))
      await orders(client).append({ value: 'a' })
      expect(await stored(client)).toEqual(['a'])
      expect(states).not.toContain('reconnecting')
    },
  )

  test('a call that outlasts each of its tokens ends as retryable', async () => {
    expireOnTheWay('TopicService', Number.POSITIVE_INFINITY)
    await expect(open().topics.delete('orders')).rejects.toMatchObject({
      code: 'UNAUTHENTICATED',
      outcome: 'not_stored',
      retryable: true,
      message: expect.stringContaining('outlasted 5 tokens'),
    })
  })

  test.each([
    ['before they were requested', -3_600_000],
    ['only by the clock of the node', 3_600_000],
  ])('two tokens that have expired %s end calls and reads', async (_when, shiftMs) => {
    const refused = { message: 'it has expired', retryable: false }
    expireOnTheWay('TopicService', 2, shiftMs)
    await expect(open().topics.delete('orders')).rejects.toMatchObject(refused)
    expireOnTheWay('LogService.Read', 2, shiftMs)
    await expect(stored(open())).rejects.toMatchObject(refused)
  })

  test.each(['throws', 'rejects'])('a function that %s when it gets an argument is asked without one', async how => {
    const tokens = ['ended', 'first']
    const next = (scope = 'orders'): string | undefined => (scope.startsWith('orders') ? tokens.shift() : undefined)
    const ask = how === 'throws' ? next : async (scope?: string) => next(scope)
    await using client = connectTo(cluster.urls, { ...PATIENT, ...own, token: ask as () => string })
    expect(await client.topics.list()).toHaveLength(1)
  })

  test('a call that may have had its effect is not repeated', async () => {
    cluster.access = () => new MillraceError('UNAUTHENTICATED', 'too late', { outcome: 'unknown' })
    await expect(open().topics.list()).rejects.toMatchObject({ message: 'too late' })
    expect(asked).toBe(1)
  })

  test('nor is one with the token of an identity, which older nodes may refuse after its effect', async () => {
    const tokens = [`millrace_${'a'.repeat(43)}`, 'first']
    token = async () => tokens.shift()!
    await expect(open().topics.list()).rejects.toMatchObject({ message: 'it has ended' })
  })

  test('a batch that meets the end of the token is not stored', async () => {
    const topic = orders(open())
    await topic.append({ value: 'a' })
    accept('second')
    await expect(topic.append({ value: 'b' })).rejects.toMatchObject({ code: 'UNAUTHENTICATED', outcome: 'not_stored' })
  })

  test('a read ends where each new token is refused as well', async () => {
    token = async () => `token-${asked}`
    cluster.access = ({ method }) =>
      method.startsWith('LogService.Read') ? new MillraceError('UNAUTHENTICATED', 'wrong audience') : undefined
    await expect(stored(open())).rejects.toMatchObject({ code: 'UNAUTHENTICATED', message: 'wrong audience' })
  })
})
