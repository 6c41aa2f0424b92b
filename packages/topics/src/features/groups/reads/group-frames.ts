/**
 * Reads a partition's frames for its consumer groups. The leader reads a backlog first for its keys, and then for the
 * members' records. The second read usually finds the frames in the cache.
 */
import type { Frame } from '@millrace/record'
import type { GroupsReplica } from './groups-replica.ts'
import { OpenedFrame, RecentFrames } from './recent-frames.ts'

/**
 * Bytes of frames that are read at a time. Each read takes a few turns of the event loop, so on a busy leader a reader
 * that needs a few records of very many frames would fall behind with short reads.
 */
const READ_BYTES = { oneFrame: 1, short: 262_144, long: 1_048_576 } as const
export type ReadLength = keyof typeof READ_BYTES
/** A read probably covers an offset that is at most this far after its start. */
const COVERED_OFFSETS = 4_096
/** One cache serves all instances, so that its memory does not grow with the number of partitions. */
const RECENT = new RecentFrames()

export class GroupFrames {
  readonly #replica: Pick<GroupsReplica, 'read' | 'compactedBelow'>
  /** The reads for hand-outs that are in flight, by first offset. They never reject. */
  readonly #opening = new Map<number, Promise<unknown>>()

  constructor(replica: Pick<GroupsReplica, 'read' | 'compactedBelow'>) {
    this.#replica = replica
  }

  /**
   * Reads consecutive frames, from the one that contains `offset`.
   * @throws MillraceError if the partition cannot be read
   */
  async read(offset: number, isCached = true, length: ReadLength = 'short'): Promise<readonly Frame[]> {
    const { compactedBelow } = this.#replica
    const { frames } = await this.#replica.read(offset, READ_BYTES[length])
    // Read again if a fold finished meanwhile: the frames may predate it.
    if (compactedBelow !== this.#replica.compactedBelow) return await this.read(offset, isCached, length)
    if (isCached) RECENT.add(this.#replica, frames)
    return frames
  }

  /** The frame that contains `offset`, if it is cached. */
  cached(offset: number): OpenedFrame | undefined {
    return RECENT.find(this.#replica, offset)
  }

  /**
   * Reads the frame that contains `offset`. Members that miss the same frames share a read, since their copies would push
   * other frames out of the cache.
   *
   * @throws MillraceError if the partition cannot be read
   */
  async open(offset: number, length: ReadLength = 'short'): Promise<OpenedFrame> {
    const [, near] = [...this.#opening].find(([from]) => from <= offset && offset < from + COVERED_OFFSETS) ?? []
    if (near !== undefined) {
      await near
      const opened = this.cached(offset)
      if (opened !== undefined) return opened
    }
    const reading = this.read(offset, true, length)
    if (length !== 'oneFrame' && !this.#opening.has(offset)) {
      // Whoever waits for a read that fails makes a read of its own, and so gets the error too.
      const ended = Promise.allSettled([reading]).then(() => this.#opening.delete(offset))
      this.#opening.set(offset, ended)
    }
    const frames = await reading
    return this.cached(offset) ?? new OpenedFrame(frames[0]!)
  }

  /** Notes that one member gets the whole frame at `offset`, so that earlier frames are probably no longer needed. */
  passed(offset: number): void {
    RECENT.dropBefore(this.#replica, offset)
  }
}
