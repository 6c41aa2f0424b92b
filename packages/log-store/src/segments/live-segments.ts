/**
 * Decides which segment files of a Raft group are live, and up to which entry, from names, headers and sizes alone. A
 * segment supersedes all entries above its base in segments of lower generations. A segment ends where the next one
 * starts.
 */
import { LogError } from '../contract/log-error.ts'
import type { LogPosition } from '../contract/log-position.ts'
import type { BaseRecord } from '../contract/log-store.ts'
import { type Disk, openIfExists } from '../disk/disk.ts'
import type { FormatFault } from '../files/format.ts'
import {
  decodeSegmentHeader,
  parseSegmentFileName,
  SEGMENT_HEADER_FIXED_BYTES,
  type SegmentHeader,
  type SegmentName,
  segmentFileName,
  segmentHeaderLength,
} from '../files/segment-header.ts'
import { segmentPath } from './segment.ts'

const CONCURRENT_HEADER_READS = 8
/** Size of the first read of a segment header. Longer headers, with many configurations, take a second read. */
const HEADER_READ_BYTES = 4_096

/** The name of a live segment, and the index of its last live entry. */
export interface LiveSegmentName extends SegmentName {
  readonly limit: number
}

export interface NamedSegments {
  /** Live segments, ordered by base index. The last is the active one. */
  readonly live: readonly LiveSegmentName[]
  /** Segments that are superseded, or wholly at or below the log's base. */
  readonly dead: readonly SegmentName[]
  readonly highestGeneration: number
}

/**
 * Sorts segments into live and obsolete ones by their file names.
 *
 * @param missing files that are gone but are known to have existed
 */
export function sortSegments(
  names: readonly string[],
  baseIndex: number,
  voidBelow: number,
  missing: readonly SegmentName[] = [],
): NamedSegments {
  const all = [...names.map(parseSegmentFileName).filter(name => name !== null), ...missing]
  const live: (SegmentName & { limit: number })[] = []
  const dead: SegmentName[] = []
  const limitOf = limitsOf(all)
  for (const name of all) {
    const limit = limitOf(name)
    if (name.generation < voidBelow || name.base >= limit || limit <= baseIndex) dead.push(name)
    else live.push({ ...name, limit })
  }
  live.sort((a, b) => a.base - b.base)
  const highestGeneration = all.reduce((highest, name) => Math.max(highest, name.generation), voidBelow)
  return { live, dead, highestGeneration }
}

/**
 * Computes each segment's last live index: the smallest base among segments of higher generations and later segments of
 * the same generation.
 */
function limitsOf(all: readonly SegmentName[]): (name: SegmentName) => number {
  const limits = new Map<SegmentName, number>()
  const falling = all.toSorted((a, b) => b.generation - a.generation || b.base - a.base)
  let lowest = Number.POSITIVE_INFINITY
  for (const name of falling) {
    limits.set(name, lowest)
    lowest = Math.min(lowest, name.base)
  }
  return name => limits.get(name)!
}

/**
 * The smallest base among segments of generations above `generation`. That generation's entries above this index are
 * superseded.
 */
export function limitAbove(names: readonly string[], generation: number): number {
  let lowest = Number.POSITIVE_INFINITY
  for (const name of names.map(parseSegmentFileName))
    if (name !== null && name.generation > generation) lowest = Math.min(lowest, name.base)
  return lowest
}

/** A segment, as described by its name and its header. */
export interface OpenedSegment {
  readonly name: LiveSegmentName
  readonly path: string
  /** The segment header, or the reason why it cannot be read. */
  readonly header: SegmentHeader | HeaderFault
  readonly size: number
  /** Whether the file is shorter than the length recorded in the next segment's header. */
  readonly isCut: boolean
}

export type HeaderFault = FormatFault | typeof FILE_MISSING

/** Used in place of a header when the file does not exist, but a later segment continues it. */
export const FILE_MISSING = 'the file is missing'

export interface OpenedSegments {
  readonly named: NamedSegments
  /** The live segments with their headers, in log order. */
  readonly opened: readonly OpenedSegment[]
  /** Missing segment files that later segments name as their predecessor. */
  readonly missing: readonly SegmentName[]
}

/**
 * Reads the headers of the live segments, and checks that each continues the one before. Headers name their
 * predecessors, which reveals missing files. Older entries that a missing segment had overwritten stay invalid.
 *
 * @throws LogError `DAMAGED` if a file belongs to another Raft group or log position, or continues nothing
 */
export async function openSegments(
  disk: Disk,
  folder: string,
  group: number,
  names: readonly string[],
  base: BaseRecord,
): Promise<OpenedSegments> {
  const found = new Map<string, FoundHeader>()
  const missing: SegmentName[] = []
  const known = new Set(names)
  const isKnown = (name: SegmentName): boolean => known.has(segmentFileName(name))
  for (;;) {
    const named = sortSegments(names, base.index, base.voidBelow, missing)
    await readHeaders(disk, folder, group, named, found)
    const headers = named.live.map(name => found.get(segmentFileName(name))!)
    const lost = headers.map(({ header }) => predecessorOf(header, base)).find(name => name !== null && !isKnown(name))
    if (lost === undefined || lost === null)
      return { named, opened: headers.map((_, at) => joined(folder, named, headers, at, base)), missing }
    known.add(segmentFileName(lost))
    missing.push(lost)
  }
}

/** The name of a segment's predecessor, if any of that predecessor's entries is above the log's base. */
function predecessorOf(header: SegmentHeader | HeaderFault, base: LogPosition): SegmentName | null {
  if (typeof header === 'string' || header.base.index <= base.index || header.predecessor === null) return null
  const { base: index, generation } = header.predecessor
  return index < header.base.index && generation <= header.generation ? { base: index, generation } : null
}

function joined(
  folder: string,
  { live }: NamedSegments,
  headers: readonly FoundHeader[],
  at: number,
  base: LogPosition,
): OpenedSegment {
  const name = live[at]!
  const path = segmentPath(folder, name.base, name.generation)
  const { header, size } = headers[at]!
  if (typeof header !== 'string') assertJoins(header, path, live[at - 1], base)
  const next = headers[at + 1]?.header
  const until = next === undefined || typeof next === 'string' ? null : next.predecessor
  return { name, path, header, size, isCut: until !== null && size < until.end }
}

interface FoundHeader {
  readonly header: SegmentHeader | HeaderFault
  readonly size: number
}

/**
 * Reads the segment headers that are not in `found` yet, several at a time. No file stays open after a failure.
 *
 * @throws LogError `DAMAGED` if a header does not match the name of its file
 */
async function readHeaders(
  disk: Disk,
  folder: string,
  group: number,
  { live }: NamedSegments,
  found: Map<string, FoundHeader>,
): Promise<void> {
  const left = live.filter(name => !found.has(segmentFileName(name)))
  for (let at = 0; at < left.length; at += CONCURRENT_HEADER_READS) {
    const some = left.slice(at, at + CONCURRENT_HEADER_READS)
    const reads = some.map(name => readHeader(disk, segmentPath(folder, name.base, name.generation)))
    await Promise.allSettled(reads)
    for (const [i, read] of (await Promise.all(reads)).entries()) {
      const name = some[i]!
      const { header } = read
      const matchesName =
        typeof header === 'string' ||
        (header.group === group && header.generation === name.generation && header.base.index === name.base)
      if (!matchesName) {
        const whose = `its header is that of group ${header.group}, base ${header.base.index}`
        throw damaged(segmentPath(folder, name.base, name.generation), whose)
      }
      found.set(segmentFileName(name), read)
    }
  }
}

async function readHeader(disk: Disk, path: string): Promise<FoundHeader> {
  const file = await openIfExists(disk, path, 'read')
  if (file === null) return { header: FILE_MISSING, size: 0 }
  try {
    const size = await file.size()
    const first = new Uint8Array(HEADER_READ_BYTES)
    const start = first.subarray(0, await file.read(first, 0))
    const length = segmentHeaderLength(start.subarray(0, SEGMENT_HEADER_FIXED_BYTES))
    if (typeof length === 'string') return { header: length, size }
    const bytes = length <= start.length ? start.subarray(0, length) : new Uint8Array(length)
    if (length > start.length) await file.read(bytes, 0)
    return { header: decodeSegmentHeader(bytes), size }
  } finally {
    await file.close()
  }
}

function assertJoins(
  header: SegmentHeader,
  path: string,
  previous: LiveSegmentName | undefined,
  base: LogPosition,
): void {
  if (header.base.index < base.index) return
  if (header.base.index === base.index) {
    if (header.base.chain !== base.chain) throw damaged(path, `it does not continue the base record at ${base.index}`)
    return
  }
  const { predecessor } = header
  const isPrevious =
    predecessor !== null &&
    predecessor.base === previous?.base &&
    predecessor.generation === previous.generation &&
    previous.limit === header.base.index
  if (!isPrevious) throw damaged(path, `the segment before it, with entry ${header.base.index}, is missing`)
}

export function damaged(path: string, what: string): LogError {
  return new LogError('DAMAGED', `${path}: ${what}. Nothing was changed`)
}
