/** The shop, its outbox and the projection in SQLite. */
import { DatabaseSync } from 'node:sqlite'
import type { Database, Order, OutboxRow } from './database.ts'

const TABLES = `
CREATE TABLE IF NOT EXISTS outbox (
  seq   INTEGER PRIMARY KEY,
  id    TEXT NOT NULL UNIQUE DEFAULT (hex(randomblob(16))),
  topic TEXT NOT NULL,
  key   TEXT NOT NULL CHECK (octet_length(key) <= 1000),
  value TEXT NOT NULL CHECK (octet_length(value) <= 1000000)
);
CREATE TABLE IF NOT EXISTS orders (customer TEXT NOT NULL, cents INTEGER NOT NULL);
CREATE TABLE IF NOT EXISTS totals (customer TEXT PRIMARY KEY, cents INTEGER NOT NULL);
CREATE TABLE IF NOT EXISTS positions (name TEXT PRIMARY KEY, position TEXT NOT NULL);
INSERT OR IGNORE INTO positions VALUES ('totals', 'earliest')`

export function openSqlite(path: string): Database {
  const db = new DatabaseSync(path, { timeout: 30_000 })
  // A commit that a power failure could undo must not reach the relay.
  db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; ${TABLES}`)

  const insertOrder = db.prepare('INSERT INTO orders VALUES (?, ?)')
  // SQLite has one writer at a time, so all rows get their numbers in the order in which they commit.
  const enqueue = db.prepare('INSERT INTO outbox (topic, key, value) VALUES (?, ?, ?)')
  const oldest = db.prepare('SELECT id, topic, key, value FROM outbox ORDER BY seq LIMIT ?')
  const remove = db.prepare('DELETE FROM outbox WHERE id IN (SELECT value FROM json_each(?))')
  const position = db.prepare("SELECT position FROM positions WHERE name = 'totals'")
  const move = db.prepare("UPDATE positions SET position = ? WHERE name = 'totals' AND position = ?")
  const add = db.prepare('INSERT INTO totals VALUES (?, ?) ON CONFLICT DO UPDATE SET cents = cents + excluded.cents')
  const totals = db.prepare('SELECT customer, cents FROM totals ORDER BY 1')

  async function inTransaction(work: () => void): Promise<void> {
    db.exec('BEGIN IMMEDIATE')
    try {
      work()
      db.exec('COMMIT')
    } finally {
      if (db.isTransaction) db.exec('ROLLBACK')
    }
  }

  return {
    place: order =>
      inTransaction(() => {
        insertOrder.run(order.customer, order.cents)
        enqueue.run('placed-orders', order.customer, JSON.stringify(order))
      }),
    oldestRows: async countMax => oldest.all(countMax) as unknown as OutboxRow[],
    deleteRows: async ids => void remove.run(JSON.stringify(ids)),

    position: async () => String(position.get()?.position),
    project: (orders, { from, to }) =>
      inTransaction(() => {
        if (move.run(to, from).changes === 0) throw new Error('another process runs this projection')
        for (const { customer, cents } of orders) add.run(customer, cents)
      }),
    totals: async () => totals.all() as unknown as Order[],
    [Symbol.asyncDispose]: async () => db.close(),
  }
}
