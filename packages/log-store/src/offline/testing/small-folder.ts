/**
 * Creates a small data folder with the real store, for tests of offline tools. It contains everything that a log can
 * have.
 */
import { globSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { FrameKind } from '@millrace/record'
import type { GroupLog, LogStore } from '../../contract/log-store.ts'
import { openDataFolder } from '../../data-folder/data-folder.ts'
import { openSegmentedLogStore, type SegmentedLogStoreOptions } from '../../store/segmented-log-store.ts'
import { written } from '../../testing/log-store-contract.ts'
import { writtenOver } from '../../testing/recycled-segment.ts'
import { TestLog, testBase } from '../../testing/test-log.ts'
import { type DumpItem, type DumpOptions, dumpLog } from '../dump.ts'

/** The identity and the groups that {@link makeSmallFolder} creates. */
export const SMALL_FOLDER = {
  identity: { clusterId: 'small', nodeId: 3 },
  /** Sealed segments, a replaced end (and so two generations), a trimmed beginning, configurations, three terms. */
  busyGroup: 7,
  /** One segment, written once. */
  quietGroup: 8,
  /** Created and never written to. */
  emptyGroup: 9,
} as const

export function openSmallStore(dir: string, options: Partial<SegmentedLogStoreOptions> = {}): Promise<LogStore> {
  return openSegmentedLogStore({
    dir,
    segmentBytesMax: 6_000,
    diskReserveBytes: 0,
    onFatal: error => {
      throw error
    },
    ...options,
  })
}

/** Fills the empty folder `path` and closes it properly. */
export async function makeSmallFolder(path: string): Promise<void> {
  const folder = await openDataFolder(path, { create: SMALL_FOLDER.identity })
  const store = await openSmallStore(folder.logDir)
  await fillBusyGroup(await store.create(SMALL_FOLDER.busyGroup, { replicaId: 11, base: testBase() }))
  const quiet = await store.create(SMALL_FOLDER.quietGroup, { replicaId: 12, base: testBase() })
  await appendRounds(quiet, new TestLog(quiet.group, quiet.base), 3)
  await store.create(SMALL_FOLDER.emptyGroup, { replicaId: 13, base: testBase() })
  await store.close()
  await folder.close()
}

/**
 * Fills the empty folder `path` with a log whose newest segment an earlier version has written over a trimmed one.
 */
export async function makeRecycledFolder(path: string): Promise<void> {
  const folder = await openDataFolder(path, { create: SMALL_FOLDER.identity })
  const store = await openSmallStore(folder.logDir, { segmentBytesMax: 30_000 })
  const log = await store.create(SMALL_FOLDER.busyGroup, { replicaId: 11, base: testBase() })
  const source = new TestLog(log.group, log.base)
  // Each of these fills a segment.
  await appendRounds(log, source, 15)
  await appendRounds(log, source, 15)
  const older = await readFile(segmentPaths(folder.logDir)[0]!)
  await trimTo(log, 31)
  await appendRounds(log, source, 2)
  await store.close()
  await folder.close()
  const newest = segmentPaths(folder.logDir).at(-1)!
  await writeFile(newest, writtenOver(older, await readFile(newest)))
}

function segmentPaths(logDir: string): string[] {
  return globSync('groups/*/*.log', { cwd: logDir })
    .sort()
    .map(name => join(logDir, name))
}

async function trimTo(log: GroupLog, entry: number): Promise<void> {
  const [frame] = await log.read(entry, entry + 1, 1)
  const { index, term, chain, timestamp, baseOffset, recordCount } = frame!.header
  const at = { index, term, chain, timestamp, nextOffset: baseOffset + recordCount }
  await log.trimPrefix(testBase({ ...at, configurationIndex: 1 }))
}

/** All items of a dump. */
export async function dumpedItems(path: string, options?: DumpOptions): Promise<DumpItem[]> {
  const items: DumpItem[] = []
  for await (const item of dumpLog(path, options)) items.push(item)
  return items
}

/** Rounds of two frames each. */
export async function appendRounds(log: GroupLog, source: TestLog, rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round++)
    await written(log, { frames: source.append(2, { payload: new Uint8Array(700).fill(round + 1) }), commit: 2 })
}

async function fillBusyGroup(log: GroupLog): Promise<void> {
  const source = new TestLog(log.group, log.base)
  await written(log, { frames: [source.next({ kind: FrameKind.noop })], ballot: { term: 1, vote: 11 } })
  await appendRounds(log, source, 4)
  const kept = source.position
  await written(log, { frames: [source.next({ kind: FrameKind.configuration })], commit: 2 })
  await appendRounds(log, source, 2)
  // A leader of another term, with a shorter log.
  source.truncateTo(kept)
  await written(log, { frames: [source.next({ kind: FrameKind.noop, term: 3 })], ballot: { term: 3, vote: 0 } })
  await written(log, { frames: [source.next({ kind: FrameKind.configuration })], commit: 4 })
  await appendRounds(log, source, 9)
  await trimTo(log, 5)
  await appendRounds(log, source, 2)
}
