/** The three programs: one places an order, one relays the outbox, and one keeps the total of each customer. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, connect, json } from 'millrace'
import type { Database, Order } from './database.ts'
import { openPostgres } from './postgres.ts'
import { relayOldest } from './relay.ts'
import { openSqlite } from './sqlite.ts'

const POLL_MS = 100
const RETRY_MS = 1_000
const { DATABASE_URL = 'outbox.db', MILLRACE_URL = 'http://127.0.0.1:7070', MILLRACE_TOKEN } = process.env

async function relay(db: Database, client: Client, live: boolean): Promise<void> {
  for (;;) {
    try {
      if ((await relayOldest(db, client)) > 0) continue
      if (!live) return
      await sleep(POLL_MS)
    } catch (error) {
      if (!live) throw error
      process.stderr.write(`${error}\n`)
      await sleep(RETRY_MS)
    }
  }
}

async function project(db: Database, client: Client, live: boolean): Promise<void> {
  let from = await db.position()
  for await (const batch of client.topic('placed-orders', { value: json<Order>() }).read({ from, live })) {
    const orders = Array.from(batch.records, ({ value }) => value)
    await db.project(orders, { from, to: batch.position })
    from = batch.position
  }
  for (const { customer, cents } of await db.totals()) process.stdout.write(`${customer}: ${cents} cents\n`)
}

const [command, ...args] = process.argv.slice(2)
const [customer = '', cents = ''] = args
if (!(command === 'relay' || command === 'project' || (command === 'place' && /^\d{1,9}$/.test(cents)))) {
  process.stderr.write('usage: place CUSTOMER CENTS | relay [--live] | project [--live]\n')
  process.exit(2)
}

await using db = /^postgres(ql)?:/.test(DATABASE_URL) ? await openPostgres(DATABASE_URL) : openSqlite(DATABASE_URL)
if (command === 'place') {
  // This needs no broker: orders are taken while it is away.
  await db.place({ customer, cents: Number(cents) })
} else {
  await using client = connect(MILLRACE_URL, { token: MILLRACE_TOKEN })
  await client.topics.ensure('placed-orders')
  await (command === 'relay' ? relay : project)(db, client, args.includes('--live'))
}
