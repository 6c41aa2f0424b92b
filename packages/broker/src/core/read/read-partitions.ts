/**
 * One ReadPartitions call: reads many partitions of a topic through one stream, whichever nodes lead them. Each
 * partition is read as by a Read call, and its end or error does not stop the others. Together they hold no more in
 * memory than one read stream may.
 */
import { create } from '@bufbuild/protobuf'
import {
  Format,
  type ReadPartitionsRequest,
  type ReadPartitionsResponse,
  ReadPartitionsResponseSchema,
  type ReadResponse,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { TopicInfo } from '@millrace/topics'
import type { Allowance } from '../../access/allowance.ts'
import { errorDetail, toMillraceError } from '../../base/support/connect-error.ts'
import { checkKey, requireKeys } from '../catalogue/keyed-topic.ts'
import { checkPartition, findTopic, knownTopic } from '../catalogue/topic-lookup.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { checkHello } from '../cluster/hello.ts'
import { IdleFilter } from './idle-filter.ts'
import { openRead } from './leader-read.ts'
import { mergeSources } from './merged-read.ts'
import { countReads, readsFor } from './open-reads.ts'
import { keptRequest, ReadBudget } from './read-budget.ts'
import { copiedBatchBytesMax, shareBuffer } from './read-buffer.ts'
import type { ReadOptions } from './read-event.ts'
import { readBatches, readResponse, subscribed } from './read-stream.ts'
import { checkTimeline, fromWirePosition } from './start-position.ts'

/**
 * @param signal fires when the call ends or the node stops
 * @throws MillraceError for errors that affect all partitions; others are sent as `failed` messages
 */
export async function* readPartitions(
  context: BrokerContext,
  request: ReadPartitionsRequest,
  signal: AbortSignal,
  held: Allowance,
): AsyncGenerator<ReadPartitionsResponse> {
  const { stopping, nodeId } = context
  const { key } = request
  using _request = keptRequest(held, request)
  checkHello(request.hello)
  if (key !== undefined) checkKey(key)
  const highest = Math.max(0, ...request.partitions.map(({ partition }) => partition))
  const topic = await findTopic(context, request.topic, request.topicId, highest)
  const partitions = checkedPartitions(topic, request)
  if (key !== undefined) await requireKeys(context, topic)
  using _counted = countReads(context, readsFor({ partitions, key }))
  // Aborts the reads of all partitions when the call ends.
  const over = new AbortController()
  try {
    const options = sharedOptions(context, request, AbortSignal.any([signal, over.signal]), held)
    const reads = request.partitions.map((_, i) => readOne(context, topic, request, i, options))
    const idles = idleFilter(context, topic, request)
    for await (const arrival of mergeSources(reads)) {
      const partition = partitions[arrival.source]!
      // The reads of the partitions end when the signal fires, which must not be reported as `ended`.
      if (signal.aborted) break
      if (arrival.type === 'item') {
        const { event } = arrival.item
        if (event.case === 'idle' && !idles.isNeeded(partition, event.value, performance.now())) continue
        yield response(partition, { case: 'read', value: arrival.item })
      } else if (arrival.type === 'end') yield response(partition, { case: 'ended', value: true })
      else yield response(partition, { case: 'failed', value: errorDetail(toMillraceError(arrival.error)) })
      const position = key !== undefined && arrival.type === 'item' ? positionIn(arrival.item) : undefined
      idles.sent(partition, position, performance.now())
    }
    if (stopping.aborted) throw new MillraceError('SHUTTING_DOWN', `node ${nodeId} is stopping`)
  } finally {
    over.abort()
  }
}

function idleFilter({ topics, settings }: BrokerContext, topic: TopicInfo, { key }: ReadPartitionsRequest): IdleFilter {
  const logStartOf = (partition: number): number | undefined =>
    knownTopic(topics, topic.name)?.id === topic.id
      ? topics.partition(topic.name, partition)?.core.logStartOffset
      : undefined
  return new IdleFilter(settings.readIdleMs, performance.now(), key === undefined ? undefined : logStartOf)
}

/** The offset at which a read by key continues after this message. */
function positionIn({ event }: ReadResponse): number | undefined {
  if (event.case === 'subscribed') return Number(event.value.startOffset)
  return event.case === 'records' || event.case === 'idle' ? Number(event.value.nextOffset) : undefined
}

function response(partition: number, event: ReadPartitionsResponse['event']): ReadPartitionsResponse {
  return create(ReadPartitionsResponseSchema, { partition, event })
}

/** @throws MillraceError INVALID_ARGUMENT, UNKNOWN_PARTITION */
function checkedPartitions(topic: TopicInfo, request: ReadPartitionsRequest): readonly number[] {
  const partitions = request.partitions.map(({ partition }) => partition)
  if (partitions.length === 0) throw new MillraceError('INVALID_ARGUMENT', 'partitions: name at least one')
  for (const partition of partitions) checkPartition(topic, partition)
  if (new Set(partitions).size === partitions.length) return partitions
  throw new MillraceError('INVALID_ARGUMENT', 'partitions: one is named twice')
}

type SharedOptions = Omit<ReadOptions, 'from'>

function sharedOptions(
  { settings }: BrokerContext,
  { key, live, anyReplica, linearizable, partitions, batchBytesMax, format }: ReadPartitionsRequest,
  signal: AbortSignal,
  held: Allowance,
): SharedOptions {
  const shared = shareBuffer(copiedBatchBytesMax(settings.limits), partitions.length)
  return {
    key,
    live,
    anyReplica,
    linearizable,
    batchBytesMax: batchBytesMax === 0 ? shared.batchBytesMax : Math.min(batchBytesMax, shared.batchBytesMax),
    idleMs: settings.readIdleMs,
    signal,
    turns: shared.turns,
    budget: new ReadBudget({
      held,
      sentAs: format === Format.RECORDS ? 'decoded' : 'copied',
      idleMs: settings.readIdleMs,
      signal,
    }),
  }
}

async function* readOne(
  context: BrokerContext,
  topic: TopicInfo,
  request: ReadPartitionsRequest,
  index: number,
  options: SharedOptions,
) {
  const { partition, from: wire } = request.partitions[index]!
  const from = fromWirePosition(wire)
  checkTimeline(topic, partition, from)
  const read = await openRead(context, topic, partition, { ...options, from })
  yield readResponse(subscribed(context, read, topic, request))
  const single = { ...request, recordsMax: 0n }
  for await (const message of readBatches(context, single, read)) yield readResponse(message)
}
