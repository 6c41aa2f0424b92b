import { FrameKind } from '@millrace/record'
import { describe, expect, test, vi } from 'vitest'
import { positionAfter } from '../contract/frame-sequence.ts'
import { readWhole } from '../disk/disk.ts'
import type { FaultDisk } from '../testing/fault-disk.ts'
import { JournaledStore } from '../testing/journaled-store.ts'
import { readAll, written } from '../testing/log-store-contract.ts'
import { ManualClock } from '../testing/manual-clock.ts'
import { openOn } from '../testing/store-on.ts'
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

describe('a journal file that is retained for a damaged replica', () => {
  const BASE = 'log/groups/2/base'

  /** The disk after a power cut. Each journal record has a secret of group 1, and an entry of group 2. */
  async function crashedDisk(): Promise<{ disk: FaultDisk; path: string }> {
    const { logs, disk } = await JournaledStore.open()
    const write = (group: number, text: string) =>
      written(logs[group]!, { frames: [new TestLog(group, logs[group]!.end).next({ payload: Buffer.from(text) })] })
    for (const size of [10, 10_000, 10, 10]) await Promise.all([write(1, 'secret'.padEnd(size)), write(2, 'needed')])
    return { disk: disk.losePower(), path: disk.files('log/journal/')[0]! }
  }

  async function openRefusing(disk: FaultDisk) {
    const base = disk.contentOf(BASE)
    disk.replace(BASE, new Uint8Array(8))
    const onProblem = vi.fn()
    const clock = new ManualClock()
    return { store: await openOn(disk, { onProblem, clock }), base, onProblem, clock }
  }

  test('loses the entries of a purging group, and keeps those of the damaged one', async () => {
    const { disk } = await crashedDisk()
    const { store, base } = await openRefusing(disk)
    expect(await foldersWith(disk, 'secret')).toContain('journal')
    await store.purge!(1, 0)
    const after = disk.losePower()
    expect(await foldersWith(after, 'secret')).not.toContain('journal')

    after.replace(BASE, base)
    const onProblem = vi.fn()
    const logs = (await openOn(after, { onProblem })).groups()
    expect(onProblem).not.toHaveBeenCalled()
    expect(logs.filter(({ recovered }) => recovered.uncertainUntil)).toEqual([])
    expect(await readAll(logs[2]!)).toHaveLength(5)
    expect(await readAll(logs[1]!)).toHaveLength(5)
  })

  test('loses those entries in an unreadable record too', async () => {
    const { disk, path } = await crashedDisk()
    const bytes = Buffer.from(disk.contentOf(path))
    bytes[bytes.lastIndexOf('secret') + 7]! ^= 1
    disk.replace(path, bytes)
    const { store } = await openRefusing(disk)
    await store.purge!(1, 0)
    expect(await foldersWith(disk, 'secret')).not.toContain('journal')
    expect(await foldersWith(disk, 'needed')).toContain('journal')
  })

  test('is deleted when that replica is dropped', async () => {
    const { disk } = await crashedDisk()
    const { store } = await openRefusing(disk)
    await store.drop(2)
    expect(disk.losePower().files('log/journal/')).toEqual([])
  })

  test('lets another replica be dropped on a full disk, and counts as its trash until it is stripped', async () => {
    const { disk } = await crashedDisk()
    const { store, onProblem, clock } = await openRefusing(disk)
    disk.faults.failing = (call, path) => (call === 'writev' && path.includes('journal') ? 'ENOSPC' : undefined)
    await store.drop(1)
    expect(onProblem).toHaveBeenCalledWith(expect.objectContaining({ code: 'ENOSPC' }))
    await expect(store.purge!(0, 0)).rejects.toMatchObject({ code: 'ENOSPC' })
    clock.advance(1_200_000)
    await expect.poll(() => disk.files('log/trash/')).toEqual([])
    expect(await store.trashedGroups!()).toEqual([1])
    disk.faults.failing = () => undefined
    await store.purge!(0, 0)
    expect(await store.trashedGroups!()).toEqual([])
    expect(await foldersWith(disk, 'secret')).not.toContain('journal')
  })

  test('blocks the purge of a replica with a lost end, and is deleted once that is certain again', async () => {
    const { disk, path } = await crashedDisk()
    disk.replace(path, Uint8Array.from(disk.contentOf(path)).fill(7, 4_096, 8_192))
    const clock = new ManualClock()
    const store = await openOn(disk, { clock, onProblem: vi.fn() })
    const uncertain = store.groups().filter(({ recovered }) => recovered.uncertainUntil)
    await expect(store.purge!(uncertain[0]!.group, 0)).rejects.toThrow('is retained until this replica')
    for (const log of uncertain) await written(log, { clearsUncertain: true })
    clock.advance(1_000)
    await expect.poll(() => disk.files('log/journal/')).toEqual([])
  })
})
