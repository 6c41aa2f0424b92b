/**
 * Keeps the newest frames of all groups in memory, within one limit for the node. The very newest are kept by reference, so that
 * followers and readers at the end of a log share the buffers that were written. Older ones move to a ring of bytes, oldest first.
 *
 * Invariant: frames that the segments lack are always here (pinned), so reading the end of a log never waits for them. The queues
 * and the journal limit those that exceed the cache.
 */
import { Fifo, type Frame } from '@millrace/record'
import type { Clock } from '../disk/clock.ts'
import { FrameRing } from './frame-ring.ts'
import { GroupTail } from './group-tail.ts'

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
    return new GroupTail(this.#ring)
  }

  /** Counts frames that have become durable. They may be moved when memory is short, or removed when they are old. */
  release(tail: GroupTail, frames: readonly Frame[]): void {
    const nowMs = this.#clock.monotonicMs()
    for (const frame of frames) this.#count(tail, frame, nowMs)
    for (let run = this.#runs.first; run !== undefined; run = this.#runs.first) {
      const isOld = nowMs - run.sinceMs > KEEP_MS
      if (!isOld && this.#referencedBytes <= this.#referencedBytesMax) return
      this.#runs.shift()
      this.#referencedBytes -= run.bytes
      if (isOld) run.tail.expire(run.lastIndex)
      else run.tail.moveToRing(run.lastIndex)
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
