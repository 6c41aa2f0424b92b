/**
 * Repairs a hole in the log with frames from one peer.
 *
 * The frames must match the checksum chain at both ends, or be known to be committed. Only one part of a hole is in
 * memory at a time. For a long hole, a first pass verifies the chain and notes where the parts end, without keeping
 * frames. A second pass fetches and patches each part, up to its verified end position.
 */
import {
  frameMisfit,
  type GroupLog,
  type Hole,
  isSameEntry,
  type LogPosition,
  positionAfter,
} from '@millrace/log-store'
import type { LogIndex } from '@millrace/raft-core'
import { type Frame, FrameKind } from '@millrace/record'
import {
  committedUpTo,
  FETCH_CHUNK_BYTES_MAX,
  type FrameAnswer,
  type FrameRefusal,
  type FrameRequest,
} from '../peers/frame-calls.ts'
import { type AbandonedEntries, isAbandoned } from './abandoned-entries.ts'

/** Maximum repair bytes held in memory. A longer damaged range is repaired in parts. */
const REPAIR_PART_BYTES_MAX = 16_777_216

/** Feature level from which a patch may begin inside a hole. Earlier versions would recover wrong terms around it. */
const INNER_PATCH_LEVEL = 20

export interface HoleSource {
  /**
   * Requests frames from the peer.
   * @throws Error if it is unreachable
   */
  ask(request: Pick<FrameRequest, 'first' | 'last' | 'bytesMax'>): Promise<FrameAnswer>
}

export interface HoleFetchOptions {
  readonly log: GroupLog
  readonly source: HoleSource
  /** The entries that are not taken from the peer. Default: none. */
  readonly abandoned?: AbandonedEntries
  /** Called when repaired entries are durable and readable. */
  readonly patched: (frames: readonly Frame[], before: LogPosition) => void
  /** Maximum repair bytes held in memory. Default: {@link REPAIR_PART_BYTES_MAX}. */
  readonly partBytesMax?: number
}

/**
 * The outcome of a repair: `repaired` completely, `gone` if the damaged range changed meanwhile, or the peer's refusal.
 */
export type FetchEnd = 'repaired' | 'gone' | FrameRefusal

/** @throws Error if the peer is unreachable, or LogError if the local log fails */
export async function fetchHole(options: HoleFetchOptions, hole: Hole): Promise<FetchEnd> {
  const walk = await follow(options, hole)
  if (typeof walk === 'string') return walk
  if (walk.ends.length === 1) return (await patch(options, hole, walk.frames, hole)) ? 'repaired' : 'gone'
  let { before } = hole
  for (const end of walk.ends) {
    const part = await follow({ ...options, partBytesMax: Number.POSITIVE_INFINITY }, { before, last: end }, hole.last)
    if (typeof part === 'string') return part
    if (!(await patch(options, hole, part.frames, { before, last: end }))) return 'gone'
    before = end
  }
  return 'repaired'
}

export interface PartialRepair {
  /** The local stored log is committed up to this index. */
  readonly commit: LogIndex
  readonly featureLevel: number
  readonly isSourceLeader: boolean
}

/**
 * Repairs every part of a hole that is committed in both logs and readable on the peer. The checksum chain cannot tie
 * such a part to the ends of the hole, but committed entries are the same in all logs.
 *
 * @throws the errors of {@link fetchHole}
 */
export async function fetchCommittedParts(
  options: HoleFetchOptions,
  hole: Hole,
  { commit, featureLevel, isSourceLeader }: PartialRepair,
): Promise<void> {
  const last = committedUpTo(Math.min(commit, hole.last.index))
  for (let at = hole.before; at.index < last.index; ) {
    const answer = await options.source.ask({ first: at.index + 1, last, bytesMax: FETCH_CHUNK_BYTES_MAX })
    if (answer.status !== 'frames' || answer.frames.length === 0) return
    // A repair response without `before` comes from an older version. Trust it only from the leader: such a follower may
    // send uncommitted entries as committed ones.
    const before = answer.before ?? (isSourceLeader ? at : undefined)
    if (before === undefined || (before.index > at.index && featureLevel < INNER_PATCH_LEVEL)) return
    // A peer's fillers need not fit the bounds of this hole, so they are left out too. This replica makes its own.
    const abandoned = (await options.abandoned?.ranges()) ?? []
    const isLeftOut = (frame: Frame): boolean => frame.header.kind === FrameKind.filler || isAbandoned(frame, abandoned)
    const leavesOut = isLeftOut(answer.frames[0]!)
    const otherAt = answer.frames.findIndex(frame => isLeftOut(frame) !== leavesOut)
    const frames = otherAt < 0 ? answer.frames : answer.frames.slice(0, otherAt)
    at = positionAfter(frames.at(-1)!)
    if (!leavesOut && !(await patch(options, hole, frames, { before, last: at }))) return
  }
}

interface Walk {
  /** The frames fetched for a hole, if they fit in memory together; otherwise empty. */
  readonly frames: readonly Frame[]
  /** The end positions of the memory-sized parts in which a hole is repaired. The last is the hole's end. */
  readonly ends: readonly LogPosition[]
}

/**
 * Fetches a hole's frames and verifies their chain from start to end.
 * @param anchor an entry that the peer must have; by default the hole's last
 */
async function follow(options: HoleFetchOptions, hole: Hole, anchor = hole.last): Promise<Walk | FrameRefusal> {
  const { log, source, partBytesMax = REPAIR_PART_BYTES_MAX } = options
  const ends: LogPosition[] = []
  let frames: Frame[] = []
  let bytes = 0
  let at = hole.before
  while (at.index < hole.last.index) {
    const bytesMax = Math.min(FETCH_CHUNK_BYTES_MAX, partBytesMax)
    const answer = await source.ask({ first: at.index + 1, last: anchor, bytesMax })
    if (answer.status !== 'frames') return answer.status
    if (!(await mayTake(options, answer.frames))) return 'absent'
    for (const frame of answer.frames) {
      if (at.index === hole.last.index) break
      if (frameMisfit(frame, at, log.group) !== null) return 'differs'
      if (bytes > 0 && bytes + frame.bytes.length > partBytesMax) {
        ends.push(at)
        bytes = 0
      }
      // If the hole does not fit in memory, keep no frames: they are fetched again later, part by part.
      if (ends.length === 0) frames.push(frame)
      else frames = []
      bytes += frame.bytes.length
      at = positionAfter(frame)
    }
  }
  return isSameEntry(at, hole.last) ? { frames, ends: [...ends, hole.last] } : 'differs'
}

/** Whether a peer has sent frames, none of which is abandoned. */
async function mayTake({ abandoned }: HoleFetchOptions, frames: readonly Frame[]): Promise<boolean> {
  const ranges = (await abandoned?.ranges()) ?? []
  return frames.length > 0 && !frames.some(frame => isAbandoned(frame, ranges))
}

async function patch(
  { log, patched }: HoleFetchOptions,
  hole: Hole,
  frames: readonly Frame[],
  part: Hole,
): Promise<boolean> {
  // The frames were verified against the hole's last entry. If that was replaced since, they may not belong to the log.
  const stillThere = log.holes.some(({ last }) => isSameEntry(last, hole.last))
  if (!stillThere || !(await log.patch(frames, part.last, part.before))) return false
  patched(frames, part.before)
  return true
}
