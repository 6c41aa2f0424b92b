import { setImmediate as turn } from 'node:timers/promises'
import { ManualTimers } from '@millrace/raft-node/testing'
import { expect, test, vi } from 'vitest'
import { Purger } from './purger.ts'

function startPurger(trashed: readonly number[]) {
  const clock = new ManualTimers()
  const purge = vi.fn(async () => {})
  const purger = new Purger({
    clock,
    logStore: { trashedGroups: async () => trashed },
    stateStore: { purge, drop: async () => {} },
    snapshots: {},
    groups: () => [],
    replicas: () => [],
    foldProblem: () => undefined,
    trimLog: () => {},
    log: () => {},
  })
  purger.start()
  const advance = async (ms: number) => {
    await turn()
    clock.advance(ms)
    await turn()
  }
  return { purger, purge, advance }
}

test('a node purges its state store at a start only if the trash has a dropped log', async () => {
  for (const trashed of [[], [7]]) {
    const { purge, advance } = startPurger(trashed)
    await advance(1_000)
    expect(purge).toHaveBeenCalledTimes(trashed.length)
  }
})

test('a dropped group stays listed until a purge that began after its drop has succeeded', async () => {
  const { purger, purge, advance } = startPurger([])
  purge.mockRejectedValueOnce(new Error('the disk is full')).mockImplementationOnce(() => purger.drop(8))
  await purger.drop(7)
  await advance(1_000)
  expect(await purger.storedGroups()).toEqual(new Set([7]))
  await advance(300_000)
  expect(await purger.storedGroups()).toEqual(new Set([8]))
})
