/**
 * Keeps the newest frames of all Raft groups in memory, within one limit for the node. The very newest are kept by
 * reference, so that followers and tail readers share the buffers that were written. Older ones move to a ring buffer,
 * oldest first.
 *
 * Invariant: frames not yet in the segments are always cached (pinned), so tail reads never wait for them. Pinned
 * frames may exceed the cache limit; the write queues and the journal bound them.
 */
import { Fifo, type Frame } from '@millrace/record'
import type { Clock } from '../disk/clock.ts'
import { FrameRing } from './frame-ring.ts'
import { GroupTail } from './group-tail.ts'

/** Estimated size of the objects that belong to a frame, in addition to its bytes. */
export const FRAME_OVERHEAD_BYTES = 400
/** Fraction of the tail cache for frames kept by reference rather than copied to the ring buffer. */
const REFERENCED_SHARE = 1 / 8
/**
 * Caps the ring buffer, a single allocation that must not fail when the cache limit is set to practically unlimited.
 */
const RING_BYTES_MAX = 2 ** 30
/**
 * Consecutive frames of one Raft group are evicted together in runs of up to this size, which saves bookkeeping for
 * small writes.
 */
const RUN_BYTES = 65_536
/** Maximum time span of consecutive frames that are evicted from the tail cache together. */
const RUN_MS = 1_000
/**
 * Frames older than this are dropped instead of copied to the ring buffer, which light load would otherwise fill with
 * unread frames.
 */
const KEEP_MS = 60_000

interface Run {
  readonly tail: GroupTail
  /** Monotonic time at which the first of these cached frames became durable. */
  readonly sinceMs: number
  lastIndex: number
  bytes: number
}

export class TailCache {
  readonly #referencedBytesMax: number
  readonly #ring: FrameRing
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** Sequences of durable frames that are cached by reference rather than copied, oldest first. */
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

  /**
   * Makes newly durable frames evictable: they move to the ring buffer when memory is short, or are dropped when old.
   */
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
