/** Consumer groups as programs use them, against a broker in this process. */

import { hostname } from 'node:os'
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type GroupDelivery, json, processEach, type Topic, text } from '@millrace/client'
import { take, toArray } from 'rxjs'
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { addPartitions } from '../keys/add-partitions.ts'

interface Job {
  readonly n: number
}

let broker: Broker
let client: Client
let jobs: Topic<Job>

beforeEach(async () => {
  broker = await startBroker()
  client = connect(broker)
  await client.topics.ensure('jobs', { partitions: 2 })
  jobs = client.topic('jobs', { value: json<Job>() })
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

async function append(...keys: readonly (string | null)[]): Promise<void> {
  await jobs.appendMany(keys.map((key, n) => ({ ...(key !== null && { key }), value: { n }, partition: 0 })))
}

test('workers share the records of a group, and each record is handled once, in order per key', async () => {
  const keys = Array.from({ length: 300 }, (_, n) => `k${n % 7}`)
  await append(...keys)
  const handled: { readonly worker: number; readonly key: string | null; readonly n: number }[] = []
  const busy = new Set<string | null>()
  const workers = [1, 2, 3].map(worker =>
    jobs.consume({ group: 'billing' }).run(
      async ({ key, value }) => {
        expect(busy.has(key)).toBe(false)
        busy.add(key)
        await new Promise(resolve => setImmediate(resolve))
        busy.delete(key)
        handled.push({ worker, key, n: value.n })
      },
      { concurrency: 4 },
    ),
  )
  await expect.poll(() => handled.length).toBe(300)
  for (const key of new Set(keys)) {
    const order = handled.filter(one => one.key === key).map(({ n }) => n)
    expect(order).toEqual(order.toSorted((a, b) => a - b))
  }
  expect(new Set(handled.map(({ worker }) => worker)).size).toBeGreaterThan(1)
  await Promise.all(workers.map(worker => worker.stop()))
  const { partitions } = await client.groups.describe('jobs', 'billing')
  expect(partitions.map(({ unsettled, handedOut }) => [unsettled, handedOut])).toEqual([
    [0, 0],
    [0, 0],
  ])
})

test('keys keep their order when partitions are added, also behind a backlog', async () => {
  const keys = Array.from({ length: 40 }, (_, i) => `k${i}`)
  await using producer = connect(broker, { topicAgeMaxMs: 20 })
  const topic = producer.topic('jobs', { value: json<Job>() })
  const places = new Map<string, Set<number>>(keys.map(key => [key, new Set()]))
  let n = 0
  const appendToAll = async (): Promise<void> => {
    const number = n++
    const appended = await topic.appendMany(keys.map(key => ({ key, value: { n: number } })))
    for (const [i, { partition }] of appended.entries()) places.get(keys[i]!)!.add(partition)
  }
  for (let i = 0; i < 10; i++) await appendToAll()
  await addPartitions(client, 'jobs', 9)
  const moved = () => [...places.values()].filter(({ size }) => size > 1).length
  while (moved() < 20) {
    await appendToAll()
    await new Promise(resolve => setTimeout(resolve, 10))
  }
  for (let i = 0; i < 10; i++) await appendToAll()
  const handled = new Map<string | null, number[]>(keys.map(key => [key, []]))
  await using _worker = jobs.consume({ group: 'billing', backoffMinMs: 20 }).run(
    async ({ key, value }, { attempt }) => {
      await new Promise(resolve => setTimeout(resolve, 2 * Math.random()))
      if (attempt === 1 && value.n % 7 === 0) throw new Error('again')
      handled.get(key)!.push(value.n)
    },
    { concurrency: 16 },
  )
  await expect.poll(() => [...handled.values()].flat().length, { timeout: 20_000 }).toBe(n * keys.length)
  const inOrder = Array.from({ length: n }, (_, i) => i)
  for (const numbers of handled.values()) expect(numbers).toEqual(inOrder)
}, 30_000)

test('keys keep their order with programs that do not know the new partitions yet, and after a seek', {
  tags: ['slow'],
  timeout: 60_000,
}, async () => {
  const keys = Array.from({ length: 20 }, (_, i) => `k${i}`)
  const appendToAll = (topic: Topic<Job>, n: number) =>
    topic.appendMany(keys.map(key => ({ key, value: { n } }))).then(stored => stored.map(({ partition }) => partition))
  await using late = connect(broker)
  const lateTopic = late.topic('jobs', { value: json<Job>() })
  const before = await appendToAll(lateTopic, 0)
  await addPartitions(client, 'jobs', 7)
  const handled = new Map<string | null, number[]>()
  const busy = new Set<string | null>()
  await using _worker = jobs.consume({ group: 'g' }).run(
    async ({ key, value }) => {
      expect(busy.has(key)).toBe(false)
      busy.add(key)
      await new Promise(resolve => setTimeout(resolve, 5 * Math.random()))
      busy.delete(key)
      handled.set(key, [...(handled.get(key) ?? []), value.n])
    },
    { concurrency: 16 },
  )
  for (const n of [1, 3, 5]) {
    expect(await appendToAll(jobs, n)).not.toEqual(before)
    expect(await appendToAll(lateTopic, n + 1)).toEqual(before)
  }
  const inOrder = keys.map(key => [key, [0, 1, 2, 3, 4, 5, 6]])
  const numbers = () => keys.map(key => [key, handled.get(key)])
  await expect.poll(numbers, { timeout: 20_000 }).toEqual(inOrder)
  const unsettled = async () => (await client.groups.describe('jobs', 'g')).partitions.map(each => each.unsettled)
  await expect.poll(unsettled, { timeout: 20_000 }).toEqual(Array.from({ length: 7 }, () => 0))
  handled.clear()
  await client.groups.seek('jobs', 'g', 'earliest')
  await expect.poll(numbers, { timeout: 20_000 }).toEqual(inOrder)
})

test('a record that fails comes again, its key waits for it, and after the last attempt it is parked', async () => {
  await append('a', 'b', 'a')
  const seen: string[] = []
  await using worker = jobs.consume({ group: 'g', attemptsMax: 2, backoffMinMs: 50 }).run(({ value }, { attempt }) => {
    seen.push(`${value.n} ${attempt}`)
    if (value.n === 0) throw new Error('no such customer')
  })
  const partition = async () => (await client.groups.describe('jobs', 'g')).partitions[0]
  const failed = [{ offset: 0, attempts: 2, error: 'no such customer' }]
  await expect.poll(partition).toMatchObject({ parked: 1, unsettled: 2, failed })
  expect(seen.toSorted()).toEqual(['0 1', '0 2', '1 1'])
  expect(await client.groups.releaseParked('jobs', 'g', { drop: true })).toBe(1)
  await expect.poll(partition).toMatchObject({ parked: 0, unsettled: 0 })
  expect(seen.slice(3)).toEqual(['2 1'])
  await worker.stop()
})

test('a group names who has which record since when, and lists what failed', async () => {
  await append('a', 'b', 'c')
  const gate = Promise.withResolvers<void>()
  onTestFinished(() => gate.resolve())
  const named = jobs.consume({ group: 'g', name: 'web-1' }).run(
    ({ value }, delivery) => {
      if (value.n === 1) return gate.promise
      return value.n === 0 ? delivery.park('no customer 1') : delivery.nack({ delayMs: 60_000, reason: 'later' })
    },
    { concurrency: 3 },
  )
  const look = async () => (await client.groups.describe('jobs', 'g')).partitions[0]!
  await expect.poll(look).toMatchObject({ handedOut: 1, waiting: 1, parked: 1 })
  const other = jobs.consume({ group: 'g' }).run(() => undefined)
  await expect.poll(async () => (await look()).members.length).toBe(2)
  const { members, handedOutRecords, parkedRecords, waitingRecords } = await look()
  expect(members.map(({ name }) => name).toSorted()).toEqual([`${hostname()}:${process.pid}`, 'web-1'].toSorted())
  const since = expect.closeTo(Date.now(), -5)
  const member = expect.objectContaining({ name: 'web-1', address: '127.0.0.1', heldSince: since, joinedTime: since })
  expect(handedOutRecords).toMatchObject([{ offset: 1, since, member }])
  expect([parkedRecords, waitingRecords]).toMatchObject([
    [{ offset: 0, since }],
    [{ offset: 2, since, error: 'later' }],
  ])
  const all: string[] = []
  for await (const { offset, state } of client.groups.allOpenRecords('jobs', 'g')) all.push(`${offset} ${state}`)
  expect(all).toEqual(['0 parked', '1 handedOut', '2 waiting'])
  const page = await client.groups.openRecords('jobs', 'g', { max: 1 })
  expect(page).toMatchObject({ next: { partition: 0, offset: 0 }, reasons: [{}, {}], nodesMissing: [] })
  gate.resolve()
  await Promise.all([named.stop(), other.stop()])
})

test('what cannot be decoded is parked at once', async () => {
  await client.topic('jobs', { value: text }).append({ value: '{' })
  await using _worker = jobs.consume({ group: 'g' }).run(({ value }) => value)
  const parked = async () => (await client.groups.describe('jobs', 'g')).partitions.flatMap(({ failed }) => failed)
  await expect.poll(parked).toMatchObject([{ attempts: 1, dueTime: undefined }])
})

test('stop waits for handlers, and gives back what was not started', async () => {
  await append('a', 'b', 'c', 'd')
  const started: number[] = []
  const gate = Promise.withResolvers<void>()
  const first = jobs.consume({ group: 'g' }).run(
    async ({ value }) => {
      started.push(value.n)
      await gate.promise
    },
    { concurrency: 2 },
  )
  await expect.poll(() => started.length).toBe(2)
  const stopped = first.stop()
  const others: number[] = []
  await using _second = jobs.consume({ group: 'g' }).run(({ value }) => others.push(value.n), { concurrency: 4 })
  await expect.poll(() => others.length).toBe(2)
  gate.resolve()
  await stopped
  expect([...started, ...others].toSorted()).toEqual([0, 1, 2, 3])
})

test.each([
  ['key', 0],
  ['partition', 1],
] as const)('a slow record holds up only what comes after it in the order of its %s', async (order, partition) => {
  await append(...Array.from({ length: 40 }, () => 'big'))
  const started: string[] = []
  const end = Promise.withResolvers<void>()
  const worker = jobs.consume({ group: 'billing', order }).run(
    async ({ key }) => {
      started.push(key ?? '')
      await end.promise
    },
    { concurrency: 4 },
  )
  await expect.poll(() => started).toEqual(['big'])
  await jobs.append({ key: 'small', value: { n: 0 }, partition })
  await expect.poll(() => started).toEqual(['big', 'small'])
  end.resolve()
  await worker.stop()
})

test('what a worker has fetched while its jobs were quick goes to others when they are slow', async () => {
  const QUICK = 3_000
  const SLOW = 20
  await append(...Array.from({ length: QUICK + SLOW }, () => null))
  const end = Promise.withResolvers<void>()
  const slow = [0, 0]
  const workers = [1, SLOW].map((concurrency, at) =>
    jobs.consume({ group: 'billing' }).run(
      async ({ value }) => {
        if (value.n < QUICK) return
        slow[at]!++
        await end.promise
      },
      { concurrency },
    ),
  )
  await expect.poll(() => slow[0]! + slow[1]!).toBe(SLOW)
  end.resolve()
  await Promise.all(workers.map(worker => worker.stop()))
})

test('a worker without a topic fails, and says so', async () => {
  const worker = client
    .topic('typo', { value: text })
    .consume({ group: 'g' })
    .run(() => undefined)
  await expect(worker.finished).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC' })
  await worker.stop()
})

test('a closed client starts no worker, and its live observables complete', async () => {
  await client.close()
  const worker = jobs.consume({ group: 'g' }).run(() => undefined)
  await expect(worker.finished).rejects.toMatchObject({ code: 'SHUTTING_DOWN' })
  await new Promise<void>((complete, error) => jobs.consume({ group: 'g' }).subscribe({ complete, error }))
})

test('what a stopping worker has fetched ahead goes to others before its last handler ends', async () => {
  await append(...Array.from({ length: 2_000 }, () => null))
  const gate = Promise.withResolvers<void>()
  let handled = 0
  const first = jobs.consume({ group: 'g' }).run(() => (++handled < 1_000 ? undefined : gate.promise))
  await expect.poll(() => handled).toBe(1_000)
  const stopped = first.stop()
  await using _second = jobs.consume({ group: 'g' }).run(() => void handled++, { concurrency: 10 })
  await expect.poll(() => handled, { timeout: 4_000 }).toBe(2_000)
  gate.resolve()
  await stopped
})

test('the program and the group hear why a handler has failed', async () => {
  await append('a')
  const heard: unknown[] = []
  const worker = jobs.consume({ group: 'g' }).run(
    () => {
      throw new TypeError('fetch failed', { cause: new Error('connect ECONNREFUSED') })
    },
    { onFailure: (error, { record }) => heard.push([String(error), record.key]) },
  )
  const failed = async () => (await client.groups.describe('jobs', 'g')).partitions[0]!.failed[0]?.error
  await expect.poll(failed).toBe('fetch failed: connect ECONNREFUSED')
  expect(heard).toEqual([['TypeError: fetch failed', 'a']])
  await worker.stop()
})

test('a group that holds as many records as it can says so, and goes on when some are done', {
  tags: ['slow'],
}, async () => {
  await append(...Array.from({ length: 17_000 }, () => null))
  const release = Promise.withResolvers<void>()
  let started = 0
  const worker = jobs.consume({ group: 'slow' }).run(
    async () => {
      started++
      await release.promise
    },
    { concurrency: 20_000 },
  )
  const partition = async () => (await client.groups.describe('jobs', 'slow')).partitions[0]!
  await expect.poll(partition, { timeout: 20_000 }).toMatchObject({ full: true, handedOut: 16_384 })
  release.resolve()
  await expect.poll(partition, { timeout: 20_000 }).toMatchObject({ full: false, unsettled: 0 })
  expect(started).toBe(17_000)
  await worker.stop()
})

describe('waiting for a result fails where the record was taken away', () => {
  /** Runs a handler that waits for `gate` at its first record, and then does `settle`. */
  async function settleAfter(gate: Promise<unknown>, settle: (delivery: GroupDelivery<Job>) => PromiseLike<unknown>) {
    await append('a')
    const started = Promise.withResolvers<void>()
    const told = Promise.withResolvers<unknown>()
    jobs.consume({ group: 'g' }).run(async (_, delivery) => {
      started.resolve()
      await gate
      settle(delivery).then(() => told.resolve('it counts'), told.resolve)
    })
    await started.promise
    return told.promise
  }

  test.each(['ack', 'nack', 'release'] as const)('before %s', async how => {
    const moved = Promise.withResolvers<void>()
    const told = settleAfter(moved.promise, delivery => delivery[how]())
    const handedOut = async () => (await client.groups.describe('jobs', 'g').catch(() => undefined))?.partitions[0]
    await expect.poll(handedOut).toMatchObject({ handedOut: 1 })
    await client.groups.seek('jobs', 'g', 'latest')
    await expect.poll(handedOut).toMatchObject({ handedOut: 0 })
    moved.resolve()
    expect(await told).toMatchObject({ code: 'RECORD_TAKEN_BACK' })
  })

  test('while it is under way', async () => {
    const told = await settleAfter(Promise.resolve(), async delivery => {
      const acked = delivery.ack()
      // It is sent with others after a while, and this comes first.
      await client.groups.seek('jobs', 'g', 'latest')
      await acked
    })
    expect(told).toMatchObject({ code: 'RECORD_TAKEN_BACK' })
  })
})

describe('the signal of a running handler fires', () => {
  /** Runs a handler that only ends when its signal fires. */
  async function startHandler(user: Client): Promise<{ signal: AbortSignal; finished: Promise<void> }> {
    await append('a')
    const started = Promise.withResolvers<AbortSignal>()
    const { finished } = user
      .topic('jobs', { value: json<Job>() })
      .consume({ group: 'g' })
      .run(async (_, { signal }) => {
        started.resolve(signal)
        await new Promise(resolve => signal.addEventListener('abort', resolve))
      })
    return { signal: await started.promise, finished }
  }

  test('when its client is closed and waits no longer', async () => {
    const impatient = connect(broker, { closeTimeoutMs: 50 })
    const { signal } = await startHandler(impatient)
    await impatient.close()
    expect(signal.aborted).toBe(true)
  })

  test('when its group is deleted', async () => {
    const { signal, finished } = await startHandler(client)
    const ended = expect(finished).rejects.toMatchObject({ code: 'GROUP_DELETED' })
    await client.groups.delete('jobs', 'g')
    await ended
    expect(signal.aborted).toBe(true)
  })
})

describe('as an observable', () => {
  test('each delivery is settled by hand', async () => {
    await append('a', 'b')
    const deliveries = jobs.consume({ group: 'g', window: 1 }).pipe(take(2))
    const fences: number[] = []
    await new Promise<void>((resolve, reject) => {
      deliveries.subscribe({
        next: delivery => {
          fences.push(delivery.fence)
          delivery.ack().then(() => undefined, reject)
        },
        complete: resolve,
        error: reject,
      })
    })
    expect(fences[1]).toBeGreaterThan(fences[0]!)
  })

  test('a handler that throws does not end it', async () => {
    await append('a', 'b', 'c')
    let failures = 0
    const process = processEach<Job, string>(({ value }) => {
      if (value.n === 1 && failures++ === 0) throw new Error('once')
    })
    const records = jobs.consume({ group: 'g', backoffMinMs: 20 }).pipe(process, take(3), toArray())
    const done = await new Promise<number[]>((resolve, reject) => {
      records.subscribe({ next: all => resolve(all.map(({ value }) => value.n)), error: reject })
    })
    expect([done.toSorted(), failures]).toEqual([[0, 1, 2], 2])
  })
})

test('a group begins where it was told to, moves, pauses, and ends for its members when it is deleted', async () => {
  await append('a', 'b', 'c')
  expect(await client.groups.ensure('jobs', 'late', { start: 'latest' })).toBe(true)
  expect(await client.groups.ensure('jobs', 'late')).toBe(false)
  const seen: number[] = []
  const worker = jobs.consume({ group: 'late' }).run(({ value }) => seen.push(value.n))
  await append('d')
  await expect.poll(() => seen).toEqual([0])
  expect(await client.groups.seek('jobs', 'late', 'earliest', { partitions: [0], dryRun: true })).toEqual([
    { partition: 0, from: expect.any(Number), to: 0 },
  ])
  await client.groups.seek('jobs', 'late', { offset: 1 }, { partitions: [0] })
  await expect.poll(() => seen).toEqual([0, 1, 2, 0])
  await client.groups.pause('jobs', 'late')
  await append('e')
  const waiting = async () => (await client.groups.describe('jobs', 'late')).partitions.some(at => at.unsettled > 0)
  await expect.poll(waiting).toBe(true)
  expect(seen).toHaveLength(4)
  await client.groups.resume('jobs', 'late')
  await expect.poll(() => seen).toHaveLength(5)
  expect((await client.groups.list()).map(({ topic, group }) => `${topic}/${group}`)).toEqual(['jobs/late'])
  const ended = expect(worker.finished).rejects.toMatchObject({ code: 'GROUP_DELETED' })
  await client.groups.delete('jobs', 'late')
  await ended
  expect(await client.groups.list('jobs')).toEqual([])
  await expect(client.groups.describe('jobs', 'late')).rejects.toMatchObject({ code: 'UNKNOWN_GROUP' })
})

test('wrong options are refused at once, by name', () => {
  const wrong = (options: object) => () => jobs.consume(options as never)
  expect(wrong({})).toThrow('group: is missing')
  expect(wrong({ group: 'grün' })).toThrow('group name "grün"')
  expect(wrong({ group: 'g', window: 0 })).toThrow('window: 0')
  expect(wrong({ group: 'g', order: 'any' })).toThrow('order: "any"')
  expect(wrong({ group: 'g', start: 'first' })).toThrow('start: "first"')
  expect(wrong({ group: 'g', attemptsMax: 0 })).toThrow('attemptsMax: 0')
  expect(() => jobs.consume({ group: 'g' }).run(() => undefined, { concurrency: 0 })).toThrow('concurrency: 0')
})
