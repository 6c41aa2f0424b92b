/**
 * Builds a round as the buffers of one writev: its record, the frames without copying them, and zeroes up to the next
 * sector.
 */
import type { Frame } from '@millrace/record'
import { positionAfter } from '../contract/frame-sequence.ts'
import type { LogPosition } from '../contract/log-position.ts'
import type { Ballot } from '../contract/log-store.ts'
import { SECTOR_BYTES } from '../disk/disk.ts'
import { alignToSector } from './format.ts'
import { encodeRoundRecord, ROUND_RECORD_BYTES, type UnreadRange } from './round-record.ts'

const ZEROES: Uint8Array = new Uint8Array(SECTOR_BYTES)

/** The segment and file position at which a round is written. */
export interface RoundLocation {
  readonly generation: number
  readonly salt: Uint8Array
  readonly group: number
  readonly number: number
  readonly position: number
  readonly previousPosition: number
}

export interface RoundContent {
  readonly frames: readonly Frame[]
  readonly before: LogPosition
  readonly configurationIndex: number
  readonly unread?: UnreadRange | undefined
  readonly ballot: Ballot
  readonly commit: number
}

export interface Round {
  readonly buffers: readonly Uint8Array[]
  /** File position of the next round. */
  readonly end: number
  /** The file position just after the round's last frame. */
  readonly framesEnd: number
  readonly after: LogPosition
}

export function buildRound(location: RoundLocation, content: RoundContent): Round {
  const { frames, before } = content
  let framesLength = 0
  const buffers: Uint8Array[] = [ZEROES]
  for (const frame of frames) {
    framesLength += frame.bytes.length
    buffers.push(frame.bytes)
  }
  const after = positionAfter(frames.at(-1)!)
  buffers[0] = encodeRoundRecord({
    ...location,
    framesLength,
    frameCount: frames.length,
    chainBefore: before.chain,
    chainAfter: after.chain,
    firstIndex: before.index + 1,
    previousTerm: before.term,
    previousTimestamp: before.timestamp,
    nextOffset: before.nextOffset,
    configurationIndex: content.configurationIndex,
    unread: content.unread,
    term: content.ballot.term,
    vote: content.ballot.vote,
    commit: content.commit,
  })
  const framesEnd = location.position + ROUND_RECORD_BYTES + framesLength
  const end = alignToSector(framesEnd)
  if (end > framesEnd) buffers.push(ZEROES.subarray(0, end - framesEnd))
  return { buffers, end, framesEnd, after }
}
