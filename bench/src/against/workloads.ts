/** The workloads of `pnpm bench against`. They use only calls that every release since 3bb0e9b6 has. */
import { hash, randomBytes } from 'node:crypto'
import type * as Sdk from '@millrace/client'

type Topic = Sdk.Topic<Uint8Array>

/** The SDK of the measured package, and the cluster that runs the same package. */
export interface Target {
  readonly sdk: typeof Sdk
  readonly url: string
}

interface Workload {
  readonly title: string
  readonly partitions?: number
  /** Runs before the first turn, for example to append the records that each turn reads. */
  prepare?(topic: Topic): Promise<unknown>
  /** @returns the number of records */
  turn(topic: Topic, target: Target): Promise<number>
}

const APPEND_MS = 3_000
/** A turn has too few single appends for V8 to compile their path, so the first turns would measure the compiler. */
const WARM_UP_APPENDS = 10_000
const BATCH_RECORDS = 500
const READ_RECORDS = 2_000_000
const GROUP_RECORDS = 500_000
const KEYS = 1_000
const WORKERS = 16
const WORKER_RECORDS = 800_000
const MANY_PARTITIONS = 100
const SHORT = randomBytes(100)
const LONG = randomBytes(1_024)

/** Keeps `calls` calls in flight for a fixed time. `call` gets its number, and appends `records` records. */
async function appendFor(calls: number, records: number, call: (n: number) => Promise<unknown>): Promise<number> {
  const endMs = performance.now() + APPEND_MS
  let begun = 0
  const lane = async (): Promise<void> => {
    while (performance.now() < endMs) await call(begun++)
  }
  await Promise.all(Array.from({ length: calls }, lane))
  return begun * records
}

async function warmUpSingleAppends(topic: Topic): Promise<void> {
  for (let done = 0; done < WARM_UP_APPENDS; done++) await topic.append({ value: SHORT })
}

function batchOf(value: Uint8Array, partition = 0): { value: Uint8Array; partition: number }[] {
  return Array.from({ length: BATCH_RECORDS }, () => ({ value, partition }))
}

/** Returns the key, id and headers of record `n`. */
type Fields = (n: number) => Pick<Sdk.AppendInput<Uint8Array>, 'key' | 'id' | 'headers'>

function keysInTurn(keys: number): Fields {
  return n => ({ key: `key-${n % keys}` })
}

/** A hash gives both packages the same keys. */
const randomKeys: Fields = n => ({ key: `key-${hash('sha1', String(n), 'buffer').readUInt32LE() % KEYS}` })

const idsAndHeaders: Fields = n => ({
  key: `key-${n % KEYS}`,
  id: `job-${n}`,
  headers: { tenant: `tenant-${n % KEYS}`, 'request-id': `request-${n}` },
})

function filling(records: number, fields?: Fields): (topic: Topic) => Promise<void> {
  return async topic => {
    for (let first = 0; first < records; first += BATCH_RECORDS)
      await topic.appendMany(
        Array.from({ length: BATCH_RECORDS }, (_, i) => ({ value: SHORT, ...fields?.(first + i) })),
      )
  }
}

async function read(topic: Topic): Promise<number> {
  let bytes = 0
  for await (const { records } of topic.read({ from: 'earliest' }))
    for (const { value } of records) bytes += value.length
  return bytes / SHORT.length
}

/** Handles the backlog in a new consumer group, with one worker for each of `topics`. */
async function work(
  topics: readonly Topic[],
  records: number,
  { isAsync = false, ...options }: { concurrency?: number; isAsync?: boolean } = {},
): Promise<number> {
  const group = randomBytes(8).toString('hex')
  const { promise: caughtUp, resolve } = Promise.withResolvers<void>()
  let handled = 0
  const count = (): void => {
    if (++handled === records) resolve()
  }
  const handle = isAsync ? async (): Promise<void> => count() : count
  const workers = topics.map(topic => topic.consume({ group }).run(handle, options))
  await Promise.race([caughtUp, ...workers.map(({ finished }) => finished)])
  await Promise.all(workers.map(worker => worker.stop()))
  return handled
}

async function workTogether({ name }: Topic, { sdk, url }: Target, records: number, isAsync: boolean): Promise<number> {
  await using clients = new AsyncDisposableStack()
  const topics = Array.from({ length: WORKERS }, () => clients.use(sdk.connect(url)).topic(name, { value: sdk.bytes }))
  return await work(topics, records, { concurrency: 16, isAsync })
}

/** Several workers with asynchronous handlers, as most applications run them. */
function jobs(title: string, fields: Fields): Workload {
  return {
    title,
    prepare: filling(WORKER_RECORDS, fields),
    turn: (topic, target) => workTogether(topic, target, WORKER_RECORDS, true),
  }
}

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  one: {
    title: 'append 100 B, one at a time',
    prepare: warmUpSingleAppends,
    turn: topic => appendFor(1, 1, () => topic.append({ value: SHORT })),
  },
  each: {
    title: 'append 100 B, a promise each',
    turn: topic => appendFor(1_000, 1, () => topic.append({ value: SHORT })),
  },
  large: {
    title: 'append 1 KiB, a promise each',
    turn: topic => appendFor(1_000, 1, () => topic.append({ value: LONG })),
  },
  batch: {
    title: 'append 100 B, batches',
    turn: topic => appendFor(32, BATCH_RECORDS, () => topic.appendMany(batchOf(SHORT))),
  },
  read: { title: 'read 100 B', prepare: filling(READ_RECORDS), turn: read },
  group: {
    title: 'one member catches up',
    prepare: filling(GROUP_RECORDS),
    turn: topic => work([topic], GROUP_RECORDS),
  },
  keys: {
    title: 'one member, 1,000 keys',
    prepare: filling(GROUP_RECORDS, keysInTurn(KEYS)),
    turn: topic => work([topic], GROUP_RECORDS),
  },
  // The leader's scan runs far ahead of so few keys.
  few: {
    title: '16 workers, 10 keys',
    prepare: filling(GROUP_RECORDS, keysInTurn(10)),
    turn: (topic, target) => workTogether(topic, target, GROUP_RECORDS, false),
  },
  workers: jobs('16 workers, 1,000 keys', keysInTurn(KEYS)),
  random: jobs('16 workers, 1,000 random keys', randomKeys),
  fields: jobs('16 workers, 1,000 keys, ids and headers', idsAndHeaders),
  many: {
    title: 'append 1 KiB to 100 partitions, batches',
    partitions: MANY_PARTITIONS,
    turn: topic => appendFor(32, BATCH_RECORDS, n => topic.appendMany(batchOf(LONG, n % MANY_PARTITIONS))),
  },
}
