/** Any number in any option of the SDK: the call works or is refused, and the client and the node go on. */
import { type Broker, startBroker } from '@millrace/broker'
import {
  CLIENT_DEFAULTS,
  type Client,
  connect,
  type GroupDelivery,
  MillraceError,
  processEach,
  type Topic,
  text,
} from '@millrace/client'
import { firstValueFrom, take } from 'rxjs'
import { afterAll, beforeAll, expect, test } from 'vitest'

const NUMBERS = [-1, Number.NaN, 0.5, 2 ** 31, 2 ** 32, 2 ** 53, Number.POSITIVE_INFINITY]

let broker: Broker
let client: Client
let demo: Topic<string>
let made = 0
beforeAll(async () => {
  broker = await startBroker({ topics: { demo: { partitions: 1 }, chats: { partitions: 1, keys: true } } })
  client = connect(broker)
  demo = client.topic('demo', { value: text })
  await demo.append({ value: 'one' })
  await client.groups.ensure('demo', 'g')
})
afterAll(async () => {
  await client.close()
  await broker.close()
})

type Read = Parameters<typeof demo.read>[0]

async function readOne(options: Read): Promise<void> {
  for await (const { records } of demo.read(options)) if (records.length > 0) return
}

const connected = (name: string, value: number) => async (): Promise<void> => {
  await using own = connect(broker, { appendTimeoutMs: 500, closeTimeoutMs: 500, [name]: value })
  await own.topic('demo', { value: text }).append({ value: 'x' })
}

const newStream = () => client.topic('chats', { value: text }).stream(`s${made++}`)

const CALLS: Readonly<Record<string, (n: number) => unknown>> = {
  'append partition': n => demo.append({ value: 'x', partition: n }),
  'append createTime': n => demo.append({ value: 'x', createTime: n }),
  'append expect.partitionOffset': n => demo.append({ value: 'x', expect: { partitionOffset: n } }),
  'append expect.keyOffset': n => demo.append({ key: 'k', value: 'x', expect: { keyOffset: n } }),
  'append expect.after': n => demo.append({ key: 'k', value: 'x', expect: { after: { partition: n, offset: n } } }),
  'table keysMax': async n => (await demo.table({ keysMax: n })).close(),
  'appendMany partition': n => demo.appendMany([{ value: 'x' }], { partition: n }),
  'flush timeoutMs': n => demo.flush({ timeoutMs: n }),
  'client.flush timeoutMs': n => client.flush({ timeoutMs: n }),
  'read from.offset': n => readOne({ from: { offset: n, partition: 0 } }),
  'read from.partition': n => readOne({ from: { offset: 0, partition: n } }),
  'read from.last': n => readOne({ from: { last: n } }),
  'read from.time': n => readOne({ from: { time: n } }),
  'read partitions': n => readOne({ from: 'earliest', partitions: [n] }),
  'read batchBytesMax': n => readOne({ from: 'earliest', batchBytesMax: n }),
  'observe window.count': n => firstValueFrom(demo.observe({ from: 'earliest', window: { count: n } })),
  'observe window.bytes': n => firstValueFrom(demo.observe({ from: 'earliest', window: { bytes: n } })),
  'processEach concurrency': n =>
    firstValueFrom(
      demo.observe({ from: 'earliest' }).pipe(
        processEach(() => undefined, { concurrency: n }),
        take(1),
      ),
    ),
  'stream create ttlMs': n => newStream().create({ ttlMs: n }),
  'stream create expireTime': n => newStream().create({ expireTime: n }),
  'stream read waitMs': n => {
    const stream = newStream()
    return stream.close().then(() => stream.read({ waitMs: n }).next())
  },
  'consume window': n => firstValueFrom(demo.consume({ group: `g${made++}`, window: n })),
  'consume attemptsMax': n => firstValueFrom(demo.consume({ group: `g${made++}`, attemptsMax: n })),
  'consume backoffMinMs': n => firstValueFrom(demo.consume({ group: `g${made++}`, backoffMinMs: n })),
  'consume backoffMaxMs': n => firstValueFrom(demo.consume({ group: `g${made++}`, backoffMaxMs: n })),
  'consume deathsMax': n => firstValueFrom(demo.consume({ group: `g${made++}`, deathsMax: n })),
  'run timeoutMs': n =>
    demo
      .consume({ group: `g${made++}` })
      .run(() => undefined, { timeoutMs: n })
      .stop(),
  'topics.ensure partitions': n => client.topics.ensure(`t${made++}`, { partitions: n }),
  'topics.ensure replication': n => client.topics.ensure(`t${made++}`, { replication: n }),
  'topics.ensure retentionMs': n => client.topics.ensure(`t${made++}`, { retentionMs: n }),
  'topics.alter retentionBytes': n => client.topics.alter('demo', { retentionBytes: n }),
  'groups.alter attemptsMax': n => client.groups.alter('demo', 'g', { attemptsMax: n }),
  'groups.seek offset': n => client.groups.seek('demo', 'g', { offset: n }),
  'groups.seek partitions': n => client.groups.seek('demo', 'g', 'earliest', { partitions: [n] }),
  'groups.openRecords max': n => client.groups.openRecords('demo', 'g', { max: n }),
  'groups.openRecords member': n => client.groups.openRecords('demo', 'g', { member: n }),
  'groups.openRecords after': n => client.groups.openRecords('demo', 'g', { after: { partition: n, offset: n } }),
  'groups.retry partition': n => client.groups.retry('demo', 'g', { partition: n }),
  'groups.releaseParked partition': n => client.groups.releaseParked('demo', 'g', { partition: n }),
  'groups.releaseParked offsets': n => client.groups.releaseParked('demo', 'g', { offsets: [n] }),
}

const cases = [
  ...Object.entries(CLIENT_DEFAULTS)
    .filter(([, value]) => typeof value === 'number')
    .flatMap(([name]) =>
      NUMBERS.map((n): [string, number, () => unknown] => [`connect ${name}`, n, connected(name, n)]),
    ),
  ...Object.entries(CALLS).flatMap(([name, call]) =>
    NUMBERS.map((n): [string, number, () => unknown] => [name, n, () => call(n)]),
  ),
]

test.each(cases)('%s: %d', async (_name, _number, call) => {
  try {
    await call()
  } catch (error) {
    expect(error).toBeInstanceOf(MillraceError)
    expect((error as MillraceError).code).not.toBe('INTERNAL')
  }
  expect(await demo.append({ value: 'after' })).toMatchObject({ partition: 0 })
})

test.each([-1, Number.NaN, 2 ** 32])('nack refuses a delay of %d ms, and the worker goes on', async delayMs => {
  const jobs = client.topic(`jobs${made++}`, { value: text })
  await client.topics.ensure(jobs.name, { partitions: 1 })
  await jobs.appendMany([{ value: 'limited' }, { value: 'other' }])
  const refusal = {
    code: 'INVALID_ARGUMENT',
    message: `delayMs: ${delayMs} is no number from 0 to 4294967295 (49.7 days)`,
  }
  const answers: unknown[] = []
  const failures: unknown[] = []
  const other = Promise.withResolvers<void>()
  const handle = ({ value }: { value: string }, delivery: GroupDelivery<string>): void => {
    if (value === 'other') other.resolve()
    else delivery.nack({ delayMs, reason: 'busy' }).then(undefined, error => answers.push(error))
  }
  const onFailure = (error: unknown): number => failures.push(error)
  await using _worker = jobs.consume({ group: 'g', backoffMinMs: 60_000 }).run(handle, { onFailure })
  await other.promise
  await expect.poll(() => answers).toEqual([expect.objectContaining(refusal)])
  expect(failures).toEqual(answers)
  const { partitions } = await client.groups.describe(jobs.name, 'g')
  expect(partitions[0]?.failed[0]?.error).toBe(`${refusal.message}; busy`)
})

test('a reason may be an error', async () => {
  const group = `g${made++}`
  const reason = new Error('no address', { cause: new Error('of the customer') }) as unknown as string
  await using _worker = demo.consume({ group }).run((_, delivery) => void delivery.park(reason))
  const parked = async (): Promise<string | undefined> => {
    const { partitions } = await client.groups.describe('demo', group)
    return partitions[0]?.failed[0]?.error
  }
  await expect.poll(parked).toBe('no address: of the customer')
})
