// @module-tag slow
/** A backlog in some partitions does not hide the others from a caller that gets a limited number of records at a time. */
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, text } from '@millrace/client'
import { expect, onTestFinished, test } from 'vitest'
import { startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'

const PARTITIONS = [0, 1, 2, 3, 4, 5]
const BACKLOG = 200

async function start(nodeCount: number, backlog = BACKLOG) {
  const nodes = await startMemoryNodes(nodeCount)
  const client = connect(nodes[0]!.url)
  onTestFinished(async () => {
    await client.close()
    await Promise.all(nodes.map(node => node.close()))
  })
  await client.topics.create('orders', { partitions: PARTITIONS.length })
  const orders = client.topic('orders', { value: text })
  for (const partition of PARTITIONS) await orders.appendMany(Array(backlog).fill({ value: '', partition }))
  return { orders, url: `${nodes[0]!.url}/v1/topics/orders` }
}

/** Fails unless each partition is served before any has lost its backlog. */
async function expectTurns(nextPartition: () => Promise<number>): Promise<void> {
  const seen = new Set<number>()
  for (let calls = 0; calls < BACKLOG && seen.size < PARTITIONS.length; calls++) seen.add(await nextPartition())
  expect([...seen].sort()).toEqual(PARTITIONS)
}

test.each([1, 3])('reads over HTTP with max, on %i nodes', async nodeCount => {
  const { url } = await start(nodeCount)
  const offsets = PARTITIONS.map(() => 0)
  await expectTurns(async () => {
    const from = offsets.map((offset, partition) => `${partition}:${offset}`)
    const { partition, offset } = JSON.parse(await (await fetch(`${url}/records?max=1&from=${from}`)).text())
    offsets[partition] = offset + 1
    return partition
  })
})

test.each([1, 3])('take, on %i nodes', async nodeCount => {
  const { url } = await start(nodeCount)
  await expectTurns(async () => {
    const answer = await fetch(`${url}/groups/billing/take?max=1&waitMs=20s`, { method: 'POST' })
    return JSON.parse(await answer.text()).records[0].partition
  })
})

test.each([1, 3])('a worker with one handler, on %i nodes', async nodeCount => {
  const backlog = 20_000
  const { orders } = await start(nodeCount, backlog)
  const handled = PARTITIONS.map(() => 0)
  const decided = Promise.withResolvers<void>()
  await using _worker = orders.consume({ group: 'billing' }).run(async ({ partition }) => {
    handled[partition]!++
    if (Math.min(...handled) >= 100 || Math.max(...handled) >= 2_000) decided.resolve()
    await sleep(1)
  })
  await decided.promise
  expect(Math.min(...handled)).toBeGreaterThanOrEqual(100)
})
