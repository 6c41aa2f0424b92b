import { json } from '@millrace/client'
import { expect, it } from 'vitest'
import { startCluster } from './testkit.ts'

const PARTITIONS = 3

it('a killed leader is replaced, catches up from its disk, and a restart of all three nodes keeps every record', async () => {
  await using cluster = await startCluster()
  await using client = cluster.connect()
  await client.topics.create('orders', { partitions: PARTITIONS })
  const topic = client.topic('orders', { value: json<number>() })
  const written: number[] = []
  const append = async (count: number) => {
    const records = Array.from({ length: count }, (_, at) => ({
      value: written.length + at,
      partition: at % PARTITIONS,
    }))
    await topic.appendMany(records)
    written.push(...records.map(({ value }) => value))
  }
  const read = async () => {
    const values: number[] = []
    for await (const { records } of topic.read({ from: 'earliest' })) values.push(...records.map(({ value }) => value))
    return values.sort((a, b) => a - b)
  }

  await append(30)
  const [leader] = await cluster.leaders('orders')
  const victim = cluster.nodes[leader! - 1]!
  await victim.crash()
  await append(30)
  expect(await read()).toEqual(written)

  await victim.start()
  await victim.ready()
  // Without another node, the majority needs the restarted one, so it must have caught up.
  await cluster.nodes.find(node => node !== victim)!.crash()
  await append(30)
  expect(await read()).toEqual(written)

  await cluster.processes.crash()
  await cluster.processes.start()
  await append(30)
  expect(await read()).toEqual(written)
})
