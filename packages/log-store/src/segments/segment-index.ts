/**
 * The sparse index of one segment: where to start searching for an index, an offset or a time. It is in memory while
 * the segment is in use, and saved in a file so that the segment need not be scanned again.
 *
 * The file is never synced, and never trusted: every frame that it leads to is verified.
 */
import { type Frame, FrameKind, firstWhere } from '@millrace/record'
import { type Disk, readWhole, removeIfExists } from '../disk/disk.ts'
import { getU64, isSealed, Magic, openStructure, sealStructure, setU64, startStructure } from '../files/format.ts'
import { indexFileName, type SegmentName } from '../files/segment-header.ts'

const HEADER_BYTES = 64
const ENTRY_BYTES = 64
/** Log bytes between two regular entries of the sparse index. */
const STRIDE_BYTES = 16_384

export interface IndexEntry {
  readonly index: number
  readonly offset: number
  readonly timestamp: number
  readonly term: number
  /** Position of the frame in the segment file. */
  readonly position: number
  readonly chainBefore: number
  readonly kind: number
  readonly roundPosition: number
}

/** The segment that an index file belongs to. */
export interface IndexOwner extends SegmentName {
  readonly salt: Uint8Array
  readonly group: number
}

export class SegmentIndex {
  readonly #entries: IndexEntry[] = []
  #saved = 0

  get entries(): readonly IndexEntry[] {
    return this.#entries
  }

  /** Number of index entries not yet saved to the index file. */
  get unsaved(): number {
    return this.#entries.length - this.#saved
  }

  /**
   * Adds a frame to the sparse index if it is the segment's first, is far enough past the last indexed one, starts a
   * term, or is a Raft configuration.
   */
  offer(frame: Frame, position: number, chainBefore: number, roundPosition: number): void {
    const last = this.#entries.at(-1)
    const { header } = frame
    const due =
      last === undefined ||
      position - last.position >= STRIDE_BYTES ||
      header.term !== last.term ||
      header.kind === FrameKind.configuration
    if (!due) return
    this.#entries.push({
      index: header.index,
      offset: header.baseOffset,
      timestamp: header.timestamp,
      term: header.term,
      position,
      chainBefore,
      kind: header.kind,
      roundPosition,
    })
  }

  /** Removes the sparse index entries for Raft indexes above `limit`. */
  cutAbove(limit: number): void {
    while ((this.#entries.at(-1)?.index ?? 0) > limit) this.#entries.pop()
    this.#saved = Math.min(this.#saved, this.#entries.length)
  }

  /** Removes the sparse index entries of frames at or after a file position in the segment. */
  cutFrom(position: number): void {
    while ((this.#entries.at(-1)?.position ?? -1) >= position) this.#entries.pop()
    this.#saved = Math.min(this.#saved, this.#entries.length)
  }

  /**
   * Finds the last index entry for which `before` is true, or else the first entry. `before` must be true for a prefix
   * of the entries.
   */
  lastWhere(before: (entry: IndexEntry) => boolean): IndexEntry | undefined {
    const at = firstWhere(0, this.#entries.length, i => !before(this.#entries[i]!))
    return this.#entries[Math.max(0, at - 1)]
  }

  /** Appends new entries to the index file, without syncing. */
  async save(disk: Disk, folder: string, owner: IndexOwner): Promise<void> {
    const from = this.#saved
    const fresh = this.#entries.slice(from)
    this.#saved = this.#entries.length
    const path = `${folder}/${indexFileName(owner)}`
    if (from === 0) await removeIfExists(disk, path)
    const file = await disk.open(path, from === 0 ? 'create' : 'write')
    try {
      const bytes = fresh.map(encodeEntry)
      if (from === 0) await file.writev([encodeHeader(owner), ...bytes], 0)
      else await file.writev(bytes, HEADER_BYTES + from * ENTRY_BYTES)
    } finally {
      await file.close()
    }
  }

  /**
   * Loads a segment's index file up to Raft index `limit`, as far as its checksums are valid. Null if the file belongs
   * to another segment, or does not begin at its first frame.
   */
  static async load(disk: Disk, folder: string, owner: IndexOwner, limit: number): Promise<SegmentIndex | null> {
    const bytes = await readWhole(disk, `${folder}/${indexFileName(owner)}`)
    if (bytes === null || !isHeaderOf(bytes, owner)) return null
    const index = new SegmentIndex()
    for (let at = HEADER_BYTES; at + ENTRY_BYTES <= bytes.length; at += ENTRY_BYTES) {
      const entry = decodeEntry(bytes.subarray(at, at + ENTRY_BYTES))
      if (entry === null || entry.index > limit || entry.index <= (index.#entries.at(-1)?.index ?? owner.base)) break
      index.#entries.push(entry)
    }
    // Reject an index file that does not start at the segment's first frame, because searches would skip frames.
    if (index.#entries.length > 0 && index.#entries[0]!.index !== owner.base + 1) return null
    index.#saved = index.#entries.length
    return index
  }
}

function encodeHeader(owner: IndexOwner): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES)
  const view = startStructure(bytes, Magic.index)
  view.setUint32(12, owner.generation, true)
  bytes.set(owner.salt, 16)
  setU64(view, 24, owner.group)
  setU64(view, 32, owner.base)
  sealStructure(bytes)
  return bytes
}

function isHeaderOf(bytes: Uint8Array, owner: IndexOwner): boolean {
  const view = openStructure(bytes.subarray(0, HEADER_BYTES), HEADER_BYTES, Magic.index)
  if (typeof view === 'string') return false
  const saltMatches = owner.salt.every((byte, at) => bytes[16 + at] === byte)
  return saltMatches && getU64(view, 24) === owner.group && getU64(view, 32) === owner.base
}

function encodeEntry(entry: IndexEntry): Uint8Array {
  const bytes = new Uint8Array(ENTRY_BYTES)
  const view = new DataView(bytes.buffer)
  setU64(view, 0, entry.index)
  setU64(view, 8, entry.offset)
  setU64(view, 16, entry.timestamp)
  setU64(view, 24, entry.term)
  setU64(view, 32, entry.position)
  view.setUint32(40, entry.chainBefore, true)
  view.setUint8(44, entry.kind)
  setU64(view, 48, entry.roundPosition)
  sealStructure(bytes)
  return bytes
}

function decodeEntry(bytes: Uint8Array): IndexEntry | null {
  const view = new DataView(bytes.buffer, bytes.byteOffset, ENTRY_BYTES)
  if (!isSealed(bytes)) return null
  return {
    index: getU64(view, 0),
    offset: getU64(view, 8),
    timestamp: getU64(view, 16),
    term: getU64(view, 24),
    position: getU64(view, 32),
    chainBefore: view.getUint32(40, true),
    kind: view.getUint8(44),
    roundPosition: getU64(view, 48),
  }
}
