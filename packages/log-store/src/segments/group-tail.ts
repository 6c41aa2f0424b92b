/**
 * The newest frames of one Raft group, without gaps, up to the end of its log. Each is held by reference or in the
 * node's shared ring buffer.
 *
 * Invariants: a pinned frame (one not yet in the segments) stays until it is replaced, so it is copied out before the
 * ring buffer overwrites it. No view of the ring buffer is returned.
 */
import type { Frame } from '@millrace/record'
import { copyFrames, type FrameRing, type RingUser } from './frame-ring.ts'
import type { FrameSearch } from './segment-reader.ts'

export interface TailMatch {
  /**
   * The frame after the last one that lies before the target offset or time; the oldest searched frame if none lies
   * before it.
   */
  readonly frame: Frame | undefined
  /**
   * The search covered the cached frames from this index on, including all that are not in the segments yet. Infinity
   * if it covered none.
   */
  readonly searchedFrom: number
}

export class GroupTail implements RingUser {
  readonly #ring: FrameRing
  /**
   * Each slot holds a frame, or its position in the ring buffer. The slots of dropped frames are empty until they are
   * cleaned up.
   */
  #slots: (Frame | number | undefined)[] = []
  /** Raft index that corresponds to element 0 of the array of cached frames. */
  #origin = 0
  #first = 0
  #pinnedFrom = Number.POSITIVE_INFINITY
  /**
   * Cached frames below this index have already been considered for copying into the ring buffer that the caches of all
   * logs share.
   */
  #movedBelow = 0
  /** Cached frames below this index have expired, and are dropped as soon as they are in the segments. */
  #expiredBelow = 0

  constructor(ring: FrameRing) {
    this.#ring = ring
  }

  /** Index of the oldest frame in memory, or Infinity if there is none. */
  get first(): number {
    return this.#first < this.#next ? this.#first : Number.POSITIVE_INFINITY
  }

  get pinnedFrom(): number {
    return this.#pinnedFrom
  }

  /** Adds frames to the tail cache. They replace all cached frames from the first one's index on. */
  append(frames: readonly Frame[]): void {
    const from = frames[0]!.header.index
    if (from !== this.#next) this.#continueAt(from)
    for (const frame of frames) this.#slots.push(frame)
  }

  clear(): void {
    this.#continueAt(0)
  }

  /** Keeps frames from `index` on in memory. Infinity unpins all frames. */
  pinFrom(index: number): void {
    this.#pinnedFrom = index
    this.#dropExpired()
  }

  moveToRing(lastIndex: number): void {
    const stop = Math.min(lastIndex + 1, this.#next)
    for (let index = Math.max(this.#movedBelow, this.#first); index < stop; index++) {
      const position = this.#ring.add(this, this.#view(index))
      if (position === undefined) this.expire(index)
      else this.#slots[index - this.#origin] = position
      this.#movedBelow = index + 1
    }
  }

  /** Drops cached frames up to `lastIndex`. Pinned frames are dropped once they are unpinned. */
  expire(lastIndex: number): void {
    this.#expiredBelow = Math.max(this.#expiredBelow, Math.min(lastIndex + 1, this.#next))
    this.#dropExpired()
  }

  evict(index: number, position: number): void {
    if (index < this.#first || this.#slots[index - this.#origin] !== position) return
    if (index >= this.#pinnedFrom) this.#slots[index - this.#origin] = this.at(index)
    this.expire(index)
  }

  at(index: number): Frame | undefined {
    return this.slice(index, index + 1, 0)?.[0]
  }

  /** Frames [from, to) up to `bytesMax` bytes, at least one; null if `from` is not in memory. */
  slice(from: number, to: number, bytesMax: number): readonly Frame[] | null {
    const stop = Math.min(to, this.#next)
    if (from < this.#first || from >= stop) return null
    const frames: Frame[] = []
    let copied = 0
    for (let index = from, bytes = 0; index < stop; index++) {
      const frame = this.#view(index)
      bytes += frame.bytes.length
      if (bytes > bytesMax && index > from) break
      frames.push(frame)
      if (frame !== this.#slots[index - this.#origin]) copied = frames.length
    }
    return copied === 0 ? frames : copyFrames(frames.slice(0, copied)).concat(frames.slice(copied))
  }

  /**
   * Searches the cached frames backwards, because most readers are near the log end. Frames in the ring buffer are
   * bisected if the predicate is monotonic, and otherwise left to the segment search.
   */
  search({ reached, rises }: Pick<FrameSearch, 'reached' | 'rises'>): TailMatch {
    const scanFrom = Math.max(this.#first, rises ? this.#movedBelow : Math.min(this.#movedBelow, this.#pinnedFrom))
    const from = rises ? this.#first : scanFrom
    let found = this.#next
    while (found > scanFrom && reached(this.#view(found - 1))) found--
    for (let low = found > scanFrom ? found : from; low < found; ) {
      const middle = Math.floor((low + found) / 2)
      if (reached(this.#view(middle))) found = middle
      else low = middle + 1
    }
    return { frame: this.at(found), searchedFrom: from < this.#next ? from : Number.POSITIVE_INFINITY }
  }

  get #next(): number {
    return this.#origin + this.#slots.length
  }

  #view(index: number): Frame {
    const slot = this.#slots[index - this.#origin]!
    return typeof slot === 'number' ? this.#ring.view(slot) : slot
  }

  /** Makes `index` the next index to append. Earlier cached frames stay if they are contiguous with it. */
  #continueAt(index: number): void {
    if (index < this.#first || index > this.#next) {
      this.#origin = index
      this.#first = index
    }
    this.#slots.length = index - this.#origin
    this.#movedBelow = Math.min(this.#movedBelow, index)
    this.#expiredBelow = Math.min(this.#expiredBelow, index)
  }

  #dropExpired(): void {
    const stop = Math.min(this.#expiredBelow, this.#pinnedFrom)
    while (this.#first < stop) this.#slots[this.#first++ - this.#origin] = undefined
    if (2 * (this.#first - this.#origin) <= this.#slots.length) return
    this.#slots.splice(0, this.#first - this.#origin)
    this.#origin = this.#first
  }
}
