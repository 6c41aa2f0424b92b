// @module-tag slow
import { startCluster } from '@millrace/testkit'
import { expect, test } from 'vitest'
import { keyOf, ShapeLoad } from './shape-load.ts'
import type { Shape } from './shapes.ts'

const SHAPE: Shape = { name: '', partitions: 3, appends: { recordsPerSecond: 1_000, valueBytes: 10, callRecords: 10 } }

test('a load appends the records of its rate and duration, and each group handles them', async ({ signal }) => {
  await using cluster = await startCluster({ nodes: 1, secure: false })
  await using client = cluster.connect()
  const load = await ShapeLoad.create(client, { ...SHAPE, keys: true, groups: 2 })
  load.startWorkers()
  await load.run(100, signal)
  expect(load.acknowledged).toBe(100)
  expect(await load.topic.latest(keyOf(99))).toBeDefined()
  await expect.poll(() => load.handled, { timeout: 30_000 }).toBe(200)
})

test('a load fails if an append is refused', async ({ signal }) => {
  await using cluster = await startCluster({ nodes: 1, secure: false })
  await using client = cluster.connect()
  const appends = { recordsPerSecond: 10, valueBytes: 2_000_000, callRecords: 1 }
  const load = await ShapeLoad.create(client, { ...SHAPE, appends })
  await expect(load.run(100, signal)).rejects.toMatchObject({ code: 'RECORD_TOO_LARGE' })
})
