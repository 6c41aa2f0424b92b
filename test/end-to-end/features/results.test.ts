/** Results, `appendAll` and a flow in the SDK against three nodes, of which one is killed and another one stopped. */
import { json, type Topic } from '@millrace/client'
import { expect, test } from 'vitest'
import { startCluster } from '../base/testkit.ts'

const KEYS = 12
const LONG = { timeout: 60_000 }

async function valuesByKey(topic: Topic<number>): Promise<Record<string, number[]>> {
  const found: Record<string, number[]> = {}
  for await (const { records } of topic.read({ from: 'earliest' }))
    for (const { key, value } of records) found[key!] = [...(found[key!] ?? []), value]
  return found
}

test('each record is stored once and in order, and the last one comes after all jobs', {
  timeout: 120_000,
}, async () => {
  await using cluster = await startCluster()
  await using client = cluster.connect({ appendTimeoutMs: 60_000 })
  const topic = async (name: string): Promise<Topic<number>> => {
    await client.topics.create(name, { partitions: 3, replication: 3 })
    return client.topic(name, { value: json<number>() })
  }
  const [orders, audit, paid, reports] = await Promise.all([
    topic('orders'),
    topic('audit'),
    topic('paid'),
    topic('reports'),
  ])
  const partOf = { topic: 'reports', id: 'all' }
  const sent: Record<string, number[]> = {}
  const packed = new Set<string>()
  const packedAtEnd: number[] = []
  await using _payment = orders.consume({ group: 'payment', concurrency: 8 }).run(({ key, value }, delivery) => {
    const answer = delivery.ack({ append: [paid.record({ key, value, partOf })] })
    return value % 2 === 0 ? answer : undefined
  })
  await using _packing = paid.consume({ group: 'packing' }).run(({ key, value }) => void packed.add(`${key} ${value}`))
  await using _mail = reports.consume({ group: 'mail' }).run(() => void packedAtEnd.push(packed.size))

  let isOver = false
  const write = async (key: string): Promise<void> => {
    const values: number[] = []
    sent[key] = values
    for (let value = 0; !isOver; values.push(value++))
      await client.appendAll([orders.record({ key, value }), audit.record({ key, value })])
  }
  const written = Promise.all(Array.from({ length: KEYS }, (_, i) => write(`k${i}`)))
  const progress = async (): Promise<void> => {
    const goal = packed.size + 150
    await Promise.race([written, expect.poll(() => packed.size, LONG).toBeGreaterThan(goal)])
  }
  await progress()
  const killed = cluster.nodes[(await cluster.leaders('orders'))[0]! - 1]!
  await killed.crash()
  await progress()
  await killed.start()
  await killed.ready()
  await progress()
  await cluster.nodes.find(node => node !== killed)!.stop()
  await progress()
  isOver = true
  await written

  const done = Object.values(sent).flat().length
  await reports.schedule({ id: partOf.id, key: 'last', value: done, after: { group: 'packing', done } })
  await expect.poll(() => packedAtEnd[0], LONG).toBe(done)
  for (const each of [orders, audit, paid]) expect(await valuesByKey(each), each.name).toEqual(sent)
  expect(await valuesByKey(reports)).toEqual({ last: [done] })
})
