/** The events of all orders, each under the id of its order. */
import { type Client, json, type ReceivedRecord, type Topic } from 'millrace'
import type { OrderEvent, Rule } from './order.ts'

export type Orders = Topic<OrderEvent>

export async function openOrders(client: Client): Promise<Orders> {
  await client.topics.ensure('order-events', { keys: true, partitions: 12 })
  return client.topic('order-events', { value: json<OrderEvent>() })
}

export async function historyOf(orders: Orders, key: string): Promise<readonly ReceivedRecord<OrderEvent>[]> {
  const batches = await Array.fromAsync(orders.read({ key, from: 'earliest' }))
  return batches.flatMap(({ records }) => [...records])
}

/** Appends what the rule makes of the history, all or nothing. If somebody else was faster, it decides again. */
export async function decide(orders: Orders, key: string, rule: Rule): Promise<unknown> {
  const history = await historyOf(orders, key)
  const events = rule(history.map(({ value }) => value)).map(value => ({ key, value }))
  return orders.appendMany(events, { expect: { after: history.at(-1) } }).catch(error => {
    if (error.code === 'EXPECTATION_FAILED') return decide(orders, key, rule)
    throw error
  })
}
