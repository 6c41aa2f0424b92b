/** Orders become results, and rows are imported with a last record, while workers and leaders of a real cluster are killed. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, MillraceError, type Topic } from '@millrace/client'
import { LeaderFaults, WorkerPool } from '../../../packages/testkit/src/chaos/index.ts'
import { startCluster, temporaryFolder } from '../../../packages/testkit/src/index.ts'
import { checkBalances, checkImport, checkResults } from './check-results.ts'
import { FLOW, GROUP, type Order, type OrderEvent, PARTITIONS, topicsOf, type WorkerSettings } from './topics.ts'

export interface ResultsRun {
  /** That get results. Withdrawn ones come on top. */
  readonly orders: number
  readonly rows: number
  /** Orders and rows are appended evenly over this time, if the workers keep up. The number of kills is what fits into it. */
  readonly seconds: number
  readonly workers: number
  readonly workerKillMs: number
  /** From when a killed node serves again until the next one is killed. */
  readonly leaderKillMs: number
  /** Workers append and then acknowledge, and the flow waits for one row too few. The checks must find both. */
  readonly plantsDefects?: boolean
}

export interface ResultsVerdict {
  readonly violations: readonly string[]
  readonly workerKills: number
  readonly leaderKills: number
  /** Orders whose worker never heard that its acknowledgement had counted: the kills have hit what matters. */
  readonly unconfirmed: number
}

const KEYS = 1_000
const ORDERS_PER_WITHDRAWN = 200
const ACCOUNTS = 20
/** Each round of orders begins with consecutive deposits to one account, so that each needs the result of the one before. */
const ROUND = { orders: 100, deposits: 5 }
const FEED_MS = 20
/** The feed pauses while a topic has more unsettled jobs. An account takes its deposits one at a time, so they drain slowly. */
const BACKLOG_MAX = 600
const PORTION_JOBS = 2_000
const READY_SHARE_MIN = 0.8
/** How long a step may take that only waits for leaders, or for the rest of the work. */
const PATIENCE_MS = 120_000
/** Several times what the progress of a flow takes to arrive. Only if a record comes in this time is something wrong. */
const QUIET_MS = 3_000

/** Calls until there is an answer other than `false`, also through failovers. The call must be safe to repeat. */
async function persist<T>(what: string, call: () => Promise<T | false>): Promise<T> {
  let cause: unknown
  for (const endMs = performance.now() + PATIENCE_MS; performance.now() < endMs; await sleep(100)) {
    try {
      const answer = await call()
      if (answer !== false) return answer
    } catch (error) {
      if (!(error instanceof MillraceError && (error.retryable || error.outcome === 'unknown'))) throw error
      cause = error
    }
  }
  throw new Error(`waited ${PATIENCE_MS / 1_000} s for ${what}`, { cause })
}

/** Appends evenly over some time, or as fast as the workers follow. The records have ids, so a call that has failed is repeated. */
async function feed<T>(
  client: Client,
  topic: Topic<T>,
  records: Parameters<Topic<T>['appendMany']>[0],
  seconds: number,
) {
  const all = [...records]
  const startMs = performance.now()
  for (let sent = 0; sent < all.length; ) {
    await untilUnsettled(client, topic.name, BACKLOG_MAX)
    for (const end = Math.min(all.length, sent + PORTION_JOBS); sent < end; await sleep(FEED_MS)) {
      const dueCount = Math.ceil((all.length * (performance.now() - startMs)) / (seconds * 1_000))
      const due = all.slice(sent, Math.min(end, dueCount))
      await persist(`an append to ${topic.name}`, () => topic.appendMany(due))
      sent += due.length
    }
  }
}

function readAll<T>(topic: Topic<T>) {
  return persist(`the records of ${topic.name}`, async () => {
    const all: { readonly key: string | null; readonly value: T }[] = []
    for await (const { records } of topic.read({ from: 'earliest' }))
      for (const { key, value } of records) all.push({ key, value })
    return all
  })
}

async function untilUnsettled(client: Client, topic: string, countMax: number): Promise<void> {
  let lastSeen: unknown
  await persist(`the jobs of ${topic}`, async () => {
    const { partitions } = await client.groups.describe(topic, GROUP)
    lastSeen = partitions
    const unsettled = partitions.reduce((sum, partition) => sum + partition.unsettled, 0)
    return partitions.every(({ leaderNode }) => leaderNode !== 0) && unsettled <= countMax
  }).catch(cause => {
    throw new Error(`jobs of ${topic} are left: ${JSON.stringify(lastSeen)}`, { cause })
  })
}

/**
 * A new leader waits 45 s for the members that it has inherited, which would stall the run after most kills. So this does what
 * an operator would. A member that was only slow loses its records, which must be safe too.
 */
async function takeBackFromAbsent(client: Client, topic: string): Promise<void> {
  await persist(`absent members of ${topic}`, async () => {
    const { partitions } = await client.groups.describe(topic, GROUP)
    for (const { partition, members } of partitions)
      for (const { member, joinedTime } of members)
        if (joinedTime === undefined) await client.groups.takeBack(topic, GROUP, { member, partition })
  })
}

/** Kills a random worker, at once or during its next acknowledgement. */
function killWorker(pool: WorkerPool<WorkerSettings, OrderEvent>, size: number): void {
  const ready = pool.workers.filter(({ isReady }) => isReady)
  // On a busy machine, kills would otherwise outrun the starts, and no work would be done.
  if (ready.length < size * READY_SHARE_MIN) return
  ready[Math.floor(Math.random() * ready.length)]?.child.kill(Math.random() < 0.5 ? 'SIGKILL' : 'SIGUSR2')
}

/** Asks, for results that have just become readable, whether their orders are acknowledged. @returns what is wrong */
async function watchResults(client: Client, signal: AbortSignal): Promise<readonly string[]> {
  const violations: string[] = []
  try {
    for await (const { records } of topicsOf(client).invoices.read({ from: 'earliest', live: true, signal })) {
      for (const { value } of Array.from(records).slice(-1)) {
        const place = { partition: value.partition, offset: value.offset }
        const found = await persist('the state of an order', () => client.groups.find('orders', GROUP, place))
        // An order ends with its last result. Until then it counts as handed out, but no member has it.
        const isInTransit = found.state === 'handedOut' && found.member === undefined
        if (found.state !== 'done' && !isInTransit)
          violations.push(`a result of order ${value.order} was read while the order was ${found.state}`)
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error
  }
  return violations
}

function orderOf(number: number, isWithdrawn: boolean): Order {
  if (number % ROUND.orders >= ROUND.deposits) return { number, isWithdrawn }
  const account = `account-${Math.floor(number / ROUND.orders) % ACCOUNTS}`
  return { number, isWithdrawn, deposit: { account, amount: number + 1 } }
}

async function readBalances(client: Client, orders: readonly Order[]): Promise<ReadonlyMap<string, number>> {
  const sums = new Map<string, number>()
  for (const account of new Set(orders.flatMap(({ deposit }) => deposit?.account ?? []))) {
    const last = await persist(`the balance of ${account}`, () => topicsOf(client).balances.latest(account))
    sums.set(account, last?.value.sum ?? 0)
  }
  return sums
}

async function moveOrders(client: Client, orders: readonly Order[], seconds: number): Promise<void> {
  const keyOf = (): string => `customer-${Math.floor(Math.random() * KEYS)}`
  const records = orders.map(value => ({ id: String(value.number), key: value.deposit?.account ?? keyOf(), value }))
  await feed(client, topicsOf(client).orders, records, seconds)
  await untilUnsettled(client, 'orders', 0)
}

/** One row is held back until all others are done, so a flow that counts a single row twice ends visibly early. */
async function importRows(client: Client, faults: LeaderFaults, gate: string, run: ResultsRun): Promise<void> {
  const { rows, imports } = topicsOf(client)
  const after = { topic: 'rows', group: GROUP, done: run.plantsDefects ? run.rows - 1 : run.rows }
  const schedule = () => persist('the flow', () => imports.schedule({ id: FLOW.id, value: 'last record', after }))
  await schedule()
  const records = Array.from({ length: run.rows }, (_, number) => {
    const id = String(number)
    return { id, key: id, value: { number, isHeldBack: number === run.rows - 1 }, partOf: FLOW }
  })
  await feed(client, rows, records, run.seconds)
  await untilUnsettled(client, 'rows', 1)
  await sleep(QUIET_MS)

  // The flow's leader dies about when the flow ends, and again afterwards. Neither that nor the same call begins it again.
  writeFileSync(gate, '')
  await untilUnsettled(client, 'rows', 0)
  await sleep(Math.random() * 1_000)
  await faults.kill({ topic: FLOW.topic })
  await persist('the end of the flow', async () => (await client.flows.get(FLOW))?.state === 'finished')
  await schedule()
  await faults.kill({ topic: FLOW.topic })
}

export async function runResults(run: ResultsRun): Promise<ResultsVerdict> {
  await using cluster = await startCluster()
  using folder = temporaryFolder('results')
  await using client = cluster.connect()
  for (const [name, partitions] of Object.entries(PARTITIONS))
    await client.topics.create(name, { partitions, keys: name === 'balances' })
  const gate = join(folder.path, 'gate')
  await using pool = new WorkerPool<WorkerSettings, OrderEvent>({
    program: join(import.meta.dirname, 'worker-process.ts'),
    cluster,
    settings: () => ({ gate, appendsFirst: run.plantsDefects === true }),
    isSupervised: true,
  })
  await pool.start(run.workers)

  const orders: Order[] = []
  for (let count = 1; count <= run.orders; count++) {
    if (count % ORDERS_PER_WITHDRAWN === 0) orders.push(orderOf(orders.length, true))
    orders.push(orderOf(orders.length, false))
  }

  const faults = new LeaderFaults(cluster)
  const over = new AbortController()
  const repeat = async (everyMs: number, act: (round: number) => unknown): Promise<void> => {
    await sleep(everyMs)
    for (let round = 0; !over.signal.aborted; round++) {
      await act(round)
      await sleep(everyMs)
    }
  }
  const topicNames = Object.keys(PARTITIONS)
  // Restarts take processor time from the work. Kills that went on until the work is done would multiply on a slow machine.
  const isKillDue = (kills: number, everyMs: number): boolean => kills * everyMs < run.seconds * 1_000
  const work = Promise.all([moveOrders(client, orders, run.seconds), importRows(client, faults, gate, run)])
  const watching = watchResults(client, over.signal)
  const kills = Promise.all([
    repeat(run.workerKillMs, () => {
      if (isKillDue(pool.workers.length - run.workers, run.workerKillMs)) killWorker(pool, run.workers)
    }),
    repeat(run.leaderKillMs, async round => {
      for (const topic of ['orders', 'rows']) await takeBackFromAbsent(client, topic)
      if (isKillDue(round, run.leaderKillMs)) await faults.kill({ topic: topicNames[round % topicNames.length]! })
    }),
  ])
  try {
    // The others end early only if they fail.
    await Promise.race([work, watching, kills])
  } finally {
    over.abort()
    // No node may be started once the cluster is gone.
    await kills
  }
  await sleep(QUIET_MS)

  const { invoices, parcels, imports } = topicsOf(client)
  const results = { invoices: await readAll(invoices), parcels: await readAll(parcels) }
  const entries = (await readAll(imports)).map(({ value }) => value)
  const events = pool.events()
  const confirmed = new Set(events.flatMap(({ type, order }) => (type === 'confirmed' ? [order] : [])))
  const ended = pool.workers.filter(({ exit }) => exit !== undefined)
  const failed = ended.filter(({ exit }) => exit?.signal !== 'SIGKILL')
  return {
    violations: [
      ...failed.map(worker => worker.describeEnd()),
      ...checkImport(run.rows, entries),
      ...checkBalances(orders, await readBalances(client, orders)),
      ...checkResults(orders, results, events),
      ...(await watching),
    ],
    workerKills: ended.length - failed.length,
    leaderKills: faults.kills,
    unconfirmed: run.orders - confirmed.size,
  }
}
