/**
 * Encodes and finds `lostRange` entries, with which an operator abandons entries that no replica can read or apply.
 * Such an entry follows the abandoned ones, so a replica that is blocked on them searches ahead for it.
 */
import { type GroupLog, type Hole, LogDamaged, type LogPosition } from '@millrace/log-store'
import type { LogIndex } from '@millrace/raft-core'
import { type Frame, FrameKind, framePayload } from '@millrace/record'

/** Entries [first, last] that count as applied although they never were. */
export interface LostRange {
  readonly first: LogIndex
  readonly last: LogIndex
  /** Offset of the first record after the abandoned entries. */
  readonly nextOffset: number
}

/** Committed entries that apply cannot get past: a hole of the log, or one entry at which the state machine fails. */
export interface Obstacle {
  readonly before: Pick<LogPosition, 'index' | 'nextOffset'>
  readonly last: LogPosition
  /** The state machine's error for the entry that blocks apply. Absent if unreadable entries block it instead. */
  readonly reason?: string
}

const BYTES = 24
const READ_BYTES = 1024 * 1024

export function encodeLostRange({ first, last, nextOffset }: LostRange): Uint8Array {
  const bytes = new Uint8Array(BYTES)
  const view = new DataView(bytes.buffer)
  for (const [i, value] of [first, last, nextOffset].entries()) view.setBigUint64(8 * i, BigInt(value), true)
  return bytes
}

/** @throws Error if the payload has the wrong length */
export function decodeLostRange(payload: Uint8Array): LostRange {
  if (payload.length !== BYTES) throw new Error(`a lost range of ${payload.length} bytes, it has ${BYTES}`)
  const view = new DataView(payload.buffer, payload.byteOffset)
  const [first, last, nextOffset] = [0, 8, 16].map(at => Number(view.getBigUint64(at, true))) as [
    number,
    number,
    number,
  ]
  return { first, last, nextOffset }
}

/**
 * Finds the first `lostRange` entry in [from, to] that abandons all entries that block apply. Unreadable entries are
 * skipped.
 *
 * @throws LogError other than `DAMAGED`
 */
export function findLostRange(
  log: GroupLog,
  obstacle: Obstacle,
  from: LogIndex,
  to: LogIndex,
): Promise<Frame | undefined> {
  return findRange(log, from, to, range => abandons(range, obstacle))
}

/**
 * Whether the `lostRange` entries up to index `to` abandon every entry of a hole. A hole that extends beyond them can
 * still be partly repaired.
 */
export async function isGivenUp(log: GroupLog, { before, last }: Hole, to: LogIndex): Promise<boolean> {
  for (let next = before.index + 1; next <= last.index; ) {
    const found = await findRange(log, last.index + 1, to, range => range.first <= next && next <= range.last)
    if (found === undefined) return false
    next = decodeLostRange(framePayload(found)).last + 1
  }
  return true
}

async function findRange(
  log: GroupLog,
  from: LogIndex,
  to: LogIndex,
  isWanted: (range: LostRange) => boolean,
): Promise<Frame | undefined> {
  for (let index = from; index <= to; ) {
    try {
      const frames = await log.read(index, to + 1, READ_BYTES)
      const found = frames.find(
        frame => frame.header.kind === FrameKind.lostRange && isWanted(decodeLostRange(framePayload(frame))),
      )
      if (found !== undefined || frames.length === 0) return found
      index = frames.at(-1)!.header.index + 1
    } catch (error) {
      if (!(error instanceof LogDamaged)) throw error
      index = error.hole.last.index + 1
    }
  }
  return undefined
}

function abandons({ first, last, nextOffset }: LostRange, { before, last: end }: Obstacle): boolean {
  // A repair may have shortened the hole since the operator accepted the loss of its entries.
  return first <= before.index + 1 && last >= end.index && nextOffset >= end.nextOffset
}
