/** When the journal is used, and what it does on a disk with faults. crash.test.ts has its crash points. */
import { expect, test, vi } from 'vitest'
import { type FaultDisk, openOn, readAll, TestLog, written } from '../testing/index.ts'
import { exploreJournalDamage } from '../testing/journal-damage.ts'
import { JournaledStore } from '../testing/journaled-store.ts'

const MIB = 1_048_576

async function expectRecovered(at: JournaledStore, disk: FaultDisk = at.disk.losePower()) {
  const logs = (await openOn(disk)).groups()
  const found = await Promise.all(logs.map(async log => Buffer.concat(await readAll(log)).toString('hex')))
  expect(found).toEqual(at.acknowledged.map(frames => Buffer.concat(frames.map(({ bytes }) => bytes)).toString('hex')))
  expect(logs.filter(({ recovered }) => recovered.uncertainUntil)).toEqual([])
  expect(disk.files('log/journal/')).toEqual([])
  return logs
}

async function syncsOf({ store }: JournaledStore, work: Promise<void>) {
  const before = store.stats().fsyncs
  await work
  return store.stats().fsyncs - before
}

/** Holds the writes to files whose paths contain `part`. @returns what lets them go */
function stall({ disk }: JournaledStore, part: string) {
  const { promise, resolve } = Promise.withResolvers<void>()
  disk.faults.delay = (operation, path) => (operation === 'writev' && path.includes(part) ? promise : undefined)
  return resolve
}

test('groups share one synced write, which counts as durable everywhere', async () => {
  const at = await JournaledStore.open({ tailCacheBytesMax: 0 })
  const log = at.logs[0]!
  const { bytes } = log.segments()[0]!
  expect(await syncsOf(at, at.append(0, 1, 2))).toBe(1)
  expect(log).toMatchObject({ durable: { index: 3 }, pendingBytes: 0 })
  expect(log.segments()).toMatchObject([{ lastIndex: 3, bytes: bytes + at.acknowledged[0]![1]!.bytes.length }])
  expect(await readAll(log)).toHaveLength(2)
  expect((await expectRecovered(at))[0]!.recovered).toMatchObject({ commit: 2, last: { index: 3 } })
})

test('the journal opens only when it is allowed and groups compete, and goes away afterwards', async () => {
  const at = await JournaledStore.open({ journal: undefined })
  for (let i = 0; i < 100; i++) await at.append(0, 1, 2)
  at.store.allowJournal!()
  for (let i = 0; i < 200; i++) await at.append(0)
  expect(at.files).toEqual([])
  for (let i = 0; i < 700; i++) await at.append(0, 1, 2)
  const [first] = at.files
  await at.advance(10_000)
  expect(at.files).toHaveLength(1)
  expect(at.files).not.toContain(first)
  expect(at.store.stats().isJournalOpen).toBe(true)
  await at.append(0)
  await at.advance(10_000)
  expect(at.store.stats().isJournalOpen).toBe(false)
  expect(at.files).toEqual([])
  await expectRecovered(at)
})

test('a large write bypasses the journal, and is answered after the small one before it', async () => {
  const at = await JournaledStore.open()
  const small = at.append(0)
  const large = new TestLog(0, at.logs[0]!.end).next({ payload: new Uint8Array(70_000) })
  await written(at.logs[0]!, { frames: [large] })
  at.acknowledged[0]!.push(large)
  await small
  expect(at.disk.contentOf(at.files[0]!)).toHaveLength(4_096)
  await expectRecovered(at)
})

test.for([1, 2, 3, 4])(
  'an unsynced checkpoint is rewritten if it ends at the position of an older mark (%d)',
  async seed => {
    const at = await JournaledStore.open({}, seed)
    const log = at.logs[0]!
    const checkpoint = () => at.store.purge!(0, 0)
    await at.append(0, 1, 2)
    await checkpoint()
    await at.advance(1_000)
    // The second segment gets two rounds of the same sizes, before the next mark.
    log.limitSegmentAge(1)
    await at.append(0)
    await at.append(0, 1, 2)
    const syncing = Promise.withResolvers<void>()
    at.disk.faults.delay = (operation, path) =>
      operation === 'datasync' && path.includes('groups/0') ? new Promise(() => syncing.resolve()) : undefined
    void checkpoint()
    await syncing.promise
    const disk = at.disk.kill()
    await openOn(disk)
    await expectRecovered(at, disk.losePower())
  },
)

test('appends go on during a checkpoint, and the old file stays until its end', async () => {
  const at = await JournaledStore.open({ tailCacheBytesMax: 0 })
  await at.append(0, 1, 2)
  const release = stall(at, 'groups/0')
  await at.advance(10_000)
  await at.append(0, 1, 2)
  expect(at.files).toHaveLength(2)
  await expectRecovered(at, at.disk.clone())
  release()
  await at.advance(0)
  expect(at.files).toHaveLength(1)
  expect(await readAll(at.logs[0]!)).toHaveLength(3)
  await expectRecovered(at)
})

test.for([0, 1_000, 5_000])('a checkpoint finds its frames in a tail cache of %i bytes', async tailCacheBytesMax => {
  const at = await JournaledStore.open({ tailCacheBytesMax })
  for (let i = 0; i < 20; i++) await at.append(0, 1, 2)
  await at.store.close()
  expect(at.files).toEqual([])
  await expectRecovered(at)
})

test('a checkpoint writes journaled frames that a queued write has replaced in memory', async () => {
  const at = await JournaledStore.open()
  const log = at.logs[0]!
  await at.append(0)
  const replacement = new TestLog(0, log.end).next({ payload: new Uint8Array(7) })
  await at.append(0)
  await Promise.all([at.append(0), written(log, { frames: [replacement] })])
  at.acknowledged[0]!.splice(-2, 2, replacement)
  await at.append(0)
  await at.advance(10_000)
  await expectRecovered(at)
})

test('a clean stop leaves no journal', async () => {
  const at = await JournaledStore.open()
  await Promise.all([at.append(0, 1, 2), at.store.close()])
  expect(at.files).toEqual([])
  await expectRecovered(at)
})

test('a dropped replica does not keep a file', async () => {
  const at = await JournaledStore.open()
  await at.append(0, 1)
  const [first] = at.files
  await at.store.drop(0)
  await at.advance(10_000)
  expect(at.files).not.toContain(first)
})

test.each(['writev', 'datasync', 'create', 'syncFolder'])(
  'writes go to the segments if %s lacks space in the journal',
  async call => {
    const at = await JournaledStore.open()
    await at.append(0, 1)
    at.disk.faults.failing = (operation, path) =>
      operation === call && path.includes('journal') ? 'ENOSPC' : undefined
    await at.append(0, 0, 1, 2)
    await at.advance(10_000)
    await at.append(0, 1, 2)
    await expectRecovered(at)
  },
)

test('a stalled journal shows in the statistics', async () => {
  const at = await JournaledStore.open()
  const release = stall(at, 'journal')
  const appended = at.append(0)
  await at.advance(0)
  await at.advance(700)
  expect(at.store.stats().stuckMs).toBe(700)
  release()
  await appended
})

test('a failed sync is fatal and acknowledges nothing, and the journal outlasts the stop', async () => {
  const onFatal = vi.fn()
  const at = await JournaledStore.open({ onFatal })
  await at.append(0, 1)
  at.disk.faults.failing = operation => (operation === 'datasync' ? 'EIO' : undefined)
  void at.append(2)
  await at.advance(0)
  await at.store.close()
  await at.advance(10_000)
  expect(onFatal).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ code: 'IO' }))
  expect(at.acknowledged[2]).toHaveLength(1)
  expect((await openOn(at.disk.losePower())).groups()[0]!.end.index).toBe(3)
})

test('the entries of a refused group stay until its files are repaired', async () => {
  const at = await JournaledStore.open()
  await at.append(0, 1, 2)
  const disk = at.disk.losePower()
  const base = disk.contentOf('log/groups/1/base')
  disk.replace('log/groups/1/base', new Uint8Array(8))
  const store = await openOn(disk)
  expect(store.refused()).toMatchObject([{ group: 1 }])
  await store.close()
  disk.replace('log/groups/1/base', base)
  await expectRecovered(at, disk)
})

test('a damaged file is reported and kept, and its loss also counts for a group that opens later', async () => {
  const at = await JournaledStore.open()
  for (const group of [1, 0, 0]) await at.append(group)
  const disk = at.disk.clone()
  const base = disk.contentOf('log/groups/1/base')
  disk.replace('log/groups/1/base', new Uint8Array(8))
  disk.replace(at.files[0]!, Uint8Array.from(disk.contentOf(at.files[0]!)).fill(0, 0, 8_192))
  const onProblem = vi.fn()
  await (await openOn(disk, { onProblem })).close()
  expect(onProblem).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ code: 'DAMAGED' }))
  expect(disk.files('log/journal/')).toEqual(at.files)
  disk.replace('log/groups/1/base', base)
  expect((await openOn(disk)).groups()[1]!.recovered.uncertainUntil).toBeDefined()
})

test('a loss of unknown groups raises each term once, and keeps the file', async () => {
  const at = await JournaledStore.open()
  for (const group of [0, 1, 2]) await at.append(group)
  const disk = at.disk.clone()
  disk.replace(
    at.files[0]!,
    disk.contentOf(at.files[0]!).map((byte, i) => (i % 4_096 === 100 ? ~byte : byte)),
  )
  await openOn(disk)
  expect(disk.files('log/journal/')).toEqual(at.files)
  const logs = (await openOn(disk.losePower())).groups()
  expect(logs.map(({ recovered }) => recovered.ballot.term)).toEqual([1, 1, 1])
})

test.each(['goes on', 'is killed'])('checkpoints find space in a used-up quota if the process %s', async end => {
  const options = { ballastBytes: MIB, onProblem: vi.fn() }
  const at = await JournaledStore.open(options)
  at.payloadBytes = 50_000
  for (let i = 0; i < 10; i++) await at.append(0, 1, 2)
  const disk = end === 'is killed' ? at.disk.kill() : at.disk
  const usedBytes = () => disk.files().reduce((sum, path) => sum + disk.contentOf(path).length, 0)
  const quota = usedBytes()
  disk.faults.failing = (call, path) =>
    call === 'writev' && path.includes('groups') && usedBytes() + 600_000 > quota ? 'EDQUOT' : undefined
  const opened = end === 'is killed' && openOn(disk, { ...options, clock: at.clock })
  for (let i = 0; i < 25; i++) await at.advance(1_000)
  expect(disk.files().filter(path => /journal|checkpoints/.test(path))).toEqual([])
  await opened
  await expectRecovered(at, disk.losePower())
})

test('the ballast has room for each checkpoint and for its copy in a recovery', async () => {
  const at = await JournaledStore.open({ ballastBytes: MIB })
  at.payloadBytes = 60_000
  for (let i = 0; i < 35; i++) await at.append(0, 1, 2)
  expect(at.disk.contentOf('log/ballast-checkpoints').length).toBeGreaterThan(2 * 35 * 3 * 60_000)
})

test('a journal that has outrun its ballast takes writes again when that has grown', async () => {
  const at = await JournaledStore.open({ ballastBytes: MIB })
  at.payloadBytes = 60_000
  const { promise, resolve } = Promise.withResolvers<void>()
  const open = at.disk.open.bind(at.disk)
  // The first growth ends late, when appends have used up all that it has added.
  vi.spyOn(at.disk, 'open').mockImplementation(async (path, mode) => {
    const file = await open(path, mode)
    return path.includes('ballast') ? { ...file, close: () => promise } : file
  })
  for (let i = 0; i < 20; i++) await at.append(0, 1, 2)
  at.payloadBytes = 20
  expect(await syncsOf(at, at.append(0, 1, 2))).toBe(3)
  resolve()
  await at.advance(0)
  expect(await syncsOf(at, at.append(0, 1, 2))).toBe(1)
})

test('a journal that has lacked space opens again only after ten minutes', async () => {
  const at = await JournaledStore.open()
  at.disk.faults.failing = (call, path) => (call === 'writev' && path.includes('journal') ? 'EDQUOT' : undefined)
  await at.append(0, 1)
  at.disk.faults.failing = () => undefined
  for (const files of [0, 1]) {
    await at.advance(300_000)
    await at.append(0, 1)
    await at.advance(0)
    expect(at.files).toHaveLength(files)
  }
})

test('a lack of space also closes the file that is being created', async () => {
  const at = await JournaledStore.open()
  await at.append(0, 1)
  const { promise, resolve } = Promise.withResolvers<void>()
  at.disk.faults.delay = (call, path) => (call === 'syncFolder' && path.includes('journal') ? promise : undefined)
  await at.advance(10_000)
  at.disk.faults.failing = (call, path) => (call === 'writev' && path.includes('journal') ? 'ENOSPC' : undefined)
  await at.append(0, 1)
  resolve()
  await at.advance(0)
  expect(at.files).toEqual([])
  await expectRecovered(at)
})

test('damage is never taken for the end, and no stale record is believed', async () => {
  expect(await exploreJournalDamage(251)).toBeGreaterThan(100)
})
