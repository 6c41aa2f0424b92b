/**
 * Keeps a table of all orders in SQLite, and prints the revenue of each customer. The position is stored in the same transaction
 * as the rows, so each event counts once, whenever the program is killed.
 */
import { DatabaseSync } from 'node:sqlite'
import { connect } from 'millrace'
import type { OrderEvent } from './order.ts'
import { openOrders } from './store.ts'

const db = new DatabaseSync(process.env.ORDERS_DB ?? 'orders.db', { timeout: 5_000 })
db.exec(`
  CREATE TABLE IF NOT EXISTS orders (id TEXT PRIMARY KEY, customer TEXT, cents INTEGER, state TEXT);
  CREATE TABLE IF NOT EXISTS positions (name TEXT PRIMARY KEY, position TEXT);
  INSERT OR IGNORE INTO positions VALUES ('orders', 'earliest')`)
const insert = db.prepare("INSERT INTO orders VALUES (?, ?, ?, 'placed')")
const update = db.prepare('UPDATE orders SET state = ? WHERE id = ?')
const stored = db.prepare("SELECT position FROM positions WHERE name = 'orders'")
const move = db.prepare("UPDATE positions SET position = ? WHERE name = 'orders' AND position = ?")
const revenue = db.prepare("SELECT customer, sum(cents) AS cents FROM orders WHERE state = 'invoiced' GROUP BY 1")

function apply(id: string | null, event: OrderEvent): void {
  if (event.type === 'placed') insert.run(id, event.customer, event.cents)
  else update.run(event.type, id)
}

await using client = connect(process.env.MILLRACE_URL ?? 'http://127.0.0.1:7070', { token: process.env.MILLRACE_TOKEN })
const orders = await openOrders(client)
let from = String(stored.get()?.position)
for await (const { records, position } of orders.read({ from, live: process.argv.includes('--live') })) {
  db.exec('BEGIN')
  try {
    if (move.run(position, from).changes === 0) throw new Error('another process runs this projection')
    for (const { key, value } of records) apply(key, value)
    db.exec('COMMIT')
  } catch (error) {
    db.exec('ROLLBACK')
    throw error
  }
  from = position
}
for (const { customer, cents } of revenue.all()) process.stdout.write(`${customer}: ${cents} cents\n`)
