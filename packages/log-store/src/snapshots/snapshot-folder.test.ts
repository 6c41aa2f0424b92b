/**
 * The snapshots of all groups in one folder: created when needed, durable together with their folder, and removed as a
 * whole.
 */
import { describe, expect, test } from 'vitest'
import type { SnapshotStores } from '../contract/snapshot-stores.ts'
import { MemorySnapshotStores } from '../memory/index.ts'
import { FaultDisk, ManualClock, readSnapshot, seededRandom, snapshotContent, takeSnapshot } from '../testing/index.ts'
import { openSnapshotFolder } from './snapshot-folder.ts'

const DIR = 'snapshots'

interface Fixture {
  disk: FaultDisk
  stores: SnapshotStores
  readonly clock: ManualClock
  readonly problems: Error[]
}

async function openOn(disk: FaultDisk, retain = 2): Promise<Fixture> {
  const clock = new ManualClock()
  const problems: Error[] = []
  const onProblem = (error: Error): void => void problems.push(error)
  const stores = await openSnapshotFolder({ dir: DIR, disk, clock, retain, onProblem, trashKeepMs: 1_000 })
  return { disk, stores, clock, problems }
}

const newDisk = (): FaultDisk => new FaultDisk(seededRandom(1))

async function indexes(stores: SnapshotStores, group: number): Promise<readonly number[]> {
  return (await stores.open(group)).list().map(({ index }) => index)
}

describe.each([
  ['on files', async () => (await openOn(newDisk())).stores],
  ['in memory', async () => new MemorySnapshotStores()],
] as const)('%s', (_, open) => {
  test('keeps the snapshots of each group separately, and finds them again', async () => {
    const stores = await open()
    for (const group of [3, 4]) await takeSnapshot(await stores.open(group), group * 10)
    expect([await indexes(stores, 3), await indexes(stores, 4), await indexes(stores, 5)]).toEqual([[30], [40], []])
    const reader = await (await stores.open(4)).openNewest()
    expect(await readSnapshot(reader!)).toEqual(snapshotContent(40))
  })

  test('removes the snapshots of a dropped group, even if it is dropped twice', async () => {
    const stores = await open()
    for (const group of [3, 4]) await takeSnapshot(await stores.open(group), 10)
    for (let times = 0; times < 2; times++) await stores.drop(3)
    expect([await indexes(stores, 3), await indexes(stores, 4)]).toEqual([[], [10]])
    await takeSnapshot(await stores.open(3), 20)
    expect(await indexes(stores, 3)).toEqual([20])
  })

  test('a store that was empty when it was opened lists and opens new snapshots', async () => {
    const store = await (await open()).open(3)
    expect([store.list(), await store.openNewest()]).toEqual([[], null])
    await takeSnapshot(store, 10)
    expect(store.list().map(({ index }) => index)).toEqual([10])
    expect((await store.openNewest())?.info.index).toBe(10)
  })
})

test('a group without snapshots uses no file', async () => {
  const { disk, stores } = await openOn(newDisk())
  const before = disk.operations
  const store = await stores.open(3)
  expect([store.list(), await store.openNewest(), disk.operations]).toEqual([[], null, before])
})

test('keeps as many snapshots as configured', async () => {
  const { stores } = await openOn(newDisk(), 1)
  const store = await stores.open(3)
  for (const index of [10, 20, 30]) await takeSnapshot(store, index)
  expect(await indexes(stores, 3)).toEqual([30])
})

test('snapshots survive a power loss, whatever changes of names it undoes', async () => {
  for (let seed = 1; seed < 30; seed++) {
    const disk = new FaultDisk(seededRandom(seed))
    const { stores } = await openOn(disk)
    await takeSnapshot(await stores.open(3), 10)
    expect(await indexes((await openOn(disk.losePower())).stores, 3)).toEqual([10])
  }
})

test('dropped snapshots stay dropped after a power loss', async () => {
  for (let seed = 1; seed < 30; seed++) {
    const disk = new FaultDisk(seededRandom(seed))
    const { stores } = await openOn(disk)
    await takeSnapshot(await stores.open(3), 10)
    await stores.drop(3)
    expect(await indexes((await openOn(disk.losePower())).stores, 3)).toEqual([])
  }
})

test('a purge durably deletes the removed snapshots of one group', async () => {
  const { disk, stores } = await openOn(newDisk())
  for (const group of [3, 33]) {
    await takeSnapshot(await stores.open(group), 10)
    await stores.drop(group)
  }
  await stores.purge!(3)
  expect(disk.losePower().files()).toEqual([expect.stringContaining('snapshots-33/')])
})

test('removed snapshots stay in the trash for a while', async () => {
  const { disk, stores, clock } = await openOn(newDisk())
  await takeSnapshot(await stores.open(3), 10)
  await stores.drop(3)
  const inTrash = (): number => disk.files().filter(path => path.startsWith(`${DIR}/trash/`)).length
  expect(inTrash()).toBe(1)
  clock.advance(2_500)
  await expect.poll(inTrash).toBe(0)
})

test('if there is no space for the folder, the snapshot fails and the next attempt succeeds', async () => {
  const { disk, stores } = await openOn(newDisk())
  const store = await stores.open(3)
  disk.faults.failing = (operation, path) => (operation === 'syncFolder' && path === DIR ? 'ENOSPC' : undefined)
  await expect(takeSnapshot(store, 10)).rejects.toMatchObject({ code: 'ENOSPC' })
  disk.faults.failing = () => undefined
  await takeSnapshot(store, 10)
  expect(await indexes(stores, 3)).toEqual([10])
})

test('fails to open if names cannot be made durable', async () => {
  const { disk } = await openOn(newDisk())
  disk.faults.failing = (operation, path) => (operation === 'syncFolder' && path === DIR ? 'EIO' : undefined)
  await expect(openOn(disk)).rejects.toMatchObject({ code: 'IO', message: expect.stringContaining(DIR) })
})

test('a snapshot waits for a file descriptor', async () => {
  const { disk, stores, clock, problems } = await openOn(newDisk())
  const store = await stores.open(3)
  let refusals = 0
  disk.faults.failing = operation => (operation === 'create' && refusals++ < 2 ? 'EMFILE' : undefined)
  const taken = takeSnapshot(store, 10)
  await expect.poll(() => problems.map(String)).toEqual([expect.stringContaining('too many open files')])
  const isTaken = taken.then(() => true)
  while (!(await Promise.race([isTaken, new Promise(resolve => setImmediate(resolve))]))) clock.advance(100)
  expect(await indexes(stores, 3)).toEqual([10])
  expect(refusals).toBe(3)
})
