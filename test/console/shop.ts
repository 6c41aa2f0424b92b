/** A healthy shop for the manual's pictures: orders that arrive in waves, their workers, a flow and a chat. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, json, type Topic } from '@millrace/client'

const PARTITIONS = { orders: 6, payments: 3, mails: 3, 'page-views': 6, products: 3, reports: 1, chats: 3 } as const
const ITEMS = ['lamp', 'kettle', 'desk', 'rug', 'bulb', 'shelf', 'mirror'] as const

/** `jobMs` is the mean time of a job, and `next` the topic that gets its result. */
const GROUPS: readonly { topic: string; group: string; workers: number; jobMs: number; next?: string }[] = [
  { topic: 'orders', group: 'billing', workers: 2, jobMs: 150, next: 'payments' },
  { topic: 'orders', group: 'packing', workers: 4, jobMs: 900 },
  { topic: 'payments', group: 'receipts', workers: 1, jobMs: 40, next: 'mails' },
  { topic: 'mails', group: 'sender', workers: 2, jobMs: 300 },
  { topic: 'page-views', group: 'analytics', workers: 1, jobMs: 5 },
  { topic: 'products', group: 'import', workers: 1, jobMs: 20 },
]

const topicOf = (client: Client, name: string): Topic<object> => client.topic(name, { value: json<object>() })

/** Creates the topics, and starts workers and a reader, which end when the client closes. */
export async function openShop(client: Client): Promise<void> {
  for (const [name, partitions] of Object.entries(PARTITIONS))
    await client.topics.create(name, { partitions, keys: name === 'chats' })
  for (const { topic, group, workers, jobMs, next } of GROUPS) {
    for (let i = 1; i <= workers; i++) {
      const consumer = topicOf(client, topic).consume({ group, name: `${group}-${i}` })
      const worker = consumer.run(
        async ({ key, value }, delivery) => {
          await sleep(jobMs * (0.5 + Math.random()))
          if (next !== undefined) await delivery.ack({ append: [topicOf(client, next).record({ key, value })] })
        },
        { concurrency: 32 },
      )
      await worker.ready
    }
  }
  topicOf(client, 'orders')
    .observe()
    .subscribe(delivery => delivery.ack())
  await topicOf(client, 'mails').schedule({ id: 'newsletter', value: { list: 'weekly' }, cron: '0 9 * * MON' })
  const after = { topic: 'products', group: 'import', jobs: 5_000 }
  await topicOf(client, 'reports').schedule({ id: 'spring-range', value: { file: 'spring.csv' }, after })
  await writeChat(client)
}

async function writeChat(client: Client): Promise<void> {
  const chat = topicOf(client, 'chats').stream('c-1042/support')
  await chat.append({ role: 'user', content: 'When will my desk lamp arrive?' })
  const answer = 'Your lamp was packed this morning. It ships by express and should reach you tomorrow before noon.'
  for (const delta of answer.split(/(?= )/)) await chat.append({ type: 'text-delta', id: 'answer', delta })
  await chat.close({ type: 'finish' })
}

/** Appends orders, page views and the flow's jobs until the signal fires. */
export async function trade(client: Client, signal: AbortSignal): Promise<void> {
  const pick = (count: number): number => Math.floor(Math.random() * count)
  const events = (mean: number, value: (item: string) => object) =>
    Array.from({ length: Math.ceil(mean * (0.5 + Math.random())) }, () => ({
      key: `c-${1_000 + pick(9_000)}`,
      value: value(ITEMS[pick(ITEMS.length)]!),
    }))
  const partOf = { topic: 'reports', id: 'spring-range' }
  for (let step = 0; !signal.aborted; step++) {
    const wave = 1 + 0.3 * Math.sin(step / 110)
    await Promise.all([
      topicOf(client, 'orders').appendMany(events(9 * wave, item => ({ item, total: 10 + pick(240) }))),
      topicOf(client, 'page-views').appendMany(events(120 * wave, item => ({ path: `/products/${item}` }))),
      topicOf(client, 'products').append({ id: `spring-${step}`, value: { row: step }, partOf }),
      sleep(250),
    ])
  }
}
