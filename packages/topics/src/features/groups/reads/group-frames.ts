/**
 * Reads a partition's frames for its consumer groups. The leader reads a backlog first for its keys, and then for the
 * members' records. The second read usually finds the frames in the cache.
 */
import type { Frame } from '@millrace/record'
import type { GroupsReplica } from './groups-replica.ts'
import { OpenedFrame, RecentFrames } from './recent-frames.ts'

/** Bytes of frames that are read at a time. */
const READ_BYTES = 262_144
/** One cache serves all instances, so that its memory does not grow with the number of partitions. */
const RECENT = new RecentFrames()

export class GroupFrames {
  readonly #replica: Pick<GroupsReplica, 'read' | 'compactedBelow'>

  constructor(replica: Pick<GroupsReplica, 'read' | 'compactedBelow'>) {
    this.#replica = replica
  }

  /**
   * Reads consecutive frames, from the one that contains `offset`.
   * @throws MillraceError if the partition cannot be read
   */
  async read(offset: number, isCached = true, bytesMax: number = READ_BYTES): Promise<readonly Frame[]> {
    const { compactedBelow } = this.#replica
    const { frames } = await this.#replica.read(offset, bytesMax)
    // Read again if a fold finished meanwhile: the frames may predate it.
    if (compactedBelow !== this.#replica.compactedBelow) return await this.read(offset, isCached, bytesMax)
    if (isCached) RECENT.add(this.#replica, frames)
    return frames
  }

  /** The frame that contains `offset`, if it is cached. */
  cached(offset: number): OpenedFrame | undefined {
    return RECENT.find(this.#replica, offset)
  }

  /**
   * Reads the frame that contains `offset`.
   * @param isAlone whether the frames after it are probably not needed
   * @throws MillraceError if the partition cannot be read
   */
  async open(offset: number, isAlone = false): Promise<OpenedFrame> {
    const frames = await this.read(offset, true, isAlone ? 1 : READ_BYTES)
    return this.cached(offset) ?? new OpenedFrame(frames[0]!)
  }

  /** Notes that one member gets the whole frame at `offset`, so that earlier frames are probably no longer needed. */
  passed(offset: number): void {
    RECENT.dropBefore(this.#replica, offset)
  }
}
