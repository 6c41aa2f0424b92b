/** Earlier versions wrote new segments over trimmed ones. The old content of such a file is never accepted. */
import { describe, expect, test } from 'vitest'
import { positionAfter } from '../contract/frame-sequence.ts'
import { decodeSegmentHeader } from '../files/segment-header.ts'
import type { SegmentedLogStoreOptions } from '../store/store-options.ts'
import {
  type FaultDisk,
  ManualClock,
  openOn,
  type RunningStore,
  readAll,
  runningStore,
  STORE_DIR,
  written,
} from '../testing/index.ts'
import { writtenOver } from '../testing/recycled-segment.ts'

const SEGMENT_BYTES_MAX = 20_000

const OPTIONS: Partial<SegmentedLogStoreOptions> = { segmentBytesMax: SEGMENT_BYTES_MAX }

async function reopen({ disk, source }: RunningStore): Promise<RunningStore> {
  const clock = new ManualClock()
  const store = await openOn(disk, { ...OPTIONS, clock })
  expect(store.refused()).toEqual([])
  return { disk, clock, store, log: store.groups()[0]!, source }
}

/** Fills a segment, so that the next round starts another one. */
function fill({ log, source }: RunningStore): Promise<void> {
  return written(log, { frames: source.append(2, { payload: new Uint8Array(11_000).fill(7) }) })
}

async function trimTo({ log }: RunningStore, index: number): Promise<void> {
  const at = positionAfter((await log.read(index, index + 1, 1))[0]!)
  await log.trimPrefix({ ...log.base, ...at })
}

function segmentFiles(disk: FaultDisk): string[] {
  return disk
    .files(`${STORE_DIR}/groups/`)
    .filter(name => name.endsWith('.log'))
    .sort()
}

function recycledBytes(disk: FaultDisk): readonly number[] {
  return segmentFiles(disk).map(name => {
    const header = decodeSegmentHeader(disk.contentOf(name))
    return typeof header === 'string' ? -1 : header.recycledBytes
  })
}

/** Opens a log whose newest segment was written over its first one. */
async function recycled(): Promise<RunningStore> {
  const running = await runningStore(OPTIONS)
  const { disk, log, source, store } = running
  await fill(running)
  await fill(running)
  const older = disk.contentOf(segmentFiles(disk)[0]!).slice()
  await trimTo(running, log.base.index + 2)
  await written(log, { frames: source.append(1) })
  await store.close()
  const newest = segmentFiles(disk).at(-1)!
  disk.replace(newest, writtenOver(older, disk.contentOf(newest)))
  return await reopen(running)
}

async function assertWhole({ log, source }: RunningStore): Promise<void> {
  const found = await readAll(log)
  expect(log.end).toEqual(source.position)
  expect(found.length).toBe(log.end.index - log.base.index)
}

test('after a clean stop, writing continues in a reused file', async () => {
  const running = await recycled()
  await running.store.close()
  const again = await reopen(running)
  await written(again.log, { frames: again.source.append(1) })
  expect(recycledBytes(running.disk)).toHaveLength(2)
  await assertWhole(again)
})

test('after a kill, the log ends after its last round, despite old content in the file', async () => {
  const running = await recycled()
  await written(running.log, { frames: running.source.append(1) })
  const again = await reopen({ ...running, disk: running.disk.kill() })
  await assertWhole(again)
  await written(again.log, { frames: again.source.append(1) })
  expect(recycledBytes(again.disk)).toHaveLength(3)
  await again.store.close()
  await assertWhole(await reopen(again))
})

test('finds damage before a later round in a reused file', async () => {
  const running = await recycled()
  const { log, source, disk } = running
  for (let round = 0; round < 3; round++)
    await written(log, { frames: source.append(1, { payload: new Uint8Array(2_000) }) })
  const killed = disk.kill()
  const newest = segmentFiles(killed).at(-1)!
  const bytes = killed.contentOf(newest).slice()
  bytes[4_000]! ^= 1
  killed.replace(newest, bytes)
  const again = await reopen({ ...running, disk: killed })
  expect(again.log.holes).toHaveLength(1)
})

describe('a segment is as large as its entries, however long the reused file is,', () => {
  const sizeOf = ({ log }: RunningStore): number => log.segments().reduce((sum, { bytes }) => sum + bytes, 0)

  /** A log whose newest segment is a long file with three short rounds. */
  async function mostlyEmpty(): Promise<RunningStore> {
    const running = await recycled()
    for (let round = 0; round < 2; round++) await written(running.log, { frames: running.source.append(1) })
    return running
  }

  /** Kills the store and writes to it again, in a new file. */
  async function continued(running: RunningStore): Promise<RunningStore> {
    const again = await reopen({ ...running, disk: running.disk.kill() })
    await written(again.log, { frames: again.source.append(1) })
    return again
  }

  test('after the process was killed', async () => {
    const running = await mostlyEmpty()
    const again = await continued(running)
    expect(recycledBytes(again.disk).at(-2)).toBeGreaterThan(SEGMENT_BYTES_MAX)
    expect(sizeOf(again) - sizeOf(running)).toBeLessThan(2_000)
    const third = await reopen({ ...again, disk: again.disk.kill() })
    expect(sizeOf(third) - sizeOf(running)).toBeLessThan(3_000)
  })

  test.each([-1, -2])('when the header of the file %i before the newest one cannot be read', async at => {
    const again = await continued(await mostlyEmpty())
    await written(again.log, { frames: again.source.append(2, { payload: new Uint8Array(11_000) }) })
    await written(again.log, { frames: again.source.append(1) })
    const damaged = segmentFiles(again.disk).at(at - 1)!
    const disk = again.disk.kill()
    disk.replace(damaged, disk.contentOf(damaged).slice().fill(1, 0, 100))
    const found = await reopen({ ...again, disk })
    expect(found.log.holes).toHaveLength(1)
    expect(sizeOf(found)).toBeLessThan(sizeOf(again))
  })

  test('after its last entries were replaced', async () => {
    const running = await mostlyEmpty()
    const { log, source } = running
    const before = sizeOf(running)
    const end = source.position
    await written(log, { frames: source.append(1, { payload: new Uint8Array(9_000) }) })
    source.truncateTo(end)
    await written(log, { frames: source.append(1) })
    expect(sizeOf(running) - before).toBeLessThan(2_000)
    const again = await reopen({ ...running, disk: running.disk.kill() })
    expect(sizeOf(again) - before).toBeLessThan(3_000)
  })
})
