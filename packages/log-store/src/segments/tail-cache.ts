/**
 * Keeps the newest frames of all groups in memory, within one limit for the node. The very newest are kept by reference, so that
 * followers and readers at the end of a log share the buffers that were written. Older ones move to a ring of bytes, oldest first.
 *
 * Invariant: frames that the segments lack are always here (pinned), so reading the end of a log never waits for them. The queues
 * and the journal limit those.
 */
import { Fifo, type Frame } from '@millrace/record'
import type { Clock } from '../disk/clock.ts'
import { FrameRing, RingFrames } from './frame-ring.ts'

/** Estimated size of the objects that belong to a frame, in addition to its bytes. */
export const FRAME_OVERHEAD_BYTES = 400
/** The share of the limit for frames that are kept by reference. */
const REFERENCED_SHARE = 1 / 8
/** The ring is one allocation, which must not fail for a limit that was meant as "none". */
const RING_BYTES_MAX = 2 ** 30
/** Runs of one group are merged up to this size, so that small rounds do not need a run each. */
const RUN_BYTES = 65_536
/** The time that one run may span. */
const RUN_MS = 1_000
/** Older frames do not enter the ring, which light load would otherwise fill with frames that nobody reads. */
const KEEP_MS = 60_000

interface Run {
  readonly tail: GroupTail
  /** Monotonic time at which its first frame became durable. */
  readonly sinceMs: number
  lastIndex: number
  bytes: number
}

export class TailCache {
  readonly #referencedBytesMax: number
  readonly #ring: FrameRing
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** Runs of durable frames that are kept by reference, oldest first. */
  readonly #runs = new Fifo<Run>()
  #referencedBytes = 0

  constructor(bytesMax: number, clock: Pick<Clock, 'monotonicMs'>) {
    const ringBytes = Math.min(Math.floor(bytesMax * (1 - REFERENCED_SHARE)), RING_BYTES_MAX)
    this.#ring = new FrameRing(ringBytes)
    this.#referencedBytesMax = bytesMax - ringBytes
    this.#clock = clock
  }

  newTail(): GroupTail {
    return new GroupTail(new RingFrames(this.#ring))
  }

  /** Counts frames that the segments have now. They may be moved when memory is short, or removed when they are old. */
  release(tail: GroupTail, frames: readonly Frame[]): void {
    const nowMs = this.#clock.monotonicMs()
    for (const frame of frames) this.#count(tail, frame, nowMs)
    for (let run = this.#runs.first; run !== undefined; run = this.#runs.first) {
      const isOld = nowMs - run.sinceMs > KEEP_MS
      if (!isOld && this.#referencedBytes <= this.#referencedBytesMax) return
      this.#runs.shift()
      this.#referencedBytes -= run.bytes
      run.tail.forgetUpTo(run.lastIndex, !isOld)
    }
  }

  #count(tail: GroupTail, frame: Frame, nowMs: number): void {
    const lastIndex = frame.header.index
    const bytes = frame.bytes.length + FRAME_OVERHEAD_BYTES
    this.#referencedBytes += bytes
    const newest = this.#runs.last
    const joins = newest?.tail === tail && newest.bytes < RUN_BYTES && lastIndex > newest.lastIndex
    if (joins && nowMs - newest.sinceMs < RUN_MS) {
      newest.lastIndex = lastIndex
      newest.bytes += bytes
    } else {
      this.#runs.push({ tail, sinceMs: nowMs, lastIndex, bytes })
    }
  }
}

/** The newest frames of one group, without gaps, up to the end of its log. Only `slice` and `findOlder` include the ring. */
export class GroupTail {
  readonly #older: RingFrames
  #frames: (Frame | undefined)[] = []
  /** Frames before this position were removed. Their empty slots are cleaned up from time to time. */
  #head = 0
  /** Index of the frame at `#head`. */
  #first = 0
  #pinnedFrom = Number.POSITIVE_INFINITY

  constructor(older: RingFrames) {
    this.#older = older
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
    for (const frame of frames) this.#frames.push(frame)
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

  forgetUpTo(lastIndex: number, keepsCopies: boolean): void {
    const stop = Math.min(lastIndex + 1, this.#pinnedFrom) - this.#first
    for (let count = 0; count < stop && this.#head < this.#frames.length; count++) {
      if (keepsCopies) this.#older.add(this.#frames[this.#head]!)
      this.#frames[this.#head++] = undefined
      this.#first++
    }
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
    if (start < this.#head || start >= this.#frames.length) return this.#older.slice(from, to, bytesMax)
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

  /** The first frame for which `reached` is true, if its predecessor is in the ring. `reached` must be true for all later ones. */
  findOlder(reached: (frame: Frame) => boolean): Frame | undefined {
    const before = this.#older.lastUnreached(reached)
    const frame = before === undefined ? undefined : this.slice(before + 1, before + 2, 0)?.[0]
    return frame !== undefined && reached(frame) ? frame : undefined
  }

  #cutFrom(index: number): void {
    this.#older.cutFrom(index)
    while (this.#frames.length > this.#head && this.#first + this.#frames.length - this.#head > index) {
      this.#frames.pop()
    }
  }
}
