/**
 * Keeps the newest frames of all groups in memory, by reference and within one limit for the whole process. Followers
 * and readers at the end of a log get the same buffers that were written.
 *
 * Invariant: frames that are not durable are always here (pinned), so reading the end of a log never waits for them.
 * Beyond the limit, the frames that became durable first are removed first, whatever their group. So are those
 * that became durable long ago: under light load the cache would otherwise grow for hours, with frames that nobody reads.
 */
import { Fifo, type Frame } from '@millrace/record'
import type { Clock } from '../disk/clock.ts'

/** Estimated size of the objects that belong to a frame, in addition to its bytes. */
export const FRAME_OVERHEAD_BYTES = 400
/** Runs of one group are merged up to this size, so that small rounds do not need a run each. */
const RUN_BYTES = 65_536
/** The time that one run may span. */
const RUN_MS = 1_000
/** Older frames are removed when the next frame of any group becomes durable. */
const KEEP_MS = 60_000

interface Run {
  readonly tail: GroupTail
  /** Monotonic time at which its first frame became durable. */
  readonly sinceMs: number
  lastIndex: number
  bytes: number
}

export class TailCache {
  readonly #bytesMax: number
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** Runs of durable frames, oldest first. */
  readonly #runs = new Fifo<Run>()
  #bytes = 0

  constructor(bytesMax: number, clock: Pick<Clock, 'monotonicMs'>) {
    this.#bytesMax = bytesMax
    this.#clock = clock
  }

  get bytes(): number {
    return this.#bytes
  }

  newTail(): GroupTail {
    return new GroupTail(delta => {
      this.#bytes += delta
    })
  }

  /** Marks `bytes` of frames up to `lastIndex` as durable. They may be removed when memory is short, or they are old. */
  release(tail: GroupTail, lastIndex: number, bytes: number): void {
    const nowMs = this.#clock.monotonicMs()
    const newest = this.#runs.last
    const joins = newest?.tail === tail && newest.bytes < RUN_BYTES && lastIndex > newest.lastIndex
    if (joins && nowMs - newest.sinceMs < RUN_MS) {
      newest.lastIndex = lastIndex
      newest.bytes += bytes
    } else {
      this.#runs.push({ tail, sinceMs: nowMs, lastIndex, bytes })
    }
    while (this.#runs.length > 0 && (this.#bytes > this.#bytesMax || nowMs - this.#runs.first!.sinceMs > KEEP_MS)) {
      const run = this.#runs.shift()!
      run.tail.forgetUpTo(run.lastIndex)
    }
  }
}

/** The newest frames of one group, without gaps, up to the end of its log. */
export class GroupTail {
  readonly #account: (delta: number) => void
  #frames: (Frame | undefined)[] = []
  /** Frames before this position were removed. Their empty slots are cleaned up from time to time. */
  #head = 0
  /** Index of the frame at `#head`. */
  #first = 0
  #pinnedFrom = Number.POSITIVE_INFINITY

  constructor(account: (delta: number) => void) {
    this.#account = account
  }

  /** Index of the oldest frame in memory, or Infinity if there is none. */
  get first(): number {
    return this.#head < this.#frames.length ? this.#first : Number.POSITIVE_INFINITY
  }

  /** Adds frames at the end. They replace all frames from the first one's index on. */
  append(frames: readonly Frame[]): void {
    const from = frames[0]!.header.index
    this.#cutFrom(from)
    if (this.#head === this.#frames.length) this.#first = from
    let bytes = 0
    for (const frame of frames) {
      this.#frames.push(frame)
      bytes += frame.bytes.length + FRAME_OVERHEAD_BYTES
    }
    this.#account(bytes)
  }

  get pinnedFrom(): number {
    return this.#pinnedFrom
  }

  /** Frames from `index` on must stay in memory. Infinity: none must. */
  pinFrom(index: number): void {
    this.#pinnedFrom = index
  }

  clear(): void {
    this.#cutFrom(0)
  }

  forgetUpTo(lastIndex: number): void {
    const stop = Math.min(lastIndex + 1, this.#pinnedFrom) - this.#first
    let bytes = 0
    for (let count = 0; count < stop && this.#head < this.#frames.length; count++) {
      bytes += this.#frames[this.#head]!.bytes.length + FRAME_OVERHEAD_BYTES
      this.#frames[this.#head++] = undefined
      this.#first++
    }
    this.#account(-bytes)
    if (this.#head * 2 > this.#frames.length) {
      this.#frames = this.#frames.slice(this.#head)
      this.#head = 0
    }
  }

  at(index: number): Frame | undefined {
    return index < this.#first ? undefined : this.#frames[this.#head + index - this.#first]
  }

  /** Frames [from, to) up to `bytesMax` bytes, at least one; null if `from` is not in memory. */
  slice(from: number, to: number, bytesMax: number): readonly Frame[] | null {
    const start = this.#head + from - this.#first
    if (start < this.#head || start >= this.#frames.length) return null
    const stop = Math.min(start + to - from, this.#frames.length)
    let end = start
    for (let bytes = 0; end < stop; end++) {
      bytes += this.#frames[end]!.bytes.length
      if (bytes > bytesMax && end > start) break
    }
    return end > start ? (this.#frames.slice(start, end) as Frame[]) : null
  }

  /** The first frame after the last one for which `reached` is false; the oldest frame if it is true for all. */
  firstReached(reached: (frame: Frame) => boolean): Frame | undefined {
    let at = this.#frames.length
    while (at > this.#head && reached(this.#frames[at - 1]!)) at--
    return this.#frames[at]
  }

  #cutFrom(index: number): void {
    let bytes = 0
    while (this.#frames.length > this.#head && this.#first + this.#frames.length - this.#head > index) {
      bytes += this.#frames.pop()!.bytes.length + FRAME_OVERHEAD_BYTES
    }
    this.#account(-bytes)
  }
}
