/**
 * A backup of one group, made from any running replica: the base of its log, its state at one point, and the committed
 * frames up to that point. Appends continue meanwhile and are not part of the backup.
 *
 * Invariant: the backup has everything that was acknowledged before the call (ReadIndex), and nothing after its point.
 * State and point have the same applied index.
 */
import type { BaseRecord, GroupLog, LogPosition } from '@millrace/log-store'
import { LogDamaged, LogError, readPosition } from '@millrace/log-store'
import type { AppliedPosition, GroupHandle } from '@millrace/raft-node'
import type { Frame } from '@millrace/record'
import { MillraceError } from '@millrace/record'
import { InvariantError } from '../base/invariant-error.ts'
import { digestOf } from '../checkpoints/checkpoint-entries.ts'
import { encodeStateSnapshot } from '../checkpoints/state-snapshot.ts'
import type { StateEntry } from '../checkpoints/state-store.ts'

/** The records that precede the log of a compacted partition. */
export interface KeptBackup {
  /** Streams the kept files. Throws the same errors as {@link GroupBackup.frames}. */
  content(): AsyncIterable<Uint8Array>
  /** Keeps compaction from trimming the log for a while. */
  renewLease(): void
}

/** The log and state of a Raft group up to the backup point. */
export interface GroupBackup {
  readonly group: number
  /** The base of the log. The frames begin after it. */
  readonly base: BaseRecord
  /** The backup point: the position of the backup's last frame, or the log's base if it has no frames. */
  readonly point: LogPosition
  /** Checksum of the state at the backup point; equal on all replicas. */
  readonly stateHash: number
  readonly kept: KeptBackup | undefined
  /** Keeps the log from being trimmed while the state and the kept files are sent. */
  renewLease(): void
  /** The state at the backup point, encoded as snapshot content. */
  state(): AsyncIterable<Uint8Array>
  /**
   * All frames after the base up to the point, in order, in batches of at least one frame and about `bytesMax` bytes.
   *
   * @throws MillraceError CHANGE_IN_PROGRESS when the log was trimmed meanwhile: start the backup of this group again;
   *   RANGE_DAMAGED when a range cannot be read on this node, and PARTITION_HALTED when nothing can be read
   */
  frames(bytesMax: number): AsyncIterable<readonly Frame[]>
}

/** A state machine whose state can be copied between two batches of entries. */
export interface BackedUpMachine {
  readonly applied: AppliedPosition
  /** The whole state, as in a full checkpoint. The entries must not change afterwards. */
  stateEntries(): readonly StateEntry[]
}

/**
 * Starts a backup after a ReadIndex barrier.
 * @throws MillraceError NO_LEADER, THROTTLED, PARTITION_HALTED, SHUTTING_DOWN, and the errors of
 * {@link GroupBackup.frames}
 */
export async function openGroupBackup(
  handle: GroupHandle,
  machine: BackedUpMachine,
  lease = 0,
  keptNow?: () => KeptBackup | undefined,
): Promise<GroupBackup> {
  const { group, log } = handle
  await handle.waitApplied(await handle.readIndex())
  // Read synchronously, so that base, kept files, position and state belong together.
  const { base } = log
  const kept = keptNow?.()
  const retain = retainer(handle, lease)
  retain(base.index)
  const { applied } = machine
  const entries = machine.stateEntries()
  const point = applied.index <= base.index ? base : await readable(group, positionOf(log, applied))
  const stateApplied = { index: point.index, term: point.term }
  return {
    group,
    base,
    kept,
    point: pointOf(point),
    stateHash: digestOf(entries),
    state: () => encodeStateSnapshot(stateApplied, entries),
    frames: bytesMax => framesOf(log, base.index + 1, point.index + 1, bytesMax, retain),
    renewLease: () => retain(base.index),
  }
}

/** The entries after one index, up to another. */
export interface FrameRange {
  readonly after: number
  /** A committed index. Default: the last one that the replica has applied. */
  readonly until?: number | undefined
  /** Whether the lease goes on to retain the entries after `until`. Default false. */
  readonly keepLease?: boolean
}

/** The frames that continue a backup. */
export type LaterFrames = Pick<GroupBackup, 'group' | 'base' | 'frames'>

/**
 * Needs no leader: committed entries are the same on all replicas. The lease ends with the frames up to `until`,
 * unless `keepLease` is set.
 *
 * @throws MillraceError CHANGE_IN_PROGRESS if the log was trimmed beyond `after`; PARTITION_HALTED, SHUTTING_DOWN
 */
export async function openLaterFrames(
  handle: GroupHandle,
  { after, until, keepLease = false }: FrameRange,
  lease: number,
): Promise<LaterFrames> {
  const { group, log } = handle
  const retain = retainer(handle, lease)
  retain(after)
  if (until !== undefined) await handle.waitApplied(until)
  const { base } = log
  // A state from another replica may be ahead of the log.
  const last = until ?? Math.min(handle.status().applied, handle.status().commit)
  if (after < base.index && after < last) throw trimmed(group)
  async function* frames(bytesMax: number): AsyncGenerator<readonly Frame[]> {
    yield* framesOf(log, after + 1, last + 1, bytesMax, retain)
    if (until !== undefined) retain(keepLease ? until : Number.POSITIVE_INFINITY)
  }
  return { group, base, frames }
}

function retainer(handle: GroupHandle, lease: number): (after: number) => void {
  return after => void (lease !== 0 && handle.retainLog(lease, after))
}

function trimmed(group: number, cause?: LogError): MillraceError {
  return new MillraceError('CHANGE_IN_PROGRESS', `group ${group} was trimmed while it was copied; copy it again`, {
    cause,
  })
}

function pointOf({ index, term, chain, timestamp, nextOffset }: LogPosition): LogPosition {
  return { index, term, chain, timestamp, nextOffset }
}

async function positionOf(log: GroupLog, { index, term }: AppliedPosition): Promise<LogPosition> {
  const position = await readPosition(log, index)
  if (position.term !== term) {
    throw new InvariantError(`group ${log.group}: entry ${index} of term ${term} was applied and is not in the log`)
  }
  return position
}

async function* framesOf(
  log: GroupLog,
  from: number,
  end: number,
  bytesMax: number,
  retain: (after: number) => void,
): AsyncGenerator<readonly Frame[]> {
  for (let index = from; index < end; ) {
    const frames = await readable(log.group, log.read(index, end, bytesMax))
    const last = frames.at(-1)
    if (last === undefined) throw new InvariantError(`group ${log.group}: nothing could be read from entry ${index} on`)
    index = last.header.index + 1
    yield frames
    retain(last.header.index)
  }
}

/** Converts errors of the log to errors for the caller of a backup. */
async function readable<T>(group: number, read: Promise<T>): Promise<T> {
  try {
    return await read
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    if (error.code === 'COMPACTED') throw trimmed(group, error)
    throw new MillraceError(codeOf(error), error.message, { cause: error })
  }
}

function codeOf(error: LogError): 'RANGE_DAMAGED' | 'SHUTTING_DOWN' | 'PARTITION_HALTED' {
  if (error instanceof LogDamaged) return 'RANGE_DAMAGED'
  return error.code === 'CLOSED' ? 'SHUTTING_DOWN' : 'PARTITION_HALTED'
}
