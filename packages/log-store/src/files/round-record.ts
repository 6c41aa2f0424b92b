/**
 * The round record: the header before the frames of one write. A valid one proves that everything before it in the log
 * was durable, and identifies exactly which frames must follow. It is local to the replica: salt and record never leave
 * the node.
 */
import type { LogPosition } from '../contract/log-position.ts'
import {
  alignToSector,
  type FormatFault,
  getU64,
  ifSafe,
  Magic,
  openStructure,
  sealStructure,
  setU64,
  startStructure,
} from './format.ts'

export const ROUND_RECORD_BYTES = 192
export const SALT_BYTES = 8

/** Log entries among which a hole may hide a Raft configuration. Recovery scans their segments again. */
export interface UnreadRange {
  readonly first: number
  readonly last: number
}

export interface RoundRecord {
  readonly generation: number
  readonly salt: Uint8Array
  readonly number: number
  readonly position: number
  /** File position of the previous round, or 0 for the first round of a segment. */
  readonly previousPosition: number
  readonly framesLength: number
  readonly frameCount: number
  readonly chainBefore: number
  readonly chainAfter: number
  readonly firstIndex: number
  readonly previousTerm: number
  readonly previousTimestamp: number
  /** The log's next record offset before this round. */
  readonly nextOffset: number
  /** Index of the newest configuration entry, including those in this round, or an upper bound of it. */
  readonly configurationIndex: number
  readonly unread?: UnreadRange | undefined
  readonly term: number
  readonly vote: number
  readonly commit: number
  readonly group: number
}

/** File position of the next round. */
export function roundEnd(record: RoundRecord): number {
  return alignToSector(record.position + ROUND_RECORD_BYTES + record.framesLength)
}

export function lastIndexOf(record: RoundRecord): number {
  return record.firstIndex + record.frameCount - 1
}

/** The position of the log before the frames of a round. */
export function positionBefore(record: RoundRecord): LogPosition {
  return {
    index: record.firstIndex - 1,
    term: record.previousTerm,
    chain: record.chainBefore,
    timestamp: record.previousTimestamp,
    nextOffset: record.nextOffset,
  }
}

export function encodeRoundRecord(record: RoundRecord): Uint8Array {
  const bytes = new Uint8Array(ROUND_RECORD_BYTES)
  const view = startStructure(bytes, Magic.round)
  view.setUint32(8, ROUND_RECORD_BYTES, true)
  view.setUint32(12, record.generation, true)
  bytes.set(record.salt, 16)
  setU64(view, 24, record.number)
  setU64(view, 32, record.position)
  setU64(view, 40, record.previousPosition)
  setU64(view, 48, record.framesLength)
  view.setUint32(56, record.frameCount, true)
  view.setUint32(60, record.chainBefore, true)
  view.setUint32(64, record.chainAfter, true)
  setU64(view, 72, record.firstIndex)
  setU64(view, 80, record.previousTerm)
  setU64(view, 88, record.previousTimestamp)
  setU64(view, 96, record.nextOffset)
  setU64(view, 104, record.configurationIndex)
  setU64(view, 112, record.term)
  setU64(view, 120, record.vote)
  setU64(view, 128, record.commit)
  setU64(view, 136, record.group)
  setU64(view, 144, record.unread?.first ?? 0)
  setU64(view, 152, record.unread?.last ?? 0)
  sealStructure(bytes)
  return bytes
}

/** Reads the round record at the start of `bytes` and verifies its checksum. The result's `salt` is a copy. */
export function decodeRoundRecord(bytes: Uint8Array): RoundRecord | FormatFault {
  const view = openStructure(bytes, ROUND_RECORD_BYTES, Magic.round)
  if (typeof view === 'string') return view
  if (view.getUint32(8, true) !== ROUND_RECORD_BYTES) return 'invalid field or padding'
  const lastUnread = getU64(view, 152)
  return ifSafe({
    generation: view.getUint32(12, true),
    salt: bytes.slice(16, 16 + SALT_BYTES),
    number: getU64(view, 24),
    position: getU64(view, 32),
    previousPosition: getU64(view, 40),
    framesLength: getU64(view, 48),
    frameCount: view.getUint32(56, true),
    chainBefore: view.getUint32(60, true),
    chainAfter: view.getUint32(64, true),
    firstIndex: getU64(view, 72),
    previousTerm: getU64(view, 80),
    previousTimestamp: getU64(view, 88),
    nextOffset: getU64(view, 96),
    configurationIndex: getU64(view, 104),
    term: getU64(view, 112),
    vote: getU64(view, 120),
    commit: getU64(view, 128),
    group: getU64(view, 136),
    unread: lastUnread === 0 ? undefined : { first: getU64(view, 144), last: lastUnread },
  })
}
