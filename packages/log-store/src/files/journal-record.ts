/** File names and records of the journal. Layout: docs/internals/log-format.md, "Journal". */
import { crc32, type Frame } from '@millrace/record'
import {
  alignToSector,
  COUNTER_MAX,
  getU64,
  hasSafeNumbers,
  hasZeroSector,
  hex16,
  Magic,
  openStructure,
  sealStructure,
  setU64,
  startStructure,
  viewOf,
} from './format.ts'

export const JOURNAL_FOLDER = 'journal'
/** Journal records start at multiples of this size, so that one bad disk block damages only one record. */
export const JOURNAL_BLOCK_BYTES = 4_096
/** Maximum frame bytes in one journal record. */
export const JOURNAL_FRAMES_BYTES_MAX = 1_048_576
const HEADER_BYTES = 48
const CLAIM_BYTES = 56

/** A journal record's statement that the log of one replica is durable up to an entry. */
export interface JournalClaim {
  readonly group: number
  readonly replicaId: number
  /** The generation of the replica's newest segment. */
  readonly generation: number
  readonly lastIndex: number
  readonly lastTerm: number
  readonly ballotTerm: number
  readonly commit: number
}

export interface JournalWrite {
  readonly claim: JournalClaim
  readonly frames: readonly Frame[]
  /** The total length of the frames. */
  readonly bytes: number
}

export interface StoredClaim extends JournalClaim {
  /**
   * One log's encoded frames in a journal record. Empty if only that log's end is repeated from the previous journal
   * record.
   */
  readonly frames: Uint8Array
  /** The position of the frames in the journal file. */
  readonly position: number
}

export interface JournalRecord {
  readonly number: number
  readonly end: number
  /**
   * The log ends and frames in a journal record. Null if only its header is valid, which still proves that earlier
   * records were durable.
   */
  readonly claims: readonly StoredClaim[] | null
}

export function journalFileName(number: number, salt: Uint8Array): string {
  return `${hex16(number)}-${Buffer.from(salt).toString('hex')}`
}

export function parseJournalFileName(name: string): { readonly number: number; readonly salt: Uint8Array } | null {
  const match = /^([0-9a-f]{16})-([0-9a-f]{16})$/.exec(name)
  return match && { number: Number.parseInt(match[1]!, 16), salt: Buffer.from(match[2]!, 'hex') }
}

/**
 * @param previous the log ends claimed by the previous journal record, repeated so that recovery can tell what was lost
 * if that record is damaged
 */
export function encodeJournalRecord(
  { number, salt, position }: { readonly number: number; readonly salt: Uint8Array; readonly position: number },
  previous: readonly JournalClaim[],
  writes: readonly JournalWrite[],
): Uint8Array {
  const end = writes.reduce((sum, { bytes }) => sum + CLAIM_BYTES + bytes, HEADER_BYTES + previous.length * CLAIM_BYTES)
  const record = new Uint8Array(alignToBlock(end))
  const view = startStructure(record, Magic.journal)
  let at = HEADER_BYTES
  for (const claim of previous) at = writeClaim(view, at, claim, 0)
  for (const { claim, frames, bytes } of writes) {
    at = writeClaim(view, at, claim, bytes)
    for (const frame of frames) {
      record.set(frame.bytes, at)
      at += frame.bytes.length
    }
  }
  view.setUint32(8, end, true)
  record.set(salt, 16)
  setU64(view, 24, number)
  setU64(view, 32, position)
  view.setUint32(40, crc32(record.subarray(HEADER_BYTES, end)), true)
  sealStructure(record.subarray(0, HEADER_BYTES))
  return record
}

/** @returns null unless a journal record of this file starts at `position` */
export function decodeJournalRecord(file: Uint8Array, salt: Uint8Array, position: number): JournalRecord | null {
  const header = openStructure(file.subarray(position), HEADER_BYTES, Magic.journal)
  if (typeof header === 'string' || getU64(header, 32) !== position) return null
  if (Buffer.compare(file.subarray(position + 16, position + 24), salt) !== 0) return null
  const end = position + header.getUint32(8, true)
  const location = { number: getU64(header, 24), end: alignToBlock(end) }
  if (!(location.number < COUNTER_MAX) || end < position + HEADER_BYTES) return null
  const body = file.subarray(position + HEADER_BYTES, end)
  if (end > file.length || crc32(body) !== header.getUint32(40, true)) return { ...location, claims: null }
  return { ...location, claims: readClaims(file, position + HEADER_BYTES, end) }
}

/** Whether a crash explains the invalid record at `position`: the file ends inside it, or it has a sector of zeroes. */
export function isTornRecord(file: Uint8Array, salt: Uint8Array, position: number): boolean {
  const hasHeader = decodeJournalRecord(file, salt, position) !== null
  const end = position + alignToSector(hasHeader ? viewOf(file).getUint32(position + 8, true) : HEADER_BYTES)
  return end > file.length || hasZeroSector(file.subarray(position, end))
}

/** @returns null unless valid claims fill the bytes [from, end) exactly */
function readClaims(file: Uint8Array, from: number, end: number): StoredClaim[] | null {
  const claims: StoredClaim[] = []
  let at = from
  while (at + CLAIM_BYTES <= end) {
    claims.push(readClaim(file, at))
    at += CLAIM_BYTES + viewOf(file).getUint32(at + 20, true)
  }
  return at === end && hasSafeNumbers(claims) ? claims : null
}

function writeClaim(view: DataView, at: number, claim: JournalClaim, framesLength: number): number {
  setU64(view, at, claim.group)
  setU64(view, at + 8, claim.replicaId)
  view.setUint32(at + 16, claim.generation, true)
  view.setUint32(at + 20, framesLength, true)
  setU64(view, at + 24, claim.lastIndex)
  setU64(view, at + 32, claim.lastTerm)
  setU64(view, at + 40, claim.ballotTerm)
  setU64(view, at + 48, claim.commit)
  return at + CLAIM_BYTES
}

function readClaim(file: Uint8Array, at: number): StoredClaim {
  const view = viewOf(file)
  const position = at + CLAIM_BYTES
  return {
    group: getU64(view, at),
    replicaId: getU64(view, at + 8),
    generation: view.getUint32(at + 16, true),
    lastIndex: getU64(view, at + 24),
    lastTerm: getU64(view, at + 32),
    ballotTerm: getU64(view, at + 40),
    commit: getU64(view, at + 48),
    frames: file.subarray(position, position + view.getUint32(at + 20, true)),
    position,
  }
}

function alignToBlock(position: number): number {
  return Math.ceil(position / JOURNAL_BLOCK_BYTES) * JOURNAL_BLOCK_BYTES
}
