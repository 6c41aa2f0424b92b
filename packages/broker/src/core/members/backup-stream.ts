/**
 * Serves one BackUpGroup call: sends a Raft group's backup header, state, kept files, and then its frames as stored.
 * Each message is read from disk after the previous one was sent, so a slow receiver pins only one in memory. The call
 * fails if the log is trimmed meanwhile.
 */
import { create } from '@bufbuild/protobuf'
import {
  type BackUpGroupRequest,
  type BackUpGroupResponse,
  BackUpGroupResponseSchema,
  BackupHeadSchema,
  encodeLogPosition,
} from '@millrace/proto'
import { type Frame, MillraceError } from '@millrace/record'
import type { GroupBackup } from '@millrace/topics'
import type { BrokerContext } from '../cluster/broker-context.ts'

/** Backups read whole logs, so only a few run at a time: readers and followers need the disk, too. */
const BACKUP_STREAMS_MAX = 4
const PIECE_BYTES = 1_048_576

/** @param signal fires when the call ends or the node stops */
export async function* backUpGroup(
  context: BrokerContext,
  { group, withKept }: BackUpGroupRequest,
  signal: AbortSignal,
): AsyncGenerator<BackUpGroupResponse> {
  const { counters } = context
  if (counters.backupStreams >= BACKUP_STREAMS_MAX) throw tooMany(context)
  counters.backupStreams++
  try {
    const backup = await context.topics.backUp(Number(group))
    if (backup.kept !== undefined && !withKept)
      throw new MillraceError(
        'UNSUPPORTED',
        'the partition is compacted; back it up with a newer version of the command',
      )
    for await (const part of parts(context, backup, signal)) {
      backup.kept?.renewLease()
      yield part
    }
  } finally {
    counters.backupStreams--
  }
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
  for await (const frames of backup.frames(PIECE_BYTES)) {
    if (signal.aborted) throw ended(context)
    yield response({ case: 'frames', value: joined(frames) })
  }
}

function response(part: BackUpGroupResponse['part']): BackUpGroupResponse {
  return create(BackUpGroupResponseSchema, { part })
}

function head({ clusterId, version }: BrokerContext, { group, base, point, stateHash, kept }: GroupBackup) {
  return create(BackupHeadSchema, {
    clusterId,
    version,
    group: BigInt(group),
    base: encodeLogPosition(base),
    baseConfiguration: base.configuration,
    baseConfigurationIndex: BigInt(base.configurationIndex),
    point: encodeLogPosition(point),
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
