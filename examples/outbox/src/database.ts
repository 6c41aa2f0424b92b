/** What the programs need from a database. postgres.ts and sqlite.ts have the SQL. */

export interface Order {
  readonly customer: string
  readonly cents: number
}

/** A record that waits in the outbox. */
export interface OutboxRow {
  /** Random, so that it never repeats, not even in a database that was restored from a backup. */
  readonly id: string
  readonly topic: string
  readonly key: string
  readonly value: string
}

export interface Database extends AsyncDisposable {
  /** Stores the order and its row in the outbox, both or neither. */
  place(order: Order): Promise<void>
  /** The oldest rows of the outbox. Those of one key are in the order of their commits. */
  oldestRows(countMax: number): Promise<readonly OutboxRow[]>
  deleteRows(ids: readonly string[]): Promise<void>

  /** Where the projection goes on. */
  position(): Promise<string>
  /**
   * Adds the orders to the totals and moves the position, both or neither.
   *
   * @throws Error if the position is no longer `from`
   */
  project(orders: readonly Order[], positions: { readonly from: string; readonly to: string }): Promise<void>
  /** The sum of each customer's orders. */
  totals(): Promise<readonly Order[]>
}
