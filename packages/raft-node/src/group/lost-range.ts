/**
 * Encodes and finds `lostRange` entries, with which an operator abandons entries that no replica can read or apply.
 * Such an entry follows the abandoned ones, so a replica that is blocked on them searches ahead for it.
 */
import { type GroupLog, type Hole, LogDamaged, type LogPosition } from '@millrace/log-store'
import type { LogIndex } from '@millrace/raft-core'
import { type Frame, FrameKind, framePayload } from '@millrace/record'

/** Entries [first, last] that count as applied although they never were. */
export interface LostRange {
  /** Log index of the first abandoned entry. */
  readonly first: LogIndex
  /** Log index of the last abandoned entry, inclusive. */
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

/** Length of the range at the start of a `lostRange` payload. */
export const LOST_RANGE_BYTES = 24
const READ_BYTES = 1024 * 1024

/** Encodes a range of entries that count as applied although they were lost. */
export function encodeLostRange({ first, last, nextOffset }: LostRange): Uint8Array {
  const bytes = new Uint8Array(LOST_RANGE_BYTES)
  const view = new DataView(bytes.buffer)
  for (const [i, value] of [first, last, nextOffset].entries()) view.setBigUint64(8 * i, BigInt(value), true)
  return bytes
}

/** @throws Error if the payload is too short */
export function decodeLostRange(payload: Uint8Array): LostRange {
  if (payload.length < LOST_RANGE_BYTES)
    throw new Error(`a lost range of ${payload.length} bytes, it has ${LOST_RANGE_BYTES}`)
  const view = new DataView(payload.buffer, payload.byteOffset)
  const [first, last, nextOffset] = [0, 8, 16].map(at => Number(view.getBigUint64(at, true))) as [
    number,
    number,
    number,
  ]
  return { first, last, nextOffset }
}

/** Searches the log for the `lostRange` entries that together abandon a range. Each search resumes the previous one. */
export class AbandonmentSearch {
  readonly #log: GroupLog
  #obstacle: Obstacle | undefined
  /** The holes that the log scan has skipped. Their repair restarts the scan, since it may uncover entries. */
  #skipped: Hole[] = []
  #next: LogIndex = 0
  #ranges: LostRange[] = []

  constructor(log: GroupLog) {
    this.#log = log
  }

  /**
   * Reads the log after a damaged or failing range up to index `to`, skipping holes. Calls must not overlap.
   *
   * @returns the index of the first entry by which the whole range is abandoned, if any
   * @throws LogError other than `DAMAGED`
   */
  async find(obstacle: Obstacle, to: LogIndex): Promise<LogIndex | undefined> {
    const isRepaired = (skipped: Hole): boolean => !this.#log.holes.some(hole => isSameRange(hole, skipped))
    if (!isSameRange(obstacle, this.#obstacle) || this.#skipped.some(isRepaired)) {
      this.#obstacle = obstacle
      this.#skipped = []
      this.#next = obstacle.last.index + 1
      this.#ranges = []
    }
    while (this.#next <= to) {
      try {
        const frames = await this.#log.read(this.#next, to + 1, READ_BYTES)
        if (frames.length === 0) break
        if (frames.some(frame => this.#completes(frame, obstacle))) return this.#next
      } catch (error) {
        if (!(error instanceof LogDamaged)) throw error
        this.#skipped.push(error.hole)
        this.#next = error.hole.last.index + 1
      }
    }
    return undefined
  }

  /** Returns true if this entry completes the abandonment of a range. Otherwise the log scan advances past it. */
  #completes(frame: Frame, obstacle: Obstacle): boolean {
    if (frame.header.kind === FrameKind.lostRange) {
      const ranges = [...this.#ranges, decodeLostRange(framePayload(frame))]
      if (covers(ranges, obstacle)) return true
      this.#ranges = ranges
    }
    this.#next = frame.header.index + 1
    return false
  }
}

/**
 * Whether the `lostRange` entries up to index `to` abandon every entry of a hole. A hole that extends beyond them can
 * still be partly repaired.
 */
export async function isGivenUp(log: GroupLog, hole: Hole, to: LogIndex): Promise<boolean> {
  return (await new AbandonmentSearch(log).find(hole, to)) !== undefined
}

function isSameRange(a: Obstacle, b: Obstacle | undefined): boolean {
  return a.before.index === b?.before.index && a.last.index === b.last.index
}

/** Abandoned ranges need not match a hole exactly: damage differs between replicas, and a repair may shorten it. */
export function covers(ranges: readonly LostRange[], obstacle: Obstacle): boolean {
  let next = obstacle.before.index + 1
  for (const { first, last } of ranges.toSorted((a, b) => a.first - b.first)) {
    if (first <= next) next = Math.max(next, last + 1)
  }
  return next > obstacle.last.index
}
