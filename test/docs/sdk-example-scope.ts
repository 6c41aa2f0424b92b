/** The names that the examples of the SDK reference use without defining them, backed by a broker in memory. */
import { generateKeyPairSync } from 'node:crypto'
import { connect, type GroupDelivery, json, type StandardSchema, type Stream } from 'millrace'
import { startBroker } from 'millrace/testing'

export type Order = { total: number }
type Note = { text: string }

const TOPICS = ['orders', 'paid', 'counters', 'prices', 'audit', 'mails', 'reports', 'urgent', 'normal', 'chats']

/** Stands in for zod, and accepts every value. */
const z = {
  number: (): number => 0,
  object: <T>(_shape: T): StandardSchema<T> => ({
    '~standard': { version: 1, vendor: 'test', validate: value => ({ value: value as T }) },
  }),
}

export async function openScope() {
  const broker = await startBroker({
    topics: Object.fromEntries(TOPICS.map(name => [name, { partitions: 1, keys: true }])),
  })
  const client = connect(broker)
  const topic = <T = Note>(name: string) => client.topic(name, { value: json<T>() })
  const order = { total: 12 }
  const note = { text: 'Hello' }
  const orders = topic<Order>('orders')
  await orders.append({ value: order })
  await topic('urgent').append({ value: note })
  const delivery = await new Promise<GroupDelivery<Order>>(next =>
    orders.consume({ group: 'held' }).subscribe({ next }),
  )
  const chat = topic('chats').stream('user-7/chat')
  const question = await chat.append(note)
  await chat.append(note)
  // An example reads this stream live, until somebody closes it.
  const live = topic('chats').stream('chat/42')
  live.observe({ live: true }).subscribe(() => void live.close())
  const handled = Promise.withResolvers<Order | Note>()
  return {
    url: broker.url,
    /** Resolves when a worker has called `charge` or `send`. */
    handled: handled.promise,
    names: {
      client,
      delivery,
      orders,
      paid: topic<Order>('paid'),
      counters: topic<number>('counters'),
      audit: topic('audit'),
      mails: topic('mails'),
      reports: topic('reports'),
      urgent: topic('urgent'),
      normal: topic('normal'),
      chats: topic('chats'),
      chat,
      question,
      saved: question.offset,
      name: 'user-7/answer',
      answer: ['Hello', 'world'],
      order,
      value: order,
      rows: [order],
      entry: note,
      mail: note,
      summary: note,
      // The examples use this name for a record's key, and for a signer's.
      key: String(generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' })),
      z,
      charge: (charged: Order) => handled.resolve(charged),
      send: (sent: Note) => handled.resolve(sent),
      show: (_note: Note, _offset: string) => void chat.close(),
      write: (stream: Stream<Note>, _signal: AbortSignal) => stream.close(note),
    },
    async [Symbol.asyncDispose]() {
      await client.close()
      await broker.close()
    },
  }
}
