/**
 * Serves one BackUpGroup call: sends a Raft group's backup header, state, kept files, and then its frames as stored.
 * Each message is read from disk after the previous one was sent, so a slow receiver pins only one in memory. The call
 * fails if the log is trimmed meanwhile, which a lease prevents.
 */
import { create } from '@bufbuild/protobuf'
import {
  type BackUpGroupRequest,
  type BackUpGroupResponse,
  BackUpGroupResponseSchema,
  type BackupHead,
  BackupHeadSchema,
  encodeLogPosition,
} from '@millrace/proto'
import { type Frame, MillraceError } from '@millrace/record'
import { CATALOGUE_GROUP, type GroupBackup, type LaterFrames } from '@millrace/topics'
import { within } from '../../base/support/timing.ts'
import { inTime } from '../calls/in-time.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { refuseIfRemoved } from '../cluster/removal.ts'

/** Backups read whole logs, so only a few run at a time: readers and followers need the disk, too. */
const BACKUP_STREAMS_MAX = 4
const PIECE_BYTES = 1_048_576
/** The time for which a follower may catch up with a cut, or on a full disk. */
const CATCH_UP_MS = 3_000

/** @param signal fires when the call ends or the node stops */
export async function* backUpGroup(
  context: BrokerContext,
  { group, withKept, after, until, lease, keepLease }: BackUpGroupRequest,
  signal: AbortSignal,
): AsyncGenerator<BackUpGroupResponse> {
  const { counters } = context
  if (Number(group) === CATALOGUE_GROUP) refuseIfRemoved(context)
  if (counters.backupStreams >= BACKUP_STREAMS_MAX) throw tooMany(context)
  counters.backupStreams++
  try {
    if (after !== undefined) {
      const range = { after: Number(after), until: until === undefined ? undefined : Number(until), keepLease }
      const later = await caughtUp(context, group, context.topics.backUpLater(Number(group), range, lease))
      yield response({ case: 'head', value: head(context, later) })
      return yield* frameParts(context, later, signal)
    }
    const opening = inTime(context.topics.backUp(Number(group), lease), [{ signal, error: () => ended(context) }])
    // A follower on a full disk may stay behind indefinitely.
    const backup = await (context.logStore?.acceptsAppends === false ? caughtUp(context, group, opening) : opening)
    if (backup.kept !== undefined && !withKept)
      throw new MillraceError(
        'UNSUPPORTED',
        'the partition is compacted; back it up with a newer version of the command',
      )
    for await (const part of parts(context, backup, signal)) {
      backup.kept?.renewLease()
      if (part.part.case !== 'frames') backup.renewLease()
      yield part
    }
  } finally {
    counters.backupStreams--
  }
}

/** @throws MillraceError REPLICA_BEHIND if the replica has not applied the necessary entries in time */
async function caughtUp<T>({ nodeId }: BrokerContext, group: bigint, opening: Promise<T>): Promise<T> {
  if (await within(CATCH_UP_MS, Promise.allSettled([opening]))) return opening
  throw new MillraceError('REPLICA_BEHIND', `node ${nodeId} has not applied the newest entries of group ${group}`)
}

async function* parts(
  context: BrokerContext,
  backup: GroupBackup,
  signal: AbortSignal,
): AsyncGenerator<BackUpGroupResponse> {
  yield response({ case: 'head', value: head(context, backup) })
  for await (const value of backup.state()) {
    if (signal.aborted) throw ended(context)
    yield response({ case: 'state', value })
  }
  for await (const value of backup.kept?.content() ?? []) {
    if (signal.aborted) throw ended(context)
    yield response({ case: 'kept', value })
  }
  yield* frameParts(context, backup, signal)
}

async function* frameParts(
  context: BrokerContext,
  backup: LaterFrames,
  signal: AbortSignal,
): AsyncGenerator<BackUpGroupResponse> {
  for await (const frames of backup.frames(PIECE_BYTES)) {
    if (signal.aborted) throw ended(context)
    yield response({ case: 'frames', value: joined(frames) })
  }
}

function response(part: BackUpGroupResponse['part']): BackUpGroupResponse {
  return create(BackUpGroupResponseSchema, { part })
}

function head({ clusterId, version }: BrokerContext, backup: LaterFrames & Partial<GroupBackup>): BackupHead {
  const { group, base, point, stateHash = 0, kept } = backup
  return create(BackupHeadSchema, {
    clusterId,
    version,
    group: BigInt(group),
    base: encodeLogPosition(base),
    baseConfiguration: base.configuration,
    baseConfigurationIndex: BigInt(base.configurationIndex),
    ...(point && { point: encodeLogPosition(point) }),
    stateHash,
    hasKept: kept !== undefined,
  })
}

function joined(frames: readonly Frame[]): Uint8Array {
  return frames.length === 1 ? frames[0]!.bytes : Buffer.concat(frames.map(frame => frame.bytes))
}

function ended({ nodeId, stopping }: BrokerContext): MillraceError {
  if (stopping.aborted) return new MillraceError('SHUTTING_DOWN', `node ${nodeId} is stopping`)
  return new MillraceError('CANCELLED', 'the caller has ended the backup of the group')
}

function tooMany({ nodeId }: BrokerContext): MillraceError {
  return new MillraceError(
    'THROTTLED',
    `node ${nodeId} already streams ${BACKUP_STREAMS_MAX} groups to backups; try again`,
  )
}
