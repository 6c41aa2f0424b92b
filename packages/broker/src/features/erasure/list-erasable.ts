/** Routes one step of the search for keys with a prefix to a partition's leader, and moves the cursor on. */

import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf'
import { type ErasableCursor, ErasableCursorSchema, type LogService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { KEY_SOURCES } from '@millrace/topics'
import { checkKey } from '../../core/catalogue/keyed-topic.ts'
import { checkPartition } from '../../core/catalogue/topic-lookup.ts'
import type { PartitionMethod } from '../../core/cluster/node-call.ts'
import { topicOfBatches } from './erase.ts'

/** @throws MillraceError INVALID_ARGUMENT, UNKNOWN_TOPIC, UNSUPPORTED, and the errors of reads */
export const listErasable: PartitionMethod<typeof LogService.method.listErasable> = {
  split: async (context, request) => {
    if (request.prefix.length === 0)
      throw new MillraceError('INVALID_ARGUMENT', 'prefix: must not be empty, since that would erase every key')
    checkKey(request.prefix)
    const { topicId, partition } = decoded(request.cursor)
    const topic = await topicOfBatches(context, request.topic, topicId)
    checkPartition(topic, partition)
    return { topic, requests: new Map([[partition, request]]) }
  },
  handle: async (context, { erasures }, { topic, prefix, cursor }) => {
    const { topicId, source, partition, afterKey, position, end } = decoded(cursor)
    const { id, partitions } = await topicOfBatches(context, topic, topicId)
    const from = { afterKey, position: Number(position), end: end === undefined ? undefined : Number(end) }
    const { keys, next } = await erasures.list(prefix, source, from)
    const continued = (
      at: MessageInitShape<typeof ErasableCursorSchema>,
    ): { keys: Uint8Array[]; next: Uint8Array } => ({
      keys,
      next: toBinary(ErasableCursorSchema, { ...create(ErasableCursorSchema, at), topicId: BigInt(id) }),
    })
    if (next !== undefined)
      return continued({
        source,
        partition,
        position: BigInt(next.position ?? 0),
        ...(next.afterKey && { afterKey: next.afterKey }),
        ...(next.end !== undefined && { end: BigInt(next.end) }),
      })
    if (partition + 1 < partitions.length) return continued({ source, partition: partition + 1 })
    return source + 1 < KEY_SOURCES.length ? continued({ source: source + 1 }) : { keys }
  },
  join: ([answer]) => answer!,
}

function decoded(bytes: Uint8Array): ErasableCursor {
  const invalid = (cause?: unknown): MillraceError =>
    new MillraceError('INVALID_ARGUMENT', 'cursor: is not the `next` of a response', { cause })
  let cursor: ErasableCursor
  try {
    cursor = fromBinary(ErasableCursorSchema, bytes)
  } catch (cause) {
    throw invalid(cause)
  }
  if (cursor.source >= KEY_SOURCES.length) throw invalid()
  return cursor
}
