/**
 * Moves the rows of the outbox to their topics. It keeps no position and takes no lock: a row is deleted after its record is
 * stored, and the row's id makes a second append harmless. So it may be killed at any moment, and several may run at once.
 */
import { type Client, text } from 'millrace'
import type { Database, OutboxRow } from './database.ts'

const ROWS_MAX = 1_000
/** A row that is appended again after this time is stored twice. */
const ID_WINDOW_MS = 3_600_000

/**
 * Relays the oldest rows.
 *
 * @returns how many there were
 * @throws AggregateError if some could not be appended. They stay, with the later rows of their keys; the others are relayed
 */
export async function relayOldest(db: Database, client: Client): Promise<number> {
  const rows = await db.oldestRows(ROWS_MAX)
  const stored: string[] = []

  // One after the other: if a row is refused, the next one of its key must not overtake it.
  async function relayKey(rowsOfKey: readonly OutboxRow[]): Promise<void> {
    for (const { id, topic, key, value } of rowsOfKey) {
      await client.writable()
      await client.topic(topic, { value: text, idWindowMs: ID_WINDOW_MS }).append({ id, key, value })
      stored.push(id)
    }
  }

  const keys = Map.groupBy(rows, ({ topic, key }) => `${topic} ${key}`)
  const results = await Promise.allSettled(Array.from(keys.values(), relayKey))
  if (stored.length > 0) await db.deleteRows(stored)
  const errors = results.flatMap(result => (result.status === 'rejected' ? [result.reason] : []))
  if (errors.length > 0) throw new AggregateError(errors, `${rows.length - stored.length} rows stay: ${errors[0]}`)
  return rows.length
}
