// @module-tag slow
/** Programs whose tokens of a provider end every two seconds, against real nodes. Open calls end with each of them. */
import { startBroker } from '@millrace/broker'
import { type Client, type ClientStatus, connect, json, type Topic } from '@millrace/client'
import { connect as connectWeb } from '@millrace/client/web'
import { TestProvider } from '@millrace/test-provider'
import { lastValueFrom } from 'rxjs'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { startCluster, type TestCluster } from '../../../packages/testkit/src/index.ts'
import '../../end-to-end/base/without-turbofan.mjs'

const LONG = { timeout: 60_000 }
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f']
const value = json<number>()

let provider: TestProvider
beforeAll(async () => {
  provider = await TestProvider.start()
})
afterAll(() => provider.close())

function settings(): Record<string, unknown> {
  const permissions = [{ when: { sub: 'ada' }, allow: ['administer'] }]
  const openid = { issuer: provider.issuer, audience: 'millrace', clockToleranceMs: 0, permissions }
  return { 'auth.enabled': true, 'auth.openid': openid, readIdleMs: 200 }
}

/** Keeps each token until its very end, so that tokens expire on the way on a fast machine too. */
class Tokens {
  count = 0
  isAway = false
  #token = ''
  #endMs = 0

  readonly get = async (): Promise<string> => {
    if (Date.now() < this.#endMs) return this.#token
    if (this.isAway) throw new TypeError('fetch failed')
    this.#endMs = 1_000 * (Math.floor(Date.now() / 1_000) + 3)
    this.#token = provider.token({ exp: this.#endMs / 1_000 })
    this.count++
    return this.#token
  }

  /** Resolves when the token of this moment has ended. */
  async ended(): Promise<void> {
    const endMs = this.#endMs
    await vi.waitUntil(() => Date.now() > endMs, LONG)
  }
}

type ByKey = Record<string, number[]>
const byKey = (): ByKey => Object.fromEntries(KEYS.map(key => [key, []]))

async function stored(topic: Topic<number>): Promise<ByKey> {
  const found = byKey()
  for await (const { records } of topic.read({ from: 'earliest' }))
    for (const { key, value } of records) found[key!]!.push(value)
  return found
}

/** Does everything at once while three tokens end, and compares what was sent with what has arrived. */
async function expectNobodyNotices(client: Client, tokens: Tokens, name: string, worker: Client = client) {
  for (const topic of ['jobs', 'done', 'atomic', 'chats'])
    await client.topics.create(`${name}.${topic}`, { partitions: 3, keys: true })
  const topic = (suffix: string, of: Client = client): Topic<number> => of.topic(`${name}.${suffix}`, { value })
  const jobs = topic('jobs')
  const chat = topic('chats').stream('chat')
  const [sent, read, observed, handled, atomic] = [byKey(), byKey(), byKey(), byKey(), byKey()]
  const [said, heard, attempts] = [[] as number[], [] as number[], new Set<number>()]
  let isOver = false

  using table = await jobs.table()
  const reading = jobs.read({ from: 'earliest', live: true })
  const readAll = async (): Promise<void> => {
    for await (const { records } of reading) for (const { key, value } of records) read[key!]!.push(value)
  }
  const observing = Promise.withResolvers<never>()
  const observation = jobs.observe({ from: 'earliest' }).subscribe({
    next(delivery) {
      observed[delivery.record.key!]!.push(delivery.record.value)
      delivery.ack()
    },
    error: observing.reject,
  })
  await using working = topic('jobs', worker)
    .consume({ group: 'work', concurrency: KEYS.length, deathsMax: 1 })
    .run(async ({ key, value }, delivery) => {
      handled[key!]!.push(value)
      attempts.add(delivery.attempt)
      if (key === 'a' && value < 2) await tokens.ended()
      if (delivery.signal.aborted) throw delivery.signal.reason
      await delivery.ack({ append: [topic('done', worker).record({ key, value })] })
    })
  // A real program does something between its writes. Without that, the worker would need long to catch up.
  const repeat = async (write: () => Promise<unknown>): Promise<void> => {
    while (!isOver) await Promise.all([write(), new Promise(resolve => setTimeout(resolve, 100))])
  }
  const next = (values: number[]): number => values.push(values.length) - 1
  const hear = async (): Promise<void> => {
    for await (const item of chat.read({ live: true })) heard.push(item.value)
  }
  const written = Promise.all([
    repeat(() => Promise.all(KEYS.map(key => jobs.append({ key, value: next(sent[key]!) })))),
    repeat(() => client.appendAll(KEYS.map(key => topic('atomic').record({ key, value: next(atomic[key]!) })))),
    repeat(() => chat.append(next(said))).then(() => chat.close()),
    repeat(() => jobs.latest('a')),
    hear(),
  ])
  const readDone = readAll()
  const failed = Promise.all([written, readDone, working.finished, observing.promise])
  const goal = tokens.count + 4
  await Promise.race([failed, vi.waitUntil(() => tokens.count >= goal, LONG)])
  isOver = true
  await written

  await Promise.race([failed, vi.waitFor(async () => expect(await stored(topic('done'))).toEqual(sent), LONG)])
  const arrived = vi.waitFor(() => expect({ read, observed }).toEqual({ read: sent, observed: sent }), LONG)
  await Promise.race([failed, arrived])
  await vi.waitFor(() => expect(KEYS.map(key => table.get(key))).toEqual(KEYS.map(key => sent[key]!.at(-1))), LONG)
  expect(handled).toEqual(sent)
  expect([...attempts]).toEqual([1])
  expect(await stored(jobs)).toEqual(sent)
  expect(await stored(topic('atomic'))).toEqual(atomic)
  expect(heard).toEqual(said)
  observation.unsubscribe()
  await reading.return()
  await readDone
}

/** A worker that gets no new token loses its job, but is not counted as killed by it. */
async function expectJobNotBlamed(admin: Client, client: Client, tokens: Tokens, name: string): Promise<void> {
  const jobs = admin.topic(name, { value })
  const { partition, offset } = await jobs.append({ key: 'a', value: 1 })
  const found = () => admin.groups.find(name, 'work', { partition, offset })
  const release = Promise.withResolvers<void>()
  const attempts: number[] = []
  await using _ = client
    .topic(name, { value })
    .consume({ group: 'work', deathsMax: 1 })
    .run(async (_record, delivery) => {
      if (attempts.push(delivery.attempt) > 1) return
      tokens.isAway = true
      await release.promise
    })
  try {
    await vi.waitFor(() => expect(attempts).toEqual([1]), LONG)
    await vi.waitFor(async () => expect(await found()).not.toMatchObject({ state: 'handedOut' }), LONG)
    expect(await found()).toMatchObject({ state: 'ahead' })
  } finally {
    tokens.isAway = false
    release.resolve()
  }
  await vi.waitFor(() => expect(attempts).toEqual([1, 1]), LONG)
}

describe.concurrent('one node', () => {
  let broker: Awaited<ReturnType<typeof startBroker>>
  let admin: Client
  beforeAll(async () => {
    broker = await startBroker({ settings: settings() })
    admin = connect(broker.url, { token: broker.adminToken })
  })
  afterAll(async () => {
    await admin.close()
    await broker.close()
  })

  test.for([
    ['node', connect],
    ['web', connectWeb],
  ] as const)('nobody notices, not even the status: %s', async ([name, connectTo]) => {
    const tokens = new Tokens()
    await using client = connectTo(broker.url, { token: tokens.get })
    await using worker = connect(broker.url, { token: tokens.get })
    const statuses: ClientStatus[] = []
    for (const { status$ } of [client, worker]) status$.subscribe(status => statuses.push(status))
    await expectNobodyNotices(client, tokens, name, worker)
    expect(statuses.filter(status => 'reason' in status && /token/.test(status.reason))).toEqual([])
  })

  test('a job is not blamed for a provider that is away', async () => {
    const tokens = new Tokens()
    await using client = connect(broker.url, { token: tokens.get })
    await admin.topics.create('away')
    await expectJobNotBlamed(admin, client, tokens, 'away')
  })

  test('an atomic append that is given up while it waits for its token is not stored', async () => {
    await admin.topics.create('hung', { partitions: 2 })
    const controller = new AbortController()
    let token = new Tokens().get
    await using client = connect(broker.url, { token: () => token() })
    const records = [0, 1].map(partition => client.topic('hung', { value }).record({ partition, value: 1 }))
    await client.appendAll(records)
    token = () => {
      controller.abort()
      return new Promise(() => {})
    }
    const appended = client.appendAll(records, { signal: controller.signal })
    await expect(appended).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'not_stored' })
  })

  test('with a function that keeps returning the ended token, everything ends with the cause', async () => {
    await admin.topics.create('stale', { keys: true })
    const tokens = new Tokens()
    let isStuck = false
    let token = ''
    let askedSinceEnd = 0
    const ask = async (): Promise<string> => {
      if (!isStuck) token = await tokens.get()
      else askedSinceEnd++
      return token
    }
    await using client = connect(broker.url, { token: ask })
    const topic = client.topic('stale', { value })
    await topic.append({ key: 'a', value: 1 })
    await topic.stream('chat').append(1)
    using table = await topic.table({ undecodable: () => {} })
    const hear = async (): Promise<void> => {
      for await (const item of topic.stream('chat').read({ live: true })) expect(item.value).toBe(1)
    }
    const open = Promise.allSettled([
      topic.read({ from: 'latest', live: true }).next(),
      lastValueFrom(topic.observe()),
      lastValueFrom(table.changes$),
      topic.consume({ group: 'work' }).run(() => {}).finished,
      hear(),
    ])
    isStuck = true
    await tokens.ended()
    const later = Promise.allSettled([topic.append({ key: 'a', value: 2 }), topic.stream('chat').append(2)])
    const reason = { code: 'UNAUTHENTICATED', outcome: 'not_stored', retryable: false }
    const cause = { message: expect.stringContaining('expired'), details: { expireTime: expect.anything() } }
    for (const result of [...(await open), ...(await later)])
      expect(result).toMatchObject({ reason: { ...reason, ...cause } })
    expect(askedSinceEnd).toBeLessThan(50)
  })
})

// The heavy tests come last: their load can cause an election, and a new leader does not know which workers were stopping.
describe('three nodes', () => {
  let cluster: TestCluster
  let admin: Client
  beforeAll(async () => {
    cluster = await startCluster({ secure: true, settings: settings() })
    admin = cluster.connect()
  }, LONG.timeout)
  afterAll(async () => {
    await admin.close()
    await cluster[Symbol.asyncDispose]()
  })

  /** Creates a topic with one partition, and targets a follower, which must forward calls. */
  async function followerOf(topic: string) {
    await admin.topics.create(topic, { partitions: 1 })
    const [leader] = await cluster.leaders(topic)
    return cluster.via((leader! % 3) + 1)
  }

  test('a job is not blamed for a provider that is away, where its stream is passed on', async () => {
    const tokens = new Tokens()
    await using client = (await followerOf('away')).connect({ token: tokens.get, routing: 'any' })
    await expectJobNotBlamed(admin, client, tokens, 'away')
  })

  test('a take that waits ends with its token and loses nothing, and a newer token settles a receipt', async () => {
    const user = await followerOf('taken')
    const tokens = new Tokens()
    const post = async (action: string, body?: object): Promise<Response> =>
      await user.fetch(`/v1/topics/taken/groups/work/${action}`, {
        method: 'POST',
        headers: { authorization: `Bearer ${await tokens.get()}` },
        ...(body && { body: JSON.stringify(body) }),
      })
    const postUntilAccepted = async (action: string, body?: object): Promise<unknown> => {
      for (;;) {
        const response = await post(action, body)
        if (response.status !== 401) return await response.json()
      }
    }
    const waiting = post('take?waitMs=60000')
    await tokens.ended()
    await admin.topic('taken', { value }).append({ value: 1 })
    expect((await waiting).status).toBe(401)
    const { records } = (await postUntilAccepted('take?waitMs=60000')) as { records: { receipt: string }[] }
    expect(records).toMatchObject([{ offset: 0, attempt: 1 }])
    await tokens.ended()
    expect(await postUntilAccepted('settle', { ack: [records[0]!.receipt] })).toEqual({ settled: 1, lost: [] })
  })

  test.concurrent.for(['leader', 'any'] as const)('nobody notices with routing %s', async routing => {
    const tokens = new Tokens()
    await using client = cluster.via(1).connect({ token: tokens.get, routing })
    await expectNobodyNotices(client, tokens, routing)
  })
})
