// @module-tag slow
import { setTimeout as sleep } from 'node:timers/promises'
import { startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client'
import { expect, test, vi } from 'vitest'
import { ErasureHost } from '../../../packages/topics/src/features/erasure/erasure-host.ts'

test('an erasure may take longer than the time limits of other calls', async () => {
  const { prepare } = ErasureHost.prototype
  using slow = vi.spyOn(ErasureHost.prototype, 'prepare').mockImplementation(async function (
    this: ErasureHost,
    ...args
  ) {
    await sleep(11_000)
    return prepare.apply(this, args)
  })
  await using broker = await startBroker({ topics: { people: { partitions: 1, keys: true } } })
  await using client = connect(broker, { attemptTimeoutMs: 5_000 })
  const people = client.topic('people', { value: text })
  await people.append({ key: 'ann', value: 'address' })
  await people.erase('ann')
  expect(slow).toHaveBeenCalledOnce()
  expect((await people.latest('ann'))?.isTombstone).toBe(true)
})
