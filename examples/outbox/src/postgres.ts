/** The shop, its outbox and the projection in Postgres. */
import pg from 'pg'
import type { Database, Order, OutboxRow } from './database.ts'

const TABLES = `
CREATE TABLE IF NOT EXISTS outbox (
  seq   bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  id    uuid NOT NULL UNIQUE DEFAULT gen_random_uuid(),
  topic text NOT NULL,
  key   text NOT NULL CHECK (octet_length(key) <= 1000),
  value text NOT NULL CHECK (octet_length(value) <= 1000000)
);
CREATE TABLE IF NOT EXISTS orders (customer text NOT NULL, cents bigint NOT NULL);
CREATE TABLE IF NOT EXISTS totals (customer text PRIMARY KEY, cents bigint NOT NULL);
CREATE TABLE IF NOT EXISTS positions (name text PRIMARY KEY, position text NOT NULL);
INSERT INTO positions VALUES ('totals', 'earliest') ON CONFLICT DO NOTHING`

const ADD_TO_TOTAL =
  'INSERT INTO totals VALUES ($1, $2) ON CONFLICT (customer) DO UPDATE SET cents = totals.cents + excluded.cents'
const MOVE_POSITION = "UPDATE positions SET position = $1 WHERE name = 'totals' AND position = $2"

/** Call it inside of the transaction that the record belongs to. */
async function enqueue(transaction: pg.ClientBase, topic: string, key: string, value: unknown): Promise<void> {
  // Held until the commit, so the rows of a key get their numbers in the order in which they commit.
  await transaction.query('SELECT pg_advisory_xact_lock(hashtext($1), hashtext($2))', [topic, key])
  const row = [topic, key, JSON.stringify(value)]
  await transaction.query('INSERT INTO outbox (topic, key, value) VALUES ($1, $2, $3)', row)
}

export async function openPostgres(url: string): Promise<Database> {
  const pool = new pg.Pool({ connectionString: url })
  // Without listeners, a connection that breaks would end the process. The pool opens another one.
  const report = (error: Error) => process.stderr.write(`${error.message}\n`)
  pool.on('error', report).on('connect', connection => connection.on('error', report))

  async function inTransaction(work: (transaction: pg.ClientBase) => Promise<unknown>): Promise<void> {
    const connection = await pool.connect()
    try {
      await connection.query('BEGIN')
      await work(connection)
      await connection.query('COMMIT')
      connection.release()
    } catch (error) {
      // Closing the connection rolls back, in whatever state it is.
      connection.release(true)
      throw error
    }
  }

  // A real service has migrations. Here, each program may be the first one.
  if ((await pool.query("SELECT to_regclass('positions') AS found")).rows[0].found === null)
    await pool.query(`SELECT pg_advisory_xact_lock(0); ${TABLES}`)

  return {
    place: order =>
      inTransaction(async transaction => {
        await transaction.query('INSERT INTO orders VALUES ($1, $2)', [order.customer, order.cents])
        await enqueue(transaction, 'placed-orders', order.customer, order)
      }),
    oldestRows: async countMax =>
      (await pool.query<OutboxRow>('SELECT id, topic, key, value FROM outbox ORDER BY seq LIMIT $1', [countMax])).rows,
    deleteRows: async ids => void (await pool.query('DELETE FROM outbox WHERE id = ANY($1)', [ids])),

    position: async () => (await pool.query("SELECT position FROM positions WHERE name = 'totals'")).rows[0].position,
    project: (orders, { from, to }) =>
      inTransaction(async transaction => {
        const { rowCount } = await transaction.query(MOVE_POSITION, [to, from])
        if (rowCount === 0) throw new Error('another process runs this projection')
        for (const { customer, cents } of orders) await transaction.query(ADD_TO_TOTAL, [customer, cents])
      }),
    totals: async () => (await pool.query<Order>('SELECT customer, cents::float8 FROM totals ORDER BY 1')).rows,
    [Symbol.asyncDispose]: () => pool.end(),
  }
}
