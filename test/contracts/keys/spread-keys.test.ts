// @module-tag slow
/** Compaction of keys that producers have put into several partitions, as Kafka's and the SDK's partitioners do. */
import { randomBytes } from 'node:crypto'
import { startBroker } from '@millrace/broker'
import { bytes, connect, nullable } from '@millrace/client'
import { expect, test } from 'vitest'

const SOON = { timeout: 30_000 }
const STATE = { partitions: 3, keys: true, keep: 'latest', tombstoneRetentionMs: 1 } as const
const VALUE = Uint8Array.of(1)

test('a tombstone stays for as long as it hides a value in another partition', async () => {
  await using broker = await startBroker({ topics: { state: STATE }, settings: { 'storage.segmentBytesMax': '1MiB' } })
  await using client = connect(broker)
  const state = client.topic('state', { value: nullable(bytes) })
  const set = (key: string, partition: number) => state.append({ key, partition, value: VALUE })
  const unset = (key: string, partition: number) => state.append({ key, partition, value: null })
  const keysIn = async (partition: number) =>
    (await Array.fromAsync(state.read({ from: 'earliest', partitions: [partition] })))
      .flatMap(({ records }) => records.map(({ key }) => key))
      .filter(key => key !== 'filler')

  await set('ann', 2)
  for (const partition of [0, 1]) await unset('deleted in both', partition)
  await unset('set again', 0)
  for (const key of ['ann', 'later']) for (const partition of [1, 0]) await unset(key, partition)
  const closeSegment = async (partition: number) => {
    for (let i = 0; i < 4; i++) await state.append({ key: 'filler', partition, value: randomBytes(500_000) })
  }
  await broker.advanceTime(1_000)
  await set('set again', 2)
  for (const partition of [0, 1]) await closeSegment(partition)

  for (const partition of [0, 1]) await expect.poll(() => keysIn(partition), SOON).toEqual(['ann', 'later'])
  expect(await state.latest('ann')).toMatchObject({ isTombstone: true })

  await unset('ann', 2)
  for (const partition of [0, 1]) await expect.poll(() => keysIn(partition), SOON).toEqual([])
  expect(await state.latest('ann')).toMatchObject({ isTombstone: true, partition: 2 })
})
