// @module-tag slow
/** One worker for several topics, in order of preference or by weights. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, json, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { PriorityWait } from '../../../packages/client/src/features/groups/member/priority-wait.ts'

interface Letter {
  readonly to: string
}

let broker: Broker
let client: Client
let urgent: Topic<string>
let normal: Topic<Letter>

beforeEach(async () => {
  broker = await startBroker({ topics: { urgent: { partitions: 2 }, normal: { partitions: 2 } } })
  client = connect(broker)
  urgent = client.topic('urgent', { value: text })
  normal = client.topic('normal', { value: json<Letter>() })
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

const unsettled = async (topic: string): Promise<number> => {
  const { partitions } = await client.groups.describe(topic, 'mail')
  return partitions.reduce((sum, partition) => sum + partition.unsettled, 0)
}
const letters = (count: number): { value: Letter }[] => Array.from({ length: count }, () => ({ value: { to: 'x' } }))
const calls = (count: number): { value: string }[] => Array.from({ length: count }, () => ({ value: 'x' }))

/** Without a preference the last urgent one of 20 would come near the end of 40. A busy machine may let some others pass. */
const LAST_MAX = 32
const handle = () => new Promise(resolve => setTimeout(resolve, 5))

test('a free handler gets a record of the first topic that has one', async () => {
  const started = Promise.withResolvers<void>()
  const gate = Promise.withResolvers<void>()
  const seen: string[] = []
  await using worker = client.consume([urgent, normal], { group: 'mail' }).run(async ({ topic, value }) => {
    expectTypeOf(value).toEqualTypeOf<string | Letter>()
    seen.push(topic)
    started.resolve()
    if (seen.length === 1) await gate.promise
    else await handle()
  })
  await worker.ready
  await normal.append({ value: { to: 'first' } })
  await started.promise
  await normal.appendMany(letters(20))
  await urgent.appendMany(calls(20))
  gate.resolve()
  await expect.poll(() => seen.length).toBe(41)
  expect(seen.lastIndexOf('urgent')).toBeLessThan(LAST_MAX)
  await worker.stop()
  expect([await unsettled('urgent'), await unsettled('normal')]).toEqual([0, 0])
})

test('a worker that starts begins with the first topic', async () => {
  await normal.appendMany(letters(20))
  await urgent.appendMany(calls(20))
  const seen: string[] = []
  await using _worker = client.consume([urgent, normal], { group: 'mail' }).run(async ({ topic }) => {
    seen.push(topic)
    await handle()
  })
  await expect.poll(() => seen.length).toBe(40)
  expect(seen.lastIndexOf('urgent')).toBeLessThan(LAST_MAX)
})

test('all handlers can work for any topic, and never more than concurrency', async () => {
  const handlers: PromiseWithResolvers<void>[] = []
  const topics: string[] = []
  let running = 0
  let most = 0
  const worker = client.consume([urgent, normal], { group: 'mail', concurrency: 3 }).run(async ({ topic }) => {
    topics.push(topic)
    most = Math.max(most, ++running)
    handlers.push(Promise.withResolvers())
    await handlers.at(-1)!.promise
    running--
  })
  for (const [at, topic] of [normal, urgent, normal].entries()) {
    await topic.appendMany((topic === urgent ? calls(3) : letters(3)) as never)
    await expect.poll(() => topics.slice(3 * at)).toEqual(Array(3).fill(topic.name))
    if (at < 2) for (const { resolve } of handlers) resolve()
  }
  await Promise.all([urgent.appendMany(calls(9)), normal.appendMany(letters(9))])
  while (topics.length < 27) {
    const begun = topics.length
    handlers[begun - 1]!.resolve()
    await expect.poll(() => topics.length).toBeGreaterThan(begun)
  }
  for (const { resolve } of handlers) resolve()
  await worker.stop()
  expect(most).toBe(3)
  expect(await unsettled('normal')).toBe(0)
})

test('a worker ends when one of its topics is missing', async () => {
  const typo = client.topic('typo', { value: text })
  const worker = client.consume([urgent, typo], { group: 'mail' }).run(() => undefined)
  await expect(worker.finished).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC' })
  await expect(worker.ready).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC' })
})

test('closing the client stops the worker', async () => {
  const own = connect(broker)
  const topics = [own.topic('urgent', { value: text }), own.topic('normal', { value: text })]
  const worker = own.consume(topics, { group: 'mail' }).run(() => undefined)
  await worker.ready
  await own.close()
  await worker.finished
  const members = async () => (await client.groups.describe('normal', 'mail')).partitions.flatMap(p => p.members)
  await expect.poll(members).toEqual([])
})

test('as an observable the topics share a window', async () => {
  await urgent.appendMany(calls(3))
  await normal.appendMany(letters(3))
  const open: (() => unknown)[] = []
  const seen: string[] = []
  const subscription = client.consume([urgent, normal], { group: 'mail', window: 2 }).subscribe(delivery => {
    seen.push(delivery.record.topic)
    open.push(() => delivery.ack())
  })
  onTestFinished(() => subscription.unsubscribe())
  for (let done = 0; done < 6; done++) {
    await expect.poll(() => open.length).toBe(Math.min(2, 6 - done))
    open.shift()!()
  }
  expect(seen.toSorted()).toEqual([...Array(3).fill('normal'), ...Array(3).fill('urgent')])
})

test.each(['run', 'subscribe'] as const)(
  '%s: what waits behind a preferred topic goes to other workers',
  async kind => {
    const consumption = client.consume([urgent, normal], { group: 'mail', ...(kind === 'subscribe' && { window: 1 }) })
    const begun = Promise.withResolvers<void>()
    const end = Promise.withResolvers<void>()
    onTestFinished(() => end.resolve())
    if (kind === 'run') {
      const worker = consumption.run(() => {
        begun.resolve()
        return end.promise
      })
      await worker.ready
    } else {
      const subscription = consumption.subscribe(() => begun.resolve())
      onTestFinished(() => subscription.unsubscribe())
    }
    // Both topics have given their records before the first one begins.
    await Promise.all([urgent.append({ value: 'x' }), normal.appendMany(letters(3))])
    await begun.promise
    const others: string[] = []
    await using _other = client.consume([normal, urgent], { group: 'mail' }).run(({ topic }) => others.push(topic))
    await expect.poll(() => others.length).toBe(3)
    end.resolve()
  },
)

test.each([
  { concurrency: 1, weights: [4, 1], handler: handle },
  { concurrency: 1, weights: [1, 4], handler: () => undefined },
  { concurrency: 8, weights: [4, 1], handler: handle },
])('$concurrency handlers start records in the ratio $weights', async ({ concurrency, weights, handler }) => {
  await Promise.all([urgent.appendMany(calls(100)), normal.appendMany(letters(100))])
  const seen: string[] = []
  // A topic whose records are later than usual loses its turns. Here it keeps them, so the machine's speed does not matter.
  vi.spyOn(PriorityWait.prototype, 'limitMs', 'get').mockReturnValue(60_000)
  vi.spyOn(PriorityWait.prototype, 'isEarly').mockImplementation(Number.isFinite)
  onTestFinished(() => void vi.restoreAllMocks())
  // Weights count only among topics that the worker has joined, so the first handlers wait for that.
  const joined = Promise.withResolvers<void>()
  await using worker = client.consume([urgent, normal], { group: 'mail', weights, concurrency }).run(({ topic }) => {
    if (seen.push(topic) <= concurrency) return joined.promise
    if (seen.length === 100) vi.restoreAllMocks()
    return seen.length < 100 ? handler() : undefined
  })
  await worker.ready
  joined.resolve()
  await expect.poll(() => seen.length, { timeout: 20_000 }).toBe(200)
  // 20 of 100, apart from the first handlers.
  const lighter = seen.slice(0, 100).filter(topic => topic === (weights[0] === 1 ? 'urgent' : 'normal'))
  expect(lighter.length).toBeGreaterThan(12)
  expect(lighter.length).toBeLessThan(28)
})

test('with weights, all handlers work for the only topic that has records', async () => {
  const end = Promise.withResolvers<void>()
  onTestFinished(() => end.resolve())
  let running = 0
  client.consume([urgent, normal], { group: 'mail', weights: [1_000, 1], concurrency: 5 }).run(() => {
    running++
    return end.promise
  })
  await normal.appendMany(letters(9))
  await expect.poll(() => running).toBe(5)
  end.resolve()
  await expect.poll(() => running).toBe(9)
})

test('with weights, what was fetched ahead goes to other workers while a handler of another topic takes long', async () => {
  const begun = Promise.withResolvers<void>()
  const end = Promise.withResolvers<void>()
  onTestFinished(() => end.resolve())
  let done = 0
  client.consume([urgent, normal], { group: 'mail', weights: [1, 1] }).run(async ({ topic }) => {
    if (topic === 'urgent') {
      begun.resolve()
      await end.promise
    } else {
      await handle()
      if (++done === 30) await urgent.append({ value: 'slow' })
    }
  })
  await normal.appendMany(letters(200))
  await begun.promise
  await using _other = normal.consume({ group: 'mail' }).run(() => void done++)
  await expect.poll(() => done).toBe(200)
  end.resolve()
})

test('wrong weights are refused by name', () => {
  const consume = (weights: unknown) => () => client.consume([urgent, normal], { group: 'mail', weights } as never)
  for (const weights of [4, [4], [4, 1, 1], null])
    expect(consume(weights)).toThrow('weights: must be a list with a number for each topic, 2 in all')
  for (const weight of [0, 0.5, 1_001, '1', undefined])
    expect(consume([4, weight])).toThrow(`weights[1]: ${JSON.stringify(weight)} is no whole number from 1 to 1000`)
  expect(() => urgent.consume({ group: 'mail', weights: [1] } as never)).toThrow('option weights')
})

test('a wrong list is refused by name', async () => {
  await using other = connect(broker)
  const foreign = other.topic('normal', { value: text })
  const consume = (topics: unknown) => () => client.consume(topics as [], { group: 'mail' })
  expect(consume(urgent)).toThrow('topics: must be a list of topics')
  expect(consume([])).toThrow('topics: must be a list of topics')
  expect(consume([urgent, 'normal'])).toThrow('topics[1]: is not a topic')
  expect(consume([urgent, foreign])).toThrow('topics[1]: normal belongs to another client')
  expect(consume([urgent, client.topic('urgent', { value: text })])).toThrow('topics[1]: urgent is in the list twice')
  expect(() => client.consume([urgent], { group: 'mail', concurency: 2 } as never)).toThrow('option concurency')
})
