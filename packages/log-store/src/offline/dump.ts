/**
 * Lists the contents of the logs in a data folder, entry by entry, in log order. Everything is verified first; damage
 * is listed with its file position. Only one round at a time is in memory.
 */

import { type Frame, type FrameHeader, FrameKind } from '@millrace/record'
import { positionAfter } from '../contract/frame-sequence.ts'
import { LogError } from '../contract/log-error.ts'
import type { LogPosition } from '../contract/log-position.ts'
import { type DiskFile, openIfExists } from '../disk/disk.ts'
import { readMark } from '../files/mark-file.ts'
import { ROUND_RECORD_BYTES, type RoundRecord } from '../files/round-record.ts'
import type { SegmentHeader } from '../files/segment-header.ts'
import { StoredJournal } from '../journal/stored-journal.ts'
import { groupFolder, listGroups } from '../log/store-context.ts'
import { limitPatch } from '../recovery/recovered-patches.ts'
import type { LiveSegmentName } from '../segments/live-segments.ts'
import { FILE_MISSING } from '../segments/live-segments.ts'
import { isPatched, type Patch } from '../segments/log-ranges.ts'
import { openPatch, parsePatchFileName } from '../segments/patch-file.ts'
import { segmentPath } from '../segments/segment.ts'
import { type GroupFiles, listGroupFiles } from './group-files.ts'
import { type OfflineFolder, openOffline } from './offline-folder.ts'
import { type WalkStep, walkRounds } from './round-walk.ts'
import { readSegmentHeader } from './segment-file.ts'

export interface DumpOptions {
  /** The Raft group to dump. Default: all. */
  readonly group?: number
  /** First Raft index to show. Default: the first in the log. */
  readonly from?: number
}

/** The name of a frame kind, or `kind N` if this version does not know it. */
export type FrameKindName = keyof typeof FrameKind | `kind ${number}`

export type DumpItem =
  /** A segment file, or a patch file (repaired entries), which has the same structure. */
  | { readonly type: 'segment'; readonly file: string; readonly limit: number; readonly header: SegmentHeader }
  | { readonly type: 'round'; readonly file: string; readonly record: RoundRecord }
  | DumpedFrame
  /** Damaged bytes in a log file. The dump continues with the next readable entries. */
  | { readonly type: 'damage'; readonly file: string; readonly position: number; readonly what: string }
  /** Damaged bytes whose entries are all in patches, which are listed after the segments. */
  | { readonly type: 'repaired'; readonly file: string; readonly position: number; readonly what: string }
  /**
   * The log ends in an incomplete round. Only verification can tell whether it was never acknowledged or is damaged.
   */
  | { readonly type: 'incomplete'; readonly file: string; readonly position: number; readonly what: string }

export interface DumpedFrame {
  readonly type: 'frame'
  /** Path relative to the data folder. */
  readonly file: string
  readonly position: number
  readonly bytes: number
  readonly kind: FrameKindName
  readonly header: FrameHeader
}

/**
 * Lists everything in the logs of a data folder. The folder is locked until the iteration ends.
 *
 * @throws LogError `FOLDER_IN_USE` with the process that uses it, `IDENTITY` if it is no data folder, `OUT_OF_RANGE` if
 * there is no such Raft group, `IO`
 */
export async function* dumpLog(path: string, options: DumpOptions = {}): AsyncGenerator<DumpItem, void, undefined> {
  const folder = await openOffline(path)
  try {
    const groups = await listGroups(folder.disk, folder.logDir)
    const { group } = options
    if (group !== undefined && !groups.includes(group))
      throw new LogError('OUT_OF_RANGE', `${folder.path} has no group ${group}; it has ${groups.join(', ') || 'none'}`)
    const journal = await StoredJournal.read(folder.disk, folder.logDir, await readMark(folder.disk, folder.logDir))
    for (const { path: file, position } of journal.damage)
      yield { type: 'damage', file: shownPath(folder, file), position, what: 'a record of the journal is unreadable' }
    for (const each of group === undefined ? groups : [group])
      yield* dumpGroup(folder, each, options.from ?? 0, journal)
  } finally {
    await folder.close()
  }
}

async function* dumpGroup(
  folder: OfflineFolder,
  group: number,
  from: number,
  journal: StoredJournal,
): AsyncGenerator<DumpItem> {
  const files = await listGroupFiles(folder.disk, groupFolder(folder.logDir, group), group)
  const first = Math.max(from, files.baseIndex + 1)
  const patches = await patchesOf(folder, files, group)
  let end: LogPosition | undefined
  for (const name of files.segments.live)
    if (name.limit >= first) end = yield* dumpSegment(folder, files.folder, group, name, first, patches)
  if (end !== undefined && files.base !== null && typeof files.base !== 'string') {
    const { generation } = files.segments.live.at(-1)!
    const { frames } = journal.redo({ group, replicaId: files.base.replicaId, generation, end })
    for (const { path, position, frame } of frames)
      if (frame.header.index >= first) yield frameItem(shownPath(folder, path), position, frame)
  }
  for (const { source } of patches) {
    const file = await folder.disk.open(source.path, 'read')
    try {
      yield* dumpRounds(folder, { path: source.path, file, header: source.header, limit: source.limit }, first, patches)
    } finally {
      await file.close()
    }
  }
}

/** Opens the live patch files, skipping damaged and obsolete ones, which verification reports. */
async function patchesOf({ disk }: OfflineFolder, files: GroupFiles, group: number): Promise<readonly Patch[]> {
  const base = files.base === null || typeof files.base === 'string' ? { index: 0, voidBelow: 0 } : files.base.base
  const patches: Patch[] = []
  for (const fileName of files.patches) {
    const patch = await openPatch(disk, `${files.folder}/${fileName}`, group, parsePatchFileName(fileName)!)
    if (typeof patch !== 'string' && limitPatch(patch, base, files.segmentNames)) patches.push(patch)
  }
  return patches
}

/** @returns the position after the last complete round, if the segment was read to its end */
async function* dumpSegment(
  folder: OfflineFolder,
  groupDir: string,
  group: number,
  name: LiveSegmentName,
  first: number,
  patches: readonly Patch[],
): AsyncGenerator<DumpItem, LogPosition | undefined> {
  const path = segmentPath(groupDir, name.base, name.generation)
  const shown = shownPath(folder, path)
  const type = isPatched(patches, Math.max(first, name.base + 1), name.limit) ? 'repaired' : 'damage'
  const file = await openIfExists(folder.disk, path, 'read')
  if (file === null) {
    yield { type, file: shown, position: 0, what: FILE_MISSING }
    return undefined
  }
  try {
    const header = await readSegmentHeader(file, group, name)
    if ('what' in header) {
      yield { type, file: shown, ...header }
      return undefined
    }
    return yield* dumpRounds(folder, { path, file, header, limit: name.limit }, first, patches)
  } finally {
    await file.close()
  }
}

interface DumpedFile {
  readonly path: string
  readonly file: DiskFile
  readonly header: SegmentHeader
  readonly limit: number
}

async function* dumpRounds(
  folder: OfflineFolder,
  { path, file, header, limit }: DumpedFile,
  first: number,
  patches: readonly Patch[],
): AsyncGenerator<DumpItem, LogPosition | undefined> {
  const shown = shownPath(folder, path)
  yield { type: 'segment', file: shown, limit, header }
  let end = header.base
  for await (const step of walkRounds(file, header)) {
    if (step.kind === 'fault') {
      yield { type: typeOfFault(step, limit, patches), file: shown, ...step.fault }
      continue
    }
    const { record, frames } = step
    if (record.firstIndex > limit) return undefined
    if (frames.length > 0) end = positionAfter(frames.at(-1)!)
    if (record.firstIndex + record.frameCount <= first) continue
    yield { type: 'round', file: shown, record }
    let position = record.position + ROUND_RECORD_BYTES
    for (const frame of frames) {
      if (frame.header.index >= first && frame.header.index <= limit) yield frameItem(shown, position, frame)
      position += frame.bytes.length
    }
  }
  return end
}

function frameItem(file: string, position: number, { header, bytes }: Frame): DumpedFrame {
  return { type: 'frame', file, position, bytes: bytes.length, kind: kindName(header.kind), header }
}

function shownPath(folder: OfflineFolder, path: string): string {
  return path.slice(folder.path.length + 1)
}

function typeOfFault(
  { isTail, gaps }: Extract<WalkStep, { readonly kind: 'fault' }>,
  limit: number,
  patches: readonly Patch[],
): 'incomplete' | 'repaired' | 'damage' {
  if (isTail) return 'incomplete'
  const isWhole = gaps.every(({ before, last }) => isPatched(patches, before.index + 1, Math.min(last.index, limit)))
  return gaps.length > 0 && isWhole ? 'repaired' : 'damage'
}

const KIND_NAMES: ReadonlyMap<number, keyof typeof FrameKind> = new Map(
  Object.entries(FrameKind).map(([name, kind]) => [kind, name as keyof typeof FrameKind]),
)

function kindName(kind: number): FrameKindName {
  return KIND_NAMES.get(kind) ?? `kind ${kind}`
}
