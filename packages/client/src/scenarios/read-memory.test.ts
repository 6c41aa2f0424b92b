import { collectGarbage } from '@millrace/record/testing'
import { expect, test } from 'vitest'
import { bytes, connect, type ReadBatch } from '../index.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'

// V8 allocates the getter in its old generation. Whatever the getter reaches survives every young collection.
test("a batch's `position` getter does not retain the batch's buffer", async () => {
  await using cluster = await FakeCluster.start({ orders: 1 })
  await using client = connect(cluster.urls)
  const orders = client.topic('orders', { value: bytes })
  await orders.append({ value: new Uint8Array(200_000) })
  const readOnce = async () => {
    let batch: ReadBatch<Uint8Array> | undefined
    for await (const read of orders.read({ from: 'earliest' })) batch = read
    const { get } = Object.getOwnPropertyDescriptor(batch, 'position')!
    return { get: get!, buffer: new WeakRef(batch!.records.at(0)!.value.buffer) }
  }
  const { get, buffer } = await readOnce()
  await collectGarbage()
  expect(buffer.deref()).toBeUndefined()
  expect(get()).toEqual(expect.any(String))
})
