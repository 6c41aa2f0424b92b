/** Searches a topic's records for a limited time per call, each partition on a node that has a replica of it. */
import { create } from '@bufbuild/protobuf'
import {
  type ConsoleService,
  type OffsetRange,
  OffsetRangeSchema,
  type SearchRecordsResponse,
  SearchRecordsResponseSchema,
} from '@millrace/proto'
import { checkNumber, MillraceError } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import { checkPartition, findTopic, isSettledHere } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { RequestOf } from '../../core/cluster/call-options.ts'
import type { RoutedCall, Run } from '../../core/cluster/node-call.ts'
import { nodesToAsk } from '../../core/cluster/nodes-to-ask.ts'
import { FOUND_BYTES_MAX, PartitionSearch } from './partition-search.ts'
import { searches } from './search-pace.ts'

type Search = typeof ConsoleService.method.searchRecords

/** Timeout of a record search that is forwarded to another node. */
const OTHERS_MS = 3_000
const MEMORY_WAIT_MS = 10_000

/** @throws MillraceError UNKNOWN_TOPIC, TOPIC_REPLACED, UNKNOWN_PARTITION, INVALID_ARGUMENT */
export const searchRecords: Run<Search> = async (context, request, call) => {
  const topic = await findTopic(context, request.topic, request.topicId, request.partition ?? 0)
  checkNumber('pageMax', request.recordsMax, 'recordsMax')
  const ranges = request.ranges.length > 0 ? request.ranges : wholeTopic(topic, request)
  for (const { partition } of ranges) checkPartition(topic, partition)
  const hold = await call.access?.held.waitToHold('answer', FOUND_BYTES_MAX, {
    ms: MEMORY_WAIT_MS,
    signal: call.signal,
  })
  try {
    if (call.forwarded) return await searches.run(() => searchHere(context, topic, request, ranges, call.signal))
    return await searchAnywhere(context, topic, request, ranges, call)
  } finally {
    hold?.release()
  }
}

async function searchAnywhere(
  context: BrokerContext,
  topic: TopicInfo,
  request: RequestOf<Search>,
  ranges: readonly OffsetRange[],
  call: RoutedCall<Search>,
): Promise<SearchRecordsResponse> {
  const byNode = Map.groupBy(ranges, ({ partition }) => nodeFor(context, topic, partition))
  const answers = await Promise.all(
    [...byNode].map(async ([node, some]) => {
      try {
        if (node === context.nodeId)
          return await searches.run(() => searchHere(context, topic, request, some, call.signal))
        if (node === 0) return unanswered(some, 0)
        const own = { ...request, topicId: BigInt(topic.id), ranges: some }
        return await call.pass(node, own, { signal: call.signal, timeoutMs: OTHERS_MS })
      } catch (error) {
        // Report the offset ranges as unsearched: another replica may serve them in the next call.
        if (error instanceof MillraceError && error.retryable) return unanswered(some, node)
        throw error
      }
    }),
  )
  return joined(answers)
}

function wholeTopic({ partitions }: TopicInfo, { partition: wanted }: RequestOf<Search>): OffsetRange[] {
  const chosen = wanted === undefined ? partitions : [{ partition: wanted }]
  return chosen.map(({ partition }) => create(OffsetRangeSchema, { partition }))
}

/** Picks the node that searches a partition, preferring this one. Returns 0 if no replica is reachable. */
function nodeFor(context: BrokerContext, topic: TopicInfo, partition: number): number {
  const here = context.topics.partition(topic.name, partition)
  if (
    here !== undefined &&
    (here.core.readRefusal === undefined || here.core.halt !== undefined) &&
    isSettledHere(context, here)
  )
    return context.nodeId
  const others = nodesToAsk(context, topic.partitions[partition]?.replicas ?? [])
  // The only replica of a partition may be moving here, from its leader.
  return others.find(context.isConnected) ?? context.topics.leaderOf(topic.name, partition)
}

async function searchHere(
  { topics, nodeId }: BrokerContext,
  topic: TopicInfo,
  request: RequestOf<Search>,
  ranges: readonly OffsetRange[],
  signal: AbortSignal,
): Promise<SearchRecordsResponse> {
  const here = ranges.map(range => {
    const partition = topics.partition(topic.name, range.partition)
    if (partition?.core.hasJoined === true) return [partition, range] as const
    throw new MillraceError('NOT_LEADER', `node ${nodeId} has no complete replica of ${topic.name}/${range.partition}`)
  })
  return new PartitionSearch(request, topic.config.keys === true, signal).run(here)
}

/** Builds a SearchRecords response that reports all the offset ranges as still unsearched. */
function unanswered(ranges: OffsetRange[], node: number): SearchRecordsResponse {
  const left = ranges.reduce((sum, { first = 0n, end = 0n }) => sum + (end > first ? end - first : 0n), 0n)
  const partitionsMissing = [...new Set(ranges.map(({ partition }) => partition))]
  return create(SearchRecordsResponseSchema, {
    ranges,
    left,
    partitionsMissing,
    nodesMissing: node === 0 ? [] : [node],
  })
}

function joined(answers: readonly SearchRecordsResponse[]): SearchRecordsResponse {
  const sum = (read: (answer: SearchRecordsResponse) => bigint): bigint =>
    answers.reduce((total, answer) => total + read(answer), 0n)
  const ranges = answers.flatMap(answer => answer.ranges)
  // Report how far back in time the search has got only if every node with unsearched ranges reports that. Ignore
  // unavailable partitions, which would hide the other partitions' results.
  const unfinished = answers.filter(answer => answer.ranges.length > 0 && answer.partitionsMissing.length === 0)
  const times = unfinished.flatMap(({ time }) => time ?? [])
  const [time] = times.toSorted((a, b) => Number(b - a))
  return create(SearchRecordsResponseSchema, {
    records: answers.flatMap(answer => answer.records),
    lookedAt: sum(answer => answer.lookedAt),
    left: sum(answer => answer.left),
    leftOut: sum(answer => answer.leftOut),
    removed: sum(answer => answer.removed),
    nodesMissing: answers.flatMap(answer => answer.nodesMissing),
    partitionsMissing: answers.flatMap(answer => answer.partitionsMissing).sort((a, b) => a - b),
    partitionsIndexing: answers.flatMap(answer => answer.partitionsIndexing).sort((a, b) => a - b),
    ranges,
    ...(times.length === unfinished.length && time !== undefined && { time }),
  })
}
