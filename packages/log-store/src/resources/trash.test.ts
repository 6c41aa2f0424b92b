/** Removed segments stay in the trash for a while, but never so many that they fill the disk. */
import { setImmediate as turn } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { positionAfter } from '../contract/frame-sequence.ts'
import type { SegmentedLogStoreOptions } from '../store/store-options.ts'
import { ManualClock, openOn, type RunningStore, runningStore, STORE_DIR, testBase, written } from '../testing/index.ts'
import { SPARE_FOLDER, TRASH_FOLDER } from './trash.ts'

const TRASH: string = `${STORE_DIR}/${TRASH_FOLDER}`
const KEEP_MS = 600_000

function open(options: Partial<SegmentedLogStoreOptions>): Promise<RunningStore> {
  return runningStore({ segmentBytesMax: 20_000, trashKeepMs: KEEP_MS, ...options })
}

/** Fills `count` segments with two entries each, and trims all but the newest. */
async function fillAndTrim({ log, source, clock }: RunningStore, count: number): Promise<void> {
  for (let segment = 0; segment < count; segment++) {
    await written(log, { frames: source.append(2, { payload: new Uint8Array(11_000).fill(7) }) })
  }
  clock.advance(1)
  const [last] = await log.read(log.end.index - 2, log.end.index - 1, 1)
  await log.trimPrefix({ ...log.base, ...positionAfter(last!) })
  for (let turns = 0; turns < 5; turns++) await turn()
}

function baseIndexes({ disk }: RunningStore): number[] {
  return disk.files(TRASH).map(name => Number.parseInt(name.split('-')[3]!, 16))
}

test('keeps the newest segments up to the limit, and deletes the others at once', async () => {
  const running = await open({ trashSegmentsMax: 3 })
  await fillAndTrim(running, 3)
  const first = baseIndexes(running)
  expect(first).toHaveLength(2)
  await fillAndTrim(running, 4)
  const then = baseIndexes(running)
  expect(then).toHaveLength(3)
  expect(Math.min(...then)).toBeGreaterThan(Math.max(...first))
  expect(running.log.base.index).toBeGreaterThan(Math.max(...then))
  running.clock.advance(KEEP_MS)
  for (let turns = 0; turns < 5; turns++) await turn()
  expect(running.disk.files(TRASH)).toEqual([])
})

test('no file has the bytes of a trimmed segment once it has left the trash', async () => {
  const running = await open({})
  const { disk, log, source, clock } = running
  const secret = Buffer.from('a secret')
  const filesWithSecret = (): string[] =>
    disk.files().filter(path => Buffer.from(disk.contentOf(path)).includes(secret))
  for (let segment = 0; segment < 3; segment++)
    await written(log, { frames: source.append(2, { payload: Buffer.alloc(11_000, secret) }) })
  await fillAndTrim(running, 1)
  expect(filesWithSecret().map(path => path.startsWith(TRASH))).toEqual([true, true, true])
  clock.advance(KEEP_MS)
  for (let turns = 0; turns < 5; turns++) await turn()
  await written(log, { frames: source.append(1) })
  expect(filesWithSecret()).toEqual([])
})

test('a start deletes the spare segments of an earlier version', async () => {
  const { disk, store } = await open({})
  await store.close()
  await disk.makeFolder(`${STORE_DIR}/${SPARE_FOLDER}`)
  disk.replace(`${STORE_DIR}/${SPARE_FOLDER}/0`, new Uint8Array(20_000))
  await openOn(disk, { spareSegmentsMax: 4 })
  expect(await disk.list(STORE_DIR)).not.toContain(SPARE_FOLDER)
})

test('counts the segments of an earlier process', async () => {
  const running = await open({ trashSegmentsMax: 8 })
  await fillAndTrim(running, 6)
  expect(running.disk.files(TRASH)).toHaveLength(5)
  await running.store.close()
  const clock = new ManualClock()
  clock.advance(1_000)
  const store = await openOn(running.disk, {
    segmentBytesMax: 20_000,
    trashKeepMs: KEEP_MS,
    trashSegmentsMax: 4,
    clock,
  })
  const again = { ...running, clock, store, log: store.groups()[0]! }
  clock.advance(60_000)
  for (let turns = 0; turns < 5; turns++) await turn()
  expect(running.disk.files(TRASH)).toHaveLength(4)
  await fillAndTrim(again, 3)
  expect(running.disk.files(TRASH).length).toBeLessThanOrEqual(5)
})

test('empties the trash within a second when free space is below the reserve', async () => {
  const running = await open({ diskReserveBytes: 1 })
  const { disk, clock, store } = running
  await fillAndTrim(running, 4)
  await store.create(2, { replicaId: 3, base: testBase() })
  await store.drop(2)
  expect(disk.files(TRASH).length).toBeGreaterThan(3)
  disk.faults.failing = operation => (operation === 'freeBytes' ? 'ENOSPC' : undefined)
  clock.advance(1_000)
  for (let turns = 0; turns < 20; turns++) await turn()
  expect(store.acceptsAppends).toBe(false)
  expect(disk.files(TRASH)).toEqual([])
  disk.faults.failing = () => undefined
  clock.advance(1_000)
  for (let turns = 0; turns < 5; turns++) await turn()
  expect(store.acceptsAppends).toBe(true)
})

test('deletes the folder of a dropped replica that the file system cannot move', async () => {
  const running = await open({})
  const { disk, store } = running
  await fillAndTrim(running, 2)
  const rename = vi.spyOn(disk, 'rename').mockRejectedValue(Object.assign(new Error('EXDEV'), { code: 'EXDEV' }))
  await store.drop(1)
  rename.mockRestore()
  expect(await disk.list(`${STORE_DIR}/groups`)).toEqual([])
  await store.create(2, { replicaId: 10, base: testBase() })
})

test('empties the trash when only queued bytes bring the free space below the reserve', async () => {
  const { disk, clock, store, log, source } = await open({ diskReserveBytes: 1_000 })
  await store.create(2, { replicaId: 3, base: testBase() })
  await store.drop(2)
  disk.freeBytes = async () => 2_000
  const slow = Promise.withResolvers<void>()
  disk.faults.delay = (_, path) => (path.includes('/groups/') ? slow.promise : undefined)
  const write = written(log, { frames: source.append(1, { payload: new Uint8Array(1_500) }) })
  clock.advance(1_000)
  for (let turns = 0; turns < 20; turns++) await turn()
  expect([store.acceptsAppends, disk.files(TRASH)]).toEqual([false, []])
  slow.resolve()
  await write
})

test('leaves no file of a dropped replica open, since its space would stay in use', async () => {
  const { disk, store, log, source } = await open({ tailCacheBytesMax: 1, coldReadsMax: 1 })
  for (let round = 0; round < 3; round++) await written(log, { frames: source.append(1) })
  const [moving, reading] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const [openFile, rename] = [disk.open.bind(disk), disk.rename.bind(disk)]
  let openFiles = 0
  disk.open = async (path, mode) => {
    const file = await openFile(path, mode)
    if (mode !== 'read' || !path.endsWith('.log')) return file
    openFiles++
    reading.resolve()
    await moving.promise
    return { ...file, close: async () => void openFiles-- }
  }
  // The second read waits for its turn until the log is closed, and opens the segment just before it is moved.
  const reads = Promise.allSettled([1, 2].map(() => log.read(log.base.index + 1, log.base.index + 2, 1)))
  await reading.promise
  disk.rename = async (from, to) => {
    moving.resolve()
    await reads
    await rename(from, to)
  }
  await store.drop(1)
  expect(openFiles).toBe(0)
})
