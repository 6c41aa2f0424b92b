// @module-tag slow
/** What a worker of a consumer group promises the program that runs it. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type GroupDelivery, type GroupWorker, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'

let broker: Broker
let client: Client
let jobs: Topic<string>

beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1 } } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: text })
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

const partition = async () => (await client.groups.describe('jobs', 'g')).partitions[0]!

/** Catches the warnings of this test, and resolves to the first one that contains `word`. */
function warningOf(word: string): Promise<string> {
  return new Promise(resolve => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(warning => {
      if (String(warning).includes(word)) resolve(String(warning))
    })
    onTestFinished(() => warn.mockRestore())
  })
}

describe('a handler can end', () => {
  test('its worker, also two at a time', async () => {
    await jobs.appendMany([{ value: 'a' }, { value: 'b' }])
    const both = Promise.withResolvers<void>()
    let started = 0
    const worker: GroupWorker = jobs.consume({ group: 'g' }).run(
      async () => {
        if (++started === 2) both.resolve()
        await both.promise
        await worker.stop()
      },
      { concurrency: 2 },
    )
    await worker.finished
    expect(await partition()).toMatchObject({ unsettled: 0, waiting: 0 })
  })

  test('its client, and its record is done', async () => {
    await jobs.append({ value: 'a' })
    const own = connect(broker)
    const { finished } = own
      .topic('jobs', { value: text })
      .consume({ group: 'g' })
      .run(() => own.close())
    await finished
    await own.close()
    expect(await partition()).toMatchObject({ unsettled: 0, waiting: 0 })
  })
})

test('what a handler puts into an AsyncLocalStorage stays with it across awaits, and reaches no other handler', async () => {
  const values = Array.from({ length: 200 }, (_, i) => `${i}`)
  await jobs.appendMany(values.map(value => ({ value })))
  const tenant = new AsyncLocalStorage<string>()
  const seen: (string | undefined)[][] = []
  jobs.consume({ group: 'g' }).run(
    async ({ offset, value }) => {
      const before = tenant.getStore()
      tenant.enterWith(value)
      await Promise.resolve()
      seen[offset] = [before, tenant.getStore()]
    },
    { concurrency: 4 },
  )
  await expect.poll(() => seen).toEqual(values.map(value => [undefined, value]))
})

test('a worker that is ready gets what is appended then, also with start: latest', async () => {
  await jobs.append({ value: 'old' })
  const seen: string[] = []
  const worker = jobs.consume({ group: 'g', start: 'latest' }).run(({ value }) => seen.push(value))
  await worker.ready
  await jobs.append({ value: 'new' })
  await expect.poll(() => seen).toEqual(['new'])
})

test('a worker that ends before it takes part is never ready', async () => {
  const typo = client
    .topic('typo', { value: text })
    .consume({ group: 'g' })
    .run(() => undefined)
  await expect(typo.finished).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC' })
  await expect(typo.ready).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC' })
  const stopped = jobs.consume({ group: 'g' }).run(() => undefined)
  await stopped.abandon()
  await expect(stopped.ready).rejects.toMatchObject({ code: 'CANCELLED' })
})

test('onFailure that throws is told, and the worker goes on', async () => {
  await jobs.appendMany([{ value: 'bad' }, { value: 'good' }])
  const told = warningOf('onFailure')
  const seen: string[] = []
  await using _worker = jobs.consume({ group: 'g' }).run(
    ({ value }) => {
      if (value === 'bad') throw new Error('no')
      seen.push(value)
    },
    { onFailure: () => Promise.reject(new Error('the log is full')) },
  )
  expect(await told).toContain('the log is full')
  await expect.poll(() => seen).toEqual(['good'])
})

test.each([Number.MAX_SAFE_INTEGER, 2 ** 32, 2 ** 31])(
  '%d handlers at a time are as many as there are records',
  async concurrency => {
    await jobs.appendMany([{ value: 'a' }, { value: 'b' }, { value: 'c' }])
    const all = Promise.withResolvers<void>()
    let running = 0
    await using _worker = jobs.consume({ group: 'g' }).run(
      () => {
        if (++running === 3) all.resolve()
        return all.promise
      },
      { concurrency },
    )
    await all.promise
  },
)

describe('options', () => {
  test('of consume are defaults of run', async () => {
    await jobs.appendMany([{ value: 'a' }, { value: 'b' }])
    const failures: unknown[] = []
    const both = Promise.withResolvers<void>()
    let running = 0
    const options = { group: 'g', concurrency: 2, onFailure: (error: unknown) => failures.push(error) }
    await using _worker = jobs.consume(options).run(async () => {
      if (++running === 2) both.resolve()
      await both.promise
      throw new Error('no')
    })
    await expect.poll(() => failures.length).toBe(2)
  })

  test('that do not exist, or are elsewhere, are refused by name', () => {
    const consume = (options: object) => () => jobs.consume({ group: 'g', ...options })
    const run = (options: object) => () => jobs.consume({ group: 'g' }).run(() => undefined, options)
    expect(consume({ concurency: 4 })).toThrow('option concurency of consume() does not exist; there are group')
    expect(run({ concurency: 4 })).toThrow('option concurency of run() does not exist; there are concurrency')
    expect(run({ attemptsMax: 4 })).toThrow('option attemptsMax of run() does not exist; there are concurrency')
    expect(run({ stopGraceMs: -1 })).toThrow('stopGraceMs: -1')
  })
})

test('an observable refuses options that only run() has', async () => {
  const refused = new Promise(resolve => jobs.consume({ group: 'g', concurrency: 4 }).subscribe({ error: resolve }))
  expect(await refused).toMatchObject({ message: expect.stringMatching(/^option concurrency .* processEach\(\)$/) })
})

test('a listener of the signal can give back a record that a seek has taken', async () => {
  await jobs.append({ value: 'a' })
  const attempts: number[] = []
  await using _worker = jobs.consume({ group: 'g' }).run(async (_, delivery) => {
    attempts.push(delivery.attempt)
    if (attempts.length > 1) return
    const { promise, resolve } = Promise.withResolvers<void>()
    delivery.signal.addEventListener('abort', () => {
      resolve()
      // Node waits for what a listener returns, and ends the program where that fails.
      return delivery.release()
    })
    await promise
  })
  await expect.poll(() => attempts).toEqual([1])
  await client.groups.seek('jobs', 'g', 'earliest')
  await expect.poll(() => attempts).toEqual([1, 1])
})

describe('a worker that is being stopped', () => {
  /** Runs a handler until its signal fires, and then `end`. */
  async function stopDuring(end: (delivery: GroupDelivery<string>) => unknown): Promise<unknown[]> {
    await jobs.append({ value: 'long' })
    const failures: unknown[] = []
    const started = Promise.withResolvers<void>()
    const worker = jobs.consume({ group: 'g', attemptsMax: 1 }).run(
      async (_, delivery) => {
        started.resolve()
        await new Promise(resolve => delivery.signal.addEventListener('abort', resolve))
        await end(delivery)
      },
      { stopGraceMs: 10, onFailure: error => failures.push(error) },
    )
    await started.promise
    await worker.stop()
    return failures
  }

  test('tells its handlers after the grace time, and one that ends by it has not failed', async () => {
    const failures = await stopDuring(({ signal }) => signal.throwIfAborted())
    expect(failures).toEqual([])
    expect(await partition()).toMatchObject({ unsettled: 1, handedOut: 0, waiting: 0, parked: 0 })
    const attempts: number[] = []
    await using _next = jobs.consume({ group: 'g' }).run((_, { attempt }) => attempts.push(attempt))
    await expect.poll(() => attempts).toEqual([1])
  })

  test('takes other results as they are', async () => {
    expect(await stopDuring(({ signal }) => expect(signal.reason).toMatchObject({ name: 'AbortError' }))).toEqual([])
    expect(await partition()).toMatchObject({ unsettled: 0 })
  })
})
