// @module-tag slow
/** Status calls and retention, while the test holds the fold of a purge. */
import { startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client'
import { expect, test, vi } from 'vitest'
import { LocalFoldEngine } from '../../packages/topics/src/features/compaction/fold/fold-engine.ts'
import { CoreReplica } from '../../packages/topics/src/partition/core-replica.ts'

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
