/**
 * The entries that a replica must not have, although a node that was skipped by their abandonment can supply them.
 *
 * A `lostRange` entry counts as soon as it is in the log, because it may be committed without this replica knowing.
 */
import { type GroupLog, LogDamaged } from '@millrace/log-store'
import type { LogIndex } from '@millrace/raft-core'
import { type Frame, FrameKind } from '@millrace/record'
import { type Losses, lossesAfter } from '../group/losses.ts'
import type { LostRange } from '../group/lost-range.ts'

const READ_BYTES = 1024 * 1024

/** Collects the abandoned ranges of a state and of the log after it. Each call resumes the previous one. */
export class AbandonedEntries {
  readonly #log: GroupLog
  #losses: Losses
  #next: LogIndex

  /** @param losses those of the state at `applied` */
  constructor(log: GroupLog, losses: Losses, applied: LogIndex) {
    this.#log = log
    this.#losses = losses
    this.#next = applied + 1
  }

  /** @throws LogError other than `DAMAGED` */
  async ranges(): Promise<readonly LostRange[]> {
    const end = this.#log.end.index
    for await (const frames of readableFrames(this.#log, this.#next, end))
      for (const frame of frames)
        if (frame.header.kind === FrameKind.lostRange) this.#losses = lossesAfter(this.#losses, frame)
    this.#next = end + 1
    return this.#losses.ranges
  }
}

/** Whether a frame is an original entry of an abandoned range. */
export function isAbandoned({ header: { kind, index } }: Frame, ranges: readonly LostRange[]): boolean {
  return kind !== FrameKind.filler && ranges.some(({ first, last }) => first <= index && index <= last)
}

/**
 * Whether a log can read an original entry of an abandoned range.
 * @throws LogError other than `DAMAGED`
 */
export async function hasOriginals(log: GroupLog, range: LostRange): Promise<boolean> {
  for await (const frames of readableFrames(log, range.first, range.last))
    if (frames.some(frame => isAbandoned(frame, [range]))) return true
  return false
}

/** The frames of [first, last] that are in the log and outside its holes. */
async function* readableFrames(log: GroupLog, first: LogIndex, last: LogIndex): AsyncGenerator<readonly Frame[]> {
  for (let next = first; ; ) {
    next = Math.max(next, log.base.index + 1)
    if (next > Math.min(last, log.end.index)) return
    try {
      const frames = await log.read(next, last + 1, READ_BYTES)
      next += frames.length
      yield frames
    } catch (error) {
      if (!(error instanceof LogDamaged)) throw error
      next = error.hole.last.index + 1
    }
  }
}
