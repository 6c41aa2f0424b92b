// @module-tag slow
/** When purges begin, and what happens while the test holds or fails their folds. */
import { randomBytes } from 'node:crypto'
import { startBroker } from '@millrace/broker'
import { bytes, connect, text } from '@millrace/client'
import { expect, test, vi } from 'vitest'
import { MemoryKeptStore } from '../../../packages/topics/src/features/compaction/files/memory-kept-store.ts'
import { LocalFoldEngine } from '../../../packages/topics/src/features/compaction/fold/fold-engine.ts'
import { ErasureHost } from '../../../packages/topics/src/features/erasure/erasure-host.ts'
import { CoreReplica } from '../../../packages/topics/src/partition/core-replica.ts'

test('a purge shows its progress, and a trim does not make it start again', async () => {
  const resumed = Promise.withResolvers<void>()
  const { begin } = LocalFoldEngine.prototype
  using begun = vi.spyOn(LocalFoldEngine.prototype, 'begin').mockImplementation(async function (
    this: LocalFoldEngine,
    offset,
  ) {
    await resumed.promise
    return begin.call(this, offset)
  })
  using reads = vi.spyOn(CoreReplica.prototype, 'framesFrom')
  await using broker = await startBroker({ topics: { people: { partitions: 1, keys: true } } })
  await using client = connect(broker)
  using _ = { [Symbol.dispose]: resumed.resolve }
  const people = client.topic('people', { value: text })
  const described = async () => (await fetch(`${broker.url}/v1/topics/people`)).json()
  for (const key of ['old', 'ann', 'bob']) await people.append({ key, value: 'address' })

  await people.erase('ann')
  expect(await described()).toMatchObject({ partitions: [{ pendingPurge: 'the purge has not begun' }] })
  expect((await people.erasure('unknown')).state).toBe('none')
  await client.topics.alter('people', { eraseWithinMs: 0 })
  await expect.poll(() => begun).toHaveBeenCalled()
  const progress = 'the fold is scanning offset 0 of 4'
  expect(await described()).toMatchObject({ partitions: [{ pendingPurge: progress, compaction: { progress } }] })
  // The overdue purge could belong to a key whose tombstone has expired.
  await expect.poll(() => people.erasure('unknown')).toMatchObject({ pending: [{ reason: progress }] })

  const replica = reads.mock.contexts.at(-1) as CoreReplica
  await replica.startLogAt(1)
  await replica.trimLog()
  resumed.resolve()
  await expect.poll(() => people.erasure('ann')).toMatchObject({ state: 'done' })
  expect(begun).toHaveBeenCalledOnce()
  expect(JSON.stringify(await described())).not.toContain('pendingPurge')
})

test('every partition purges, so that an urgent erasure does not wait for another key', async () => {
  await using broker = await startBroker({ topics: { people: { partitions: 3, keys: true } } })
  await using client = connect(broker)
  const people = client.topic('people', { value: text })
  await people.append({ key: 'ann', value: 'address', partition: 0 })
  await people.append({ key: 'bob', value: 'address', partition: 1 })
  await people.erase('ann')
  expect((await people.erasure('ann')).pending.map(({ partition }) => partition)).toEqual([0, 1, 2])
  await people.erase('bob', { now: true })
  await expect.poll(() => people.erasure('bob')).toMatchObject({ state: 'done' })
})

test('an urgent erasure does not wait for an earlier one that it has overtaken', async () => {
  await using broker = await startBroker({ topics: { people: { partitions: 1, keys: true } } })
  await using client = connect(broker)
  const people = client.topic('people', { value: text })
  const resumed = Promise.withResolvers<void>()
  const { store } = ErasureHost.prototype
  using held = vi.spyOn(ErasureHost.prototype, 'store').mockImplementationOnce(async function (
    this: ErasureHost,
    ...args
  ) {
    await resumed.promise
    return store.apply(this, args)
  })
  const overtaken = people.erase('ann')
  await expect.poll(() => held).toHaveBeenCalled()
  await people.erase('bob', { now: true })
  await expect.poll(() => people.erasure('bob')).toMatchObject({ state: 'done' })
  resumed.resolve()
  await overtaken
  await expect.poll(() => people.erasure('bob')).toMatchObject({ state: 'done' })
})

test('a compaction frees space before a purge copies the rest of the log', async () => {
  let freeBytes = 300_000
  const { write } = MemoryKeptStore.prototype
  using _ = vi.spyOn(MemoryKeptStore.prototype, 'write').mockImplementation(async function (
    this: MemoryKeptStore,
    group,
    name,
    chunks,
  ) {
    const all = await Array.fromAsync(chunks)
    if (Buffer.concat(all).length > freeBytes) throw new Error('no space')
    return write.call(this, group, name, ReadableStream.from(all))
  })
  const topics = { people: { partitions: 1, keys: true, eraseWithinMs: 0 } }
  await using broker = await startBroker({ topics, settings: { 'storage.segmentBytesMax': '1MiB' } })
  await using client = connect(broker)
  const people = client.topic('people', { value: bytes })
  const described = async () => (await fetch(`${broker.url}/v1/topics/people`)).json()

  for (let i = 0; i < 12; i++) await people.append({ key: 'changing', value: randomBytes(100_000) })
  await people.erase('ann')
  await expect.poll(described).toMatchObject({ partitions: [{ pendingPurge: 'no space' }] })
  await broker.advanceTime(3_600_000)
  for (let i = 0; i < 5; i++) await people.append({ key: `young-${i}`, value: randomBytes(100_000) })
  await people.erase('bob')
  await client.topics.alter('people', { keep: 'latest', compactionLagMs: 1_800_000 })
  await expect.poll(described).toMatchObject({ partitions: [{ compaction: { records: 1 } }] })
  freeBytes = Number.POSITIVE_INFINITY
  await expect.poll(() => people.erasure('bob')).toMatchObject({ state: 'done' })
})
