/**
 * Lists a topic's streams, newest first. There is no name index: the leaders scan for creation records, and a stream is
 * listed if it still exists with that record's id. So no stream is listed twice.
 */
import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf'
import {
  type PartitionCreations,
  type PartitionEnd,
  PartitionEndSchema,
  RecordSetSchema,
  type StreamCreation,
  type StreamInfoSchema,
  type StreamListCursor,
  StreamListCursorSchema,
  StreamService,
} from '@millrace/proto'
import { checkNumber, LIMITS, MillraceError } from '@millrace/record'
import { mapConcurrently } from '../../base/support/map-concurrently.ts'
import { requireKeys } from '../../core/catalogue/keyed-topic.ts'
import { findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { Run } from '../../core/cluster/node-call.ts'
import { streamInfoMessage } from './stream-service.ts'
import type { Streams } from './streams.ts'

const SIZE_DEFAULT = 100
/** Log bytes that one ListStreams call scans across all partitions. */
const SCAN_BYTES = 8_388_608
/**
 * Extra stream creation records requested from each partition beyond its even share, so that a ListStreams page fills
 * despite skew.
 */
const SPARE_CREATIONS = 4
const CONCURRENT_DESCRIBES = 256

/** @throws MillraceError UNKNOWN_TOPIC, TOPIC_REPLACED, INVALID_ARGUMENT; UNSUPPORTED without `keys` */
export const listStreams: Run<typeof StreamService.method.listStreams> = async (context, request, call) => {
  const { prefix, since } = request
  const size = checkNumber('pageMax', request.size, 'size') || SIZE_DEFAULT
  const cursor = request.cursor.length === 0 ? undefined : readCursor(request.cursor)
  const topic = await findTopic(context, request.topic, cursor?.topicId)
  await requireKeys(context, topic)
  // Check the feature level: older nodes do not support FindCreations.
  context.topics.level.assert(RecordSetSchema.field.streamStates)
  const topicId = BigInt(topic.id)
  const ends = cursor?.ends ?? topic.partitions.map(({ partition }) => ({ partition }))
  const { partitions } = await context.call(
    StreamService.method.findCreations,
    {
      topic: topic.name,
      topicId,
      ends,
      prefix,
      ...(since !== undefined && { since }),
      creationsMax: Math.min(size, Math.ceil(size / ends.length) + SPARE_CREATIONS),
      bytesMax: Math.ceil(SCAN_BYTES / ends.length),
    },
    { signal: call.signal, deadline: call.deadline },
  )
  const { creations, rest, left } = newestCreations(partitions, size)
  const { streams } = context.features
  const found = await mapConcurrently(creations, CONCURRENT_DESCRIBES, creation =>
    existing(streams, topic.name, creation),
  )
  const next = create(StreamListCursorSchema, { topicId, ends: rest })
  return {
    streams: found.filter(info => info !== undefined),
    ...(rest.length > 0 && { cursor: toBinary(StreamListCursorSchema, next) }),
    left,
    isIncomplete: partitions.some(({ isIncomplete }) => isIncomplete),
  }
}

interface Page {
  readonly creations: readonly StreamCreation[]
  /** Per-partition offsets from which the next ListStreams call scans backwards. */
  readonly rest: PartitionEnd[]
  /** Number of records that the stream listing has yet to scan. */
  readonly left: bigint
}

/**
 * Merges the partitions' stream creations, newest first. Stops when a partition's unscanned records may hold a newer
 * one.
 */
function newestCreations(partitions: readonly PartitionCreations[], size: number): Page {
  const queues = partitions.map(found => ({ found, waiting: [...found.creations] }))
  const timeOf = ({ found, waiting }: (typeof queues)[number]): bigint =>
    waiting[0]?.timestamp ?? (found.end > found.first ? found.endTime : -1n)
  const creations: StreamCreation[] = []
  while (creations.length < size) {
    const newest = queues.reduce((best, queue) => {
      const lead = timeOf(queue) - timeOf(best)
      return lead > 0n || (lead === 0n && best.waiting.length === 0) ? queue : best
    })
    const creation = newest.waiting.shift()
    if (creation === undefined) break
    creations.push(creation)
  }
  const rest: PartitionEnd[] = []
  let left = 0n
  for (const { found, waiting } of queues) {
    const end = waiting[0] === undefined ? found.end : waiting[0].offset + 1n
    if (end <= found.first) continue
    rest.push(create(PartitionEndSchema, { partition: found.partition, end }))
    left += end - found.first
  }
  return { creations, rest, left }
}

/**
 * Describes a created stream. Returns undefined if it was deleted, has expired, or was replaced under the same name.
 */
async function existing(
  streams: Streams,
  topic: string,
  { name, id }: StreamCreation,
): Promise<MessageInitShape<typeof StreamInfoSchema> | undefined> {
  const stream = await streams.find(topic, name)
  try {
    const info = await streams.describe(stream)
    return BigInt(info.id) === id ? streamInfoMessage(stream, info) : undefined
  } catch (error) {
    const code = error instanceof MillraceError ? error.code : undefined
    if (code === 'UNKNOWN_STREAM' || code === 'STREAM_GONE') return undefined
    throw error
  }
}

function readCursor(bytes: Uint8Array): StreamListCursor {
  const message = 'cursor: pass on the one of the last answer as it is, or none to begin the list'
  let cursor: StreamListCursor
  try {
    // A valid pagination cursor takes at most 16 bytes per partition.
    if (bytes.length > 16 * (LIMITS.partitionsPerTopicMax + 1)) throw new RangeError('too long')
    cursor = fromBinary(StreamListCursorSchema, bytes)
  } catch (cause) {
    throw new MillraceError('INVALID_ARGUMENT', message, { cause })
  }
  const partitions = new Set(cursor.ends.map(({ partition }) => partition))
  if (partitions.size === 0 || partitions.size < cursor.ends.length)
    throw new MillraceError('INVALID_ARGUMENT', message)
  return cursor
}
