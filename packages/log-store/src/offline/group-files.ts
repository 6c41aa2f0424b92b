/** Lists the files of one Raft group: base record, segments, patches and everything else in its folder. */
import { LogError } from '../contract/log-error.ts'
import type { BaseRecord } from '../contract/log-store.ts'
import type { Disk } from '../disk/disk.ts'
import { type BaseFile, readBaseFile } from '../files/base-file.ts'
import type { FormatFault } from '../files/format.ts'
import { parseSegmentFileName, type SegmentName, segmentFileName } from '../files/segment-header.ts'
import { type NamedSegments, openSegments, sortSegments } from '../segments/live-segments.ts'
import { parsePatchFileName } from '../segments/patch-file.ts'
import { listSorted } from './offline-folder.ts'

export interface GroupFiles {
  readonly folder: string
  /** The decoded base file, its decoding error, or null if the file does not exist. */
  readonly base: BaseFile | FormatFault | null
  /** Index after which the log starts; 0 if the base record cannot be read. */
  readonly baseIndex: number
  readonly segments: NamedSegments
  /** Segments whose files are gone, although later segments continue them. */
  readonly missing: readonly SegmentName[]
  /** Index files without their segment. */
  readonly strayIndexes: readonly string[]
  /** Temporary files (`.new`) left by interrupted writes. */
  readonly unfinished: readonly string[]
  /** Names of all segment files, including superseded and missing ones. */
  readonly segmentNames: readonly string[]
  readonly patches: readonly string[]
  readonly unknown: readonly string[]
}

export async function listGroupFiles(disk: Disk, folder: string, group: number): Promise<GroupFiles> {
  const names = await listSorted(disk, folder)
  const base = await readBaseFile(disk, folder)
  const known = base === null || typeof base === 'string' ? null : base.base
  const rest = names.filter(name => name !== 'base' && parseSegmentFileName(name) === null)
  const patches = rest.filter(name => parsePatchFileName(name) !== null)
  const { segments, missing } = await segmentsOf(disk, folder, group, names, known)
  const indexes = rest.filter(name => /^[0-9a-f]{16}-[0-9a-f]{8}\.index$/.test(name))
  return {
    folder,
    base,
    baseIndex: known?.index ?? 0,
    segments,
    missing,
    strayIndexes: indexes.filter(name => !names.includes(name.replace(/index$/, 'log'))),
    unfinished: rest.filter(name => name.endsWith('.new')),
    segmentNames: [...names.filter(name => parseSegmentFileName(name) !== null), ...missing.map(segmentFileName)],
    patches,
    unknown: rest.filter(name => !name.endsWith('.new') && !indexes.includes(name) && !patches.includes(name)),
  }
}

/**
 * Finds the live segments. If their headers contradict each other, only the file names are used, and verification then
 * reports each faulty segment.
 */
async function segmentsOf(
  disk: Disk,
  folder: string,
  group: number,
  names: readonly string[],
  base: BaseRecord | null,
): Promise<{ readonly segments: NamedSegments; readonly missing: readonly SegmentName[] }> {
  if (base !== null) {
    try {
      const { named, missing } = await openSegments(disk, folder, group, names, base)
      return { segments: named, missing }
    } catch (error) {
      if (!(error instanceof LogError)) throw error
    }
  }
  return { segments: sortSegments(names, base?.index ?? 0, base?.voidBelow ?? 0), missing: [] }
}
