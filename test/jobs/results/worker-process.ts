/**
 * A worker that turns orders into invoices, parcels and balances, and imports rows. On SIGUSR2 it kills itself at the worst
 * moment: while its next acknowledgement is under way.
 */
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { MillraceError } from '@millrace/client'
import { joinRun } from '../../../packages/testkit/src/chaos/in-worker.ts'
import { type Balance, GROUP, type Order, type OrderEvent, topicsOf, type WorkerSettings } from './topics.ts'

const FAILURES = 0.01
const HANDLER_MS_MAX = 20
/** About the time that an acknowledgement takes. */
const DEATH_MS_MAX = 8
const BALANCE_BYTES = 20_000
const HANDLERS = { concurrency: 8 }
/** Nothing is parked, however often its workers fail or die. */
const MEMBER = { group: GROUP, attemptsMax: 1_000, deathsMax: 1_000, backoffMinMs: 20, backoffMaxMs: 200 }

const { name, settings, connect, record, reportReady } = joinRun<WorkerSettings, OrderEvent>()
const client = connect({ connectTimeoutMs: 60_000 })
const { orders, invoices, parcels, balances, rows, imports } = topicsOf(client)
let attempts = 0
let isDoomed = false

async function work(): Promise<void> {
  await sleep(Math.random() * HANDLER_MS_MAX)
  if (Math.random() < FAILURES) throw new Error('one of a hundred')
}

async function nextBalances({ deposit }: Order): Promise<readonly { key: string; value: Balance }[]> {
  if (deposit === undefined) return []
  const last = await balances.latest(deposit.account)
  const padding = randomBytes(BALANCE_BYTES / 2).toString('hex')
  return [{ key: deposit.account, value: { sum: (last?.value.sum ?? 0) + deposit.amount, padding } }]
}

function dieSoonIfDoomed(): void {
  if (isDoomed) setTimeout(() => process.kill(process.pid, 'SIGKILL'), Math.random() * DEATH_MS_MAX)
}

const orderWorker = orders.consume(MEMBER).run(async ({ key, value, partition, offset }, delivery) => {
  const event = { order: value.number, attempt: `${name}.${attempts++}`, fence: delivery.fence }
  const result = { key, value: { ...event, partition, offset } }
  record({ type: 'begun', ...event })
  // The read comes first: any delay would give a late result the time to arrive.
  const sums = await nextBalances(value)
  await work()
  if (value.isWithdrawn) await client.groups.cancel('orders', GROUP, { partition, offset })
  dieSoonIfDoomed()
  try {
    if (settings.appendsFirst) {
      await Promise.all([invoices.append(result), parcels.append(result), ...sums.map(sum => balances.append(sum))])
      await delivery.ack()
    } else {
      const append = [invoices.record(result), parcels.record(result), ...sums.map(sum => balances.record(sum))]
      await delivery.ack({ append })
    }
    record({ type: 'confirmed', ...event })
  } catch (error) {
    if (error instanceof MillraceError && error.outcome === 'not_stored') record({ type: 'refused', ...event })
    throw error
  }
}, HANDLERS)

const rowWorker = rows.consume({ ...MEMBER, order: 'none' }).run(async ({ value }, delivery) => {
  if (value.isHeldBack && !existsSync(settings.gate)) return delivery.release({ delayMs: 200 })
  await work()
  await imports.append({ value: value.number })
  dieSoonIfDoomed()
}, HANDLERS)

process.on('SIGUSR2', () => {
  isDoomed = true
})
await Promise.all([orderWorker.ready, rowWorker.ready])
reportReady()
