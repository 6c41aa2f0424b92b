import { FrameKind } from '@millrace/record'
import { expect, test } from 'vitest'
import { positionAfter } from '../contract/frame-sequence.ts'
import { readWhole } from '../disk/disk.ts'
import type { FaultDisk } from '../testing/fault-disk.ts'
import { JournaledStore } from '../testing/journaled-store.ts'
import { written } from '../testing/log-store-contract.ts'
import { TestLog } from '../testing/test-log.ts'

async function foldersWith(disk: FaultDisk, text: string) {
  const found = new Set()
  for (const path of disk.files('log/'))
    if (Buffer.from((await readWhole(disk, path))!).includes(text)) found.add(path.split('/')[1])
  return [...found].sort()
}

test('a purge durably removes earlier entries from segments, trash and journal', async () => {
  const { store, logs, disk } = await JournaledStore.open()
  const log = logs[1]!
  const source = new TestLog(1, log.end)
  const entry = (text: string) => source.next({ payload: Buffer.from(text) })
  await written(log, { frames: [entry('secret')] })
  const frames = [entry('secret'), source.next({ kind: FrameKind.purge }), entry('public')]
  await written(log, { frames })
  await log.trimPrefix({ ...log.base, ...positionAfter(frames[1]!) })
  expect(await foldersWith(disk, 'secret')).toEqual(['journal', 'trash'])
  await store.purge!(1, log.base.index)
  const after = disk.losePower()
  expect(await foldersWith(after, 'secret')).toEqual([])
  expect(await foldersWith(after, 'public')).toEqual(['groups'])
})

test('a purge fails while a segment has earlier entries', async () => {
  const { store, logs } = await JournaledStore.open()
  await expect(store.purge!(1, logs[1]!.end.index + 1)).rejects.toThrow('still has trimmed entries')
})
