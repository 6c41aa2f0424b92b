/**
 * A worker that turns orders into invoices, parcels and balances, and imports rows. After SIGUSR2 it kills itself at the worst
 * moment: while its next acknowledgement is under way.
 */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { MillraceError } from '@millrace/client'
import type { WorkerContext } from '../../base/workers.ts'
import { type Balance, GROUP, type Order, type OrderEvent, topicsOf } from './topics.ts'

const FAILURES = 0.01
const HANDLER_MS_MAX = 20
/** About the time that an acknowledgement takes. */
const DEATH_MS_MAX = 8
const BALANCE_BYTES = 20_000
/** Nothing is parked, however often its workers fail or die. */
const MEMBER = {
  logFailures: false,
  group: GROUP,
  attemptsMax: 1_000,
  deathsMax: 1_000,
  backoffMinMs: 20,
  backoffMaxMs: 200,
  concurrency: 8,
}

async function work(): Promise<void> {
  await sleep(Math.random() * HANDLER_MS_MAX)
  if (Math.random() < FAILURES) throw new Error('one of a hundred')
}

export async function billingWorker({ name, connect, record, signalled, die }: WorkerContext<OrderEvent>) {
  const client = connect()
  const { orders, invoices, parcels, balances, rows, imports } = topicsOf(client)
  let attempts = 0
  let isDoomed = false
  void signalled('SIGUSR2').then(() => {
    isDoomed = true
  })
  const dieSoonIfDoomed = (): unknown => isDoomed && setTimeout(die, Math.random() * DEATH_MS_MAX)

  async function nextBalances({ deposit }: Order): Promise<readonly { key: string; value: Balance }[]> {
    if (deposit === undefined) return []
    const last = await balances.latest(deposit.account)
    const padding = randomBytes(BALANCE_BYTES / 2).toString('hex')
    return [{ key: deposit.account, value: { sum: (last?.value.sum ?? 0) + deposit.amount, padding } }]
  }

  const orderWorker = orders.consume(MEMBER).run(async ({ key, value, partition, offset }, delivery) => {
    const event = { order: value.number, attempt: `${name}.${attempts++}`, fence: delivery.fence }
    const result = { key, value: { ...event, partition, offset } }
    record({ type: 'begun', ...event })
    // The read comes first: any delay would give a late result the time to arrive.
    const sums = await nextBalances(value)
    await work()
    if (value.isWithdrawn) await client.groups.cancel(orders.name, GROUP, { partition, offset })
    dieSoonIfDoomed()
    try {
      const append = [invoices.record(result), parcels.record(result), ...sums.map(sum => balances.record(sum))]
      await delivery.ack({ append })
      record({ type: 'confirmed', ...event })
    } catch (error) {
      if (error instanceof MillraceError && error.outcome === 'not_stored') record({ type: 'refused', ...event })
      throw error
    }
  })

  const rowWorker = rows.consume({ ...MEMBER, order: 'none' }).run(async ({ key, value }, delivery) => {
    if (Date.now() < value.notBeforeMs) return delivery.release({ delayMs: 1_000 })
    await work()
    await imports.append({ key, value: value.number })
    dieSoonIfDoomed()
  })
  await Promise.all([orderWorker.finished, rowWorker.finished])
}
