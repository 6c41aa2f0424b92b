/** The topics, values and worker events that the program, its workers and its checks share. */
import { type Client, json } from '@millrace/client'

export interface Order {
  readonly number: number
  /** Its handler cancels it and then acknowledges it with results, which must not count. */
  readonly isWithdrawn: boolean
  /** The handler adds the amount to the balance of the account, which is also the key of the order. */
  readonly deposit?: { readonly account: string; readonly amount: number } | undefined
}

/** A handler reads the balance with `latest`, and appends the next one as a result. */
export interface Balance {
  readonly sum: number
  /** Makes the result large, so that its transfer takes longer than the hand-out of the next order. */
  readonly padding: string
}

export interface Result {
  /** Number of the order. */
  readonly order: number
  /** Where the order is. All orders of a key are in one partition. */
  readonly partition: number
  readonly offset: number
  /** Names the run of the handler that has made it. */
  readonly attempt: string
  readonly fence: number
}

export interface Row {
  readonly number: number
  /** Until this time, workers give the row back. */
  readonly notBeforeMs: number
}

/**
 * The one partition of `imports` gets the number of each row, appended by its handler before it returns, and the last record of
 * each flow, under the flow's id as their key. So offsets say what came first, and no clock is needed.
 */
export type ImportEntry = number | 'last record'

/** An event of a worker: a handler has begun an order, or its acknowledgement was confirmed or refused. */
export interface OrderEvent extends Pick<Result, 'order' | 'attempt' | 'fence'> {
  readonly type: 'begun' | 'confirmed' | 'refused'
}

/** The numbers differ, so that each partition of results gets records from several partitions of orders. */
export const PARTITIONS = { orders: 3, balances: 2, invoices: 2, parcels: 4, rows: 3, imports: 1 } as const
export const GROUP = 'workers'

export function topicsOf(client: Client) {
  return {
    orders: client.topic('billing-orders', { value: json<Order>() }),
    invoices: client.topic('billing-invoices', { value: json<Result>() }),
    parcels: client.topic('billing-parcels', { value: json<Result>() }),
    balances: client.topic('billing-balances', { value: json<Balance>() }),
    rows: client.topic('billing-rows', { value: json<Row>() }),
    imports: client.topic('billing-imports', { value: json<ImportEntry>() }),
  }
}
