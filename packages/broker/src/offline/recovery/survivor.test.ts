import { MemoryLogStore } from '@millrace/log-store/memory'
import { TestLog, testBase, written } from '@millrace/log-store/testing'
import { FrameKind } from '@millrace/record'
import { MemoryStateStore } from '@millrace/topics/memory'
import { expect, test } from 'vitest'
import { checkpointOf } from './survivor.ts'

test.each([
  ['records', true],
  ['filler', false],
] as const)('a checkpoint at a frame of %s with another term is ahead: %s', async (kind, ahead) => {
  const log = await new MemoryLogStore().create(1, { replicaId: 1, base: testBase() })
  const frame = new TestLog(1, testBase()).next({ term: 3, kind: FrameKind[kind] })
  await written(log, { frames: [frame], ballot: { term: 3, vote: 0 } })
  const stateStore = new MemoryStateStore()
  await stateStore.commit(1, { applied: { index: 2, term: 2 }, full: true, puts: [], deletes: [] })
  expect(await checkpointOf(log, { stateStore })).toMatchObject({ ahead })
})
