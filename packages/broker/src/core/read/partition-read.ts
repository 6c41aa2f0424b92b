/**
 * Reads one partition of this node, batch by batch, as the reader takes them. Holds one batch at a time, of at most
 * `batchBytesMax` or one frame, and returns committed records only. A read that needs the leader fails with NOT_LEADER
 * as soon as this node no longer leads.
 */
import { type Frame, invariants, isSparse, MillraceError, nextOffsetAfter } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { Partition } from '@millrace/topics'
import type { Hold } from '../../access/allowance.ts'
import { isPlacedHere } from '../catalogue/topic-lookup.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { confirmLeadership } from '../cluster/leader-confirmation.ts'
import { notLeader } from '../cluster/not-leader.ts'
import { endOffset, servesReads } from '../cluster/serves-reads.ts'
import { compactedRecords } from './compacted-records.ts'
import { checkIndex, keyEvents } from './key-read.ts'
import { newRecords } from './new-records.ts'
import {
  type BatchEvent,
  cutAt,
  endAfter,
  type FramesEvent,
  type OpenRead,
  type ReadEvent,
  type ReadOptions,
} from './read-event.ts'
import { startOffset } from './start-position.ts'

type ReadContext = Pick<BrokerContext, 'topics' | 'directory' | 'nodeId'>

/**
 * After this time without a leader, a replica rejects even stale reads, since its lag is unknown. Longer than any
 * election.
 */
const LEADERLESS_MS = 30_000
/** How often a waiting read checks whether this node may still serve it. */
const LEADING_CHECK_MS = 500
/**
 * How long a follower waits for its read barrier before forwarding the read. Well below the 1 s after which the SDK
 * reopens a stream with a failed partition.
 */
const FOLLOWER_WAIT_MS = 250

/**
 * Opens the read. Without `anyReplica`, or with `linearizable`, it includes everything that was acknowledged before the call.
 *
 * @throws MillraceError NOT_LEADER, LEADER_STARTING, NO_LEADER, REPLICA_BEHIND, OFFSET_OUT_OF_RANGE, PARTITION_HALTED
 */
export async function openPartitionRead(
  context: ReadContext,
  partition: Partition,
  options: ReadOptions,
): Promise<OpenRead> {
  const mayServe = () => checkServes(context, partition, options)
  mayServe()
  // An offset beyond the local high watermark may be valid: the reader may have got it from a replica that is further
  // ahead.
  const mayBeBehind = options.from.type === 'offset' && options.from.offset > partition.core.highWatermark
  if (options.linearizable && !partition.core.leading) await confirmLeadership(partition, FOLLOWER_WAIT_MS)
  else if (!options.anyReplica || options.linearizable || mayBeBehind) await confirmLeadership(partition)
  const { key } = options
  if (key !== undefined) await checkIndex(partition, key)
  const highWatermark = endOffset(partition)
  const start = await startOffset(partition, options.from)
  return {
    partition: partition.partition,
    startOffset: start,
    logStartOffset: partition.core.logStartOffset,
    highWatermark,
    events:
      key === undefined
        ? events(partition, options, start, highWatermark, mayServe)
        : keyEvents({ partition, key, options, end: highWatermark, mayServe }, start),
  }
}

function checkServes(context: ReadContext, partition: Partition, { anyReplica }: ReadOptions): void {
  if (servesReads(partition)) return
  const what = `${partition.topic}/${partition.partition}`
  const { leaderNode, term, leaderlessMs } = partition.core
  if (!anyReplica || !isPlacedHere(context, partition)) throw notLeader(context.directory, { what, leaderNode, term })
  if (leaderlessMs < LEADERLESS_MS) return
  const seconds = Math.floor(leaderlessMs / 1_000)
  const message = `node ${context.nodeId} has known no leader of ${what} for ${seconds} s, so its records may be old; read from another replica, or try again`
  throw new MillraceError('REPLICA_BEHIND', message, { details: { leaderlessMs: Math.floor(leaderlessMs) } })
}

async function* events(
  partition: Partition,
  options: ReadOptions,
  start: number,
  highWatermark: number,
  mayServe: () => void,
): AsyncGenerator<ReadEvent> {
  const { live, signal, idleMs } = options
  let offset = start
  let end = highWatermark
  let quietSince = performance.now()
  let isAtEnd = false
  while (!signal.aborted && (live || offset < end)) {
    mayServe()
    if (partition.core.highWatermark <= offset) {
      if (partition.core.readRefusal !== undefined) throw partition.core.readRefusal
      await newRecords([{ partition, offset }], { ms: Math.min(LEADING_CHECK_MS, idleMs), signal })
      isAtEnd = true
      if (signal.aborted || partition.core.highWatermark > offset) continue
      if (performance.now() - quietSince >= idleMs) {
        yield idle(partition)
        quietSince = performance.now()
      }
      continue
    }
    const next = yield* batch(partition, options, { offset, end, isAtEnd })
    offset = next?.offset ?? offset
    end = next?.end ?? end
    isAtEnd = false
    quietSince = performance.now()
  }
}

interface BatchPosition {
  readonly offset: number
  /** End offset of a read that is not live. */
  readonly end: number
  /**
   * Whether the reader is at the tail. Those frames are already cached, so no memory is reserved before reading them.
   */
  readonly isAtEnd: boolean
}

/**
 * Reads and yields one batch.
 * @returns the next position; undefined if the memory budget was exhausted and the batch must be read again
 */
async function* batch(
  partition: Partition,
  { live, batchBytesMax, turns, budget }: ReadOptions,
  { offset, end, isAtEnd }: BatchPosition,
): AsyncGenerator<ReadEvent, Omit<BatchPosition, 'isAtEnd'> | undefined> {
  if (turns !== undefined) await turns.take()
  let hold: Hold | undefined
  try {
    if (budget !== undefined && !isAtEnd) {
      hold = budget.reserve() ?? (yield* budget.wait(() => idle(partition)))
      if (hold === undefined) return undefined
    }
    const { frames, nextOffset, highWatermark } = await partition.core.read(offset, batchBytesMax)
    if (frames.length === 0 && nextOffset <= offset) {
      throw new MillraceError(
        'INTERNAL',
        `read of ${partition.topic}/${partition.partition} at ${offset} made no progress`,
      )
    }
    invariants?.check(nextOffset <= highWatermark, 'a read returns only committed records', {
      nextOffset,
      highWatermark,
    })
    invariants?.check(coversFrom(frames, offset), 'the frames of a read leave no gap', { offset })
    const stored: FramesEvent = { type: 'frames', frames, nextOffset, highWatermark }
    const read: BatchEvent = frames.some(isSparse)
      ? compactedRecords(stored, offset, partition.core.successorsBelow)
      : stored
    if (budget !== undefined) {
      hold?.resize(budget.bytesOf(read))
      hold ??= budget.hold(read)
      if (hold === undefined) return undefined
    }
    const wanted = live ? read : cutAt(read, endAfter(read, end))
    if (wanted.type === 'records' || wanted.frames.length > 0) yield wanted
    return { offset: read.nextOffset, end: endAfter(read, end) }
  } finally {
    hold?.release()
    turns?.release()
  }
}

function idle({ core: { highWatermark } }: Partition): ReadEvent {
  return { type: 'idle', highWatermark }
}

/** Whether the first frame contains `offset`, and each further one begins where the one before it ends. */
function coversFrom(frames: readonly Frame[], offset: number): boolean {
  return frames.every(({ header }, i) =>
    i === 0
      ? header.baseOffset <= offset && offset < nextOffsetAfter(header)
      : header.baseOffset === nextOffsetAfter(frames[i - 1]!.header),
  )
}
