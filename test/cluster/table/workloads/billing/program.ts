/** Orders become results, and rows are imported as flows, by workers in processes of their own. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Topic } from '@millrace/client'
import { violated } from '../../base/findings.ts'
import type { Feature, Program } from '../../base/program.ts'
import { until } from '../../base/stage.ts'
import { Workers } from '../../base/workers.ts'
import { checkBalances, checkImport, checkResults } from './check-results.ts'
import { GROUP, type Order, type OrderEvent, PARTITIONS, topicsOf } from './topics.ts'

const ORDERS_PER_ROUND = 6
const KEYS = 10
const ORDERS_PER_WITHDRAWN = 17
const ACCOUNTS = 3
/** Each series of orders begins with consecutive deposits to one account, so that each needs the result of the one before. */
const SERIES = { orders: 12, deposits: 3 }
const ROWS = 4
/** Several times what the progress of a flow takes to arrive. */
const QUIET_MS = 2_000

function orderOf(number: number): Order {
  const isWithdrawn = number % ORDERS_PER_WITHDRAWN === 1
  if (number % SERIES.orders >= SERIES.deposits) return { number, isWithdrawn }
  const account = `account-${Math.floor(number / SERIES.orders) % ACCOUNTS}`
  return { number, isWithdrawn, deposit: { account, amount: number + 1 } }
}

export const billing: Feature = async program => {
  const { stage, client } = program
  const topics = topicsOf(client)
  const create = ([name, partitions]: [string, number]) =>
    program.createTopic(`billing-${name}`, name === 'balances', partitions)
  await Promise.all(Object.entries(PARTITIONS).map(create))
  const workers = new Workers<OrderEvent>(stage, 'billing', 2)
  program.killers.push(() => workers.signalOldest(Math.random() < 0.3 ? 'SIGKILL' : 'SIGUSR2'))
  const orders: Order[] = []
  const flows: string[] = []

  program.repeat('orders', () => {
    const added = Array.from({ length: ORDERS_PER_ROUND * stage.load }, (_, at) => orderOf(orders.length + at))
    orders.push(...added)
    const anyKey = (): string => `customer-${Math.floor(Math.random() * KEYS * stage.load)}`
    return topics.orders.appendMany(added.map(value => ({ key: value.deposit?.account ?? anyKey(), value })))
  })

  const after = { topic: topics.rows.name, group: GROUP, done: ROWS }
  const schedule = (id: string) => topics.imports.schedule({ id, key: id, value: 'last record', after })
  program.repeat('imports', async round => {
    if (round % 3 !== 0) return
    const key = `import-${round}`
    flows.push(key)
    const partOf = await schedule(key)
    // One row is held back, so a flow that counts another one twice ends visibly early.
    const rows = Array.from({ length: ROWS }, (_, number) => ({
      number,
      notBeforeMs: number ? 0 : Date.now() + QUIET_MS,
    }))
    await topics.rows.appendMany(rows.map(value => ({ key, value, partOf, partition: value.number % PARTITIONS.rows })))
  })

  const early = watchResults(program)

  return async () => {
    for (const { name } of [topics.orders, topics.rows]) await stage.untilSettled(name, GROUP)
    for (const id of flows)
      await until(
        `the end of ${id}`,
        async () => (await client.flows.get({ topic: topics.imports.name, id }))?.state === 'finished',
      )
    // The same call does not begin a flow again.
    await Promise.all(flows.map(schedule))
    await sleep(QUIET_MS)
    const results = { invoices: await readAll(topics.invoices), parcels: await readAll(topics.parcels) }
    const entries = Map.groupBy(await readAll(topics.imports), ({ key }) => key)
    const balances = new Map((await readAll(topics.balances)).map(({ key, value }) => [key!, value.sum]))
    return violated([
      ...workers.failures,
      ...flows.flatMap(id => checkImport(ROWS, entries.get(id)?.map(({ value }) => value) ?? [])),
      ...checkBalances(orders, balances),
      ...checkResults(orders, results, workers.events),
      ...early,
    ])
  }
}

async function readAll<T>(topic: Topic<T>): Promise<{ readonly key: string | null; readonly value: T }[]> {
  const all = []
  for await (const { records } of topic.read({ from: 'earliest' }))
    for (const { key, value } of records) all.push({ key, value })
  return all
}

/** Asks, for results that have just become readable, whether their orders are acknowledged. @returns what is wrong so far */
function watchResults(program: Program): readonly string[] {
  const { orders, invoices } = topicsOf(program.client)
  const violations: string[] = []
  program.keepRunning(async () => {
    for await (const { records } of invoices.read({ from: 'earliest', live: true }))
      for (const { value } of Array.from(records).slice(-1)) {
        const place = { partition: value.partition, offset: value.offset }
        const found = await until('the state of an order', () => program.client.groups.find(orders.name, GROUP, place))
        // An order ends with its last result. Until then it counts as handed out, but no member has it.
        const isInTransit = found.state === 'handedOut' && found.member === undefined
        if (found.state !== 'done' && !isInTransit)
          violations.push(`a result of order ${value.order} was read while the order was ${found.state}`)
      }
  })
  return violations
}
