/**
 * `appendAll` stores an order together with a copy in another topic, and a worker acknowledges each order with an invoice. Each
 * order has one copy and one invoice, and the invoices of a key are in order.
 */
import { Deliveries } from '../base/deliveries.ts'
import { type Finding, finding } from '../base/findings.ts'
import type { Feature } from '../base/program.ts'
import { named, readRecords, type StoredRecord } from '../base/records.ts'

export const results: Feature = async program => {
  const { stage, ledger } = program
  const orders = await program.createTopic('orders')
  const copies = await program.createTopic('copies')
  const invoices = await program.createTopic('invoices')
  const handled = new Deliveries()

  program.repeat('calls of appendAll', number => {
    const record = { key: `key-${number % 7}`, value: named(`order-${number}`) }
    const call = () => program.client.appendAll([orders.record(record), copies.record(record)])
    return program.write(record.value.name, call, ([order]) => order)
  })

  // All invoices go to one partition, whose offsets then show their order.
  program.work(orders, 'billing', (order, delivery) =>
    handled.ack(order, delivery, [invoices.record({ key: order.key, value: order.value, partition: 0 })]),
  )

  /** Each order has one record in `others`, and each of those has its order. */
  function checkPairs(topic: string, records: readonly StoredRecord[], others: readonly StoredRecord[]): Finding[] {
    const stored = new Set(records.map(({ name }) => name))
    const byName = Map.groupBy(others, ({ name }) => name)
    return [...stored.union(byName)].flatMap(name => {
      const count = byName.get(name)?.length ?? 0
      const text = `${name} is ${stored.has(name) ? 'stored' : 'not stored'}, and has ${count} ${topic}`
      const span = { fromMs: ledger.spanOf(name).fromMs, toMs: (handled.spanOf(name) ?? ledger.spanOf(name)).toMs }
      if (count === 0) return [finding('missing', text, span)]
      if (count > 1) return [finding('repeated', text, span)]
      return stored.has(name) ? [] : [finding('lost', text, span)]
    })
  }

  return async () => {
    const { records, findings } = await program.compare('orders')
    const storedInvoices = await readRecords(stage.client, 'invoices')
    return [
      ...findings,
      ...checkPairs('copies', records, await readRecords(stage.client, 'copies')),
      ...checkPairs('invoices', records, storedInvoices),
      ...ledger.checkOrder(storedInvoices),
    ]
  }
}
