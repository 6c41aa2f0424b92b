import { expect, test } from 'vitest'
import { MemoryStateStore } from '../checkpoints/memory-state-store.ts'
import { MemoryKeptStore } from '../features/compaction/files/memory-kept-store.ts'
import { FoldState, NO_FOLD } from '../features/compaction/fold-state.ts'
import { PartitionMachine } from '../features/partition-machine.ts'
import { survivingKept } from './surviving-kept.ts'

function stateFrom(logStartOffset: number) {
  const base = { index: 1, nextOffset: logStartOffset }
  const fold = new FoldState([])
  fold.rule = { ...NO_FOLD, end: 2 }
  return [
    ...new PartitionMachine({ group: 3, stateStore: new MemoryStateStore(), base }).stateEntries(),
    ...fold.entries(),
  ]
}

test('files are not missing if the log start has passed them since the checkpoint', async () => {
  const log = { group: 3, base: { nextOffset: 8 } } as never
  const examine = (logStartOffset: number) =>
    survivingKept(new MemoryKeptStore(), log, stateFrom(0), async () => stateFrom(logStartOffset))
  expect(await examine(0)).toEqual({ endOffset: 8, records: 0, damaged: [[0, 7]] })
  expect(await examine(8)).toBeUndefined()
})
