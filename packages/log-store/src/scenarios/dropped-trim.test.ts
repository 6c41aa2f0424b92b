/** A node trims one log at a time, so a trim that never ended would stop all others. */
import { expect, test } from 'vitest'
import { positionAfter } from '../contract/frame-sequence.ts'
import { MemoryLogStore } from '../memory/memory-log-store.ts'
import { runningStore, TestLog, testBase, written } from '../testing/index.ts'

async function inMemory() {
  const store = new MemoryLogStore()
  const log = await store.create(7, { replicaId: 1, base: testBase() })
  return { store, log, source: new TestLog(7, testBase()) }
}

test.for([
  { name: 'in memory', open: inMemory },
  { name: 'in files', open: () => runningStore({}) },
])('a queued trim fails when its replica is dropped: $name', async ({ open }) => {
  const { store, log, source } = await open()
  const frames = source.append(3)
  await written(log, { frames, commit: 4 })
  // The trim waits behind this write.
  void written(log, { frames: source.append(1) })
  const trim = log.trimPrefix({ ...testBase(), ...positionAfter(frames[1]!) })
  await Promise.all([expect(trim).rejects.toMatchObject({ code: 'CLOSED' }), store.drop(log.group)])
})
