/** Starts a broker and appends a record. A defect that breaks this would fail any test, so it shows nothing about one. */
import { startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client'

await using broker = await startBroker({ topics: { orders: {} } })
await using client = connect(broker)
await client.topic('orders', { value: text }).append({ value: 'first' })
