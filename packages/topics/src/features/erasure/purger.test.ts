import { setImmediate as turn } from 'node:timers/promises'
import { ManualTimers } from '@millrace/raft-node/testing'
import { expect, test, vi } from 'vitest'
import { Purger } from './purger.ts'

function startPurger(dropped: readonly number[]) {
  const clock = new ManualTimers()
  const unpurged = new Set(dropped)
  const purge = vi.fn(async () => unpurged.clear())
  const purger = new Purger({
    clock,
    logStore: { trashedGroups: async () => [9] },
    stateStore: { purge, unpurgedGroups: () => unpurged },
    snapshots: {},
    groups: () => [],
    replicas: () => [],
    foldStatus: () => undefined,
    trimLog: () => {},
    log: () => {},
  })
  purger.start()
  const advance = async (ms: number) => {
    clock.advance(ms)
    await turn()
  }
  return { purger, purge, advance }
}

test('a node purges its state store at a start only if it has dropped a group', async () => {
  for (const dropped of [[], [7]]) {
    const { purge, advance } = startPurger(dropped)
    await advance(1_000)
    expect(purge).toHaveBeenCalledTimes(dropped.length)
  }
})

test('a dropped group stays listed until a purge has succeeded', async () => {
  const { purger, purge, advance } = startPurger([7])
  purge.mockRejectedValueOnce(new Error('the disk is full'))
  await advance(1_000)
  expect(await purger.storedGroups()).toEqual(new Set([7, 9]))
  await advance(300_000)
  expect(await purger.storedGroups()).toEqual(new Set([9]))
})
