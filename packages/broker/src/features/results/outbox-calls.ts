/** What outboxes and flows ask of other partitions, and what an outbox holds. */
import { FlowService, ResultService } from '@millrace/proto'
import { performance } from '@millrace/record/real-timers'
import type { TopicInfo, Topics } from '@millrace/topics'
import { countAppended } from '../../core/append/partition-append.ts'
import { checkPartition, findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { PartitionMethod } from '../../core/cluster/node-call.ts'
import { inTime } from './in-time.ts'

/** A leader that is frozen is given up after this time. Both calls may be repeated. */
const ANSWER_TIMEOUT_MS = 2_000

/** Lets the partitions of this node reach the leaders of others. */
export function connectResults(context: BrokerContext, results: Topics['results']): void {
  const limit = () => ({ deadline: performance.now() + ANSWER_TIMEOUT_MS })
  results.peers = {
    transfer: async request => (await context.call(ResultService.method.transfer, request, limit())).last!,
    reportJobs: request => context.call(FlowService.method.reportJobs, request, limit()),
  }
  results.onAppended = (topic, { count, payload }) => countAppended(context, topic, count, payload.length)
}

export const transfer: PartitionMethod<typeof ResultService.method.transfer> = {
  isBackground: true,
  split: (context, request) => toPartition(context, request, request.topicId),
  handle: async (context, partition, request, call) => ({
    last: await inTime(context.topics.results.host(partition).receive(request), call),
  }),
  join: ([answer]) => answer!,
}

export const reportJobs: PartitionMethod<typeof FlowService.method.reportJobs> = {
  isBackground: true,
  split: (context, request) => toPartition(context, request),
  handle: async (context, partition, request) => ({
    flows: context.topics.results.host(partition).flows.report(request),
  }),
  join: ([answer]) => answer!,
}

export const describeOutbox: PartitionMethod<typeof ResultService.method.describeOutbox> = {
  isRead: true,
  split: async (context, request) => {
    const topic = await findTopic(context, request.topic, 0n, request.partition)
    // A node below that level would not know the call, and has no outbox.
    return { topic, requests: context.topics.results.isSupported ? forPartitions(topic, request) : new Map() }
  },
  handle: async (context, partition, { withReceivers }) => {
    const host = context.topics.results.host(partition)
    return { targets: host.describeOutbox(), receivers: withReceivers ? host.receivers() : [] }
  },
  join: answers => ({
    targets: answers.flatMap(({ targets = [] }) => targets),
    receivers: [...new Set(answers.flatMap(({ receivers = [] }) => receivers))],
  }),
}

/** One request for the partition that is named, or for each. @throws MillraceError UNKNOWN_PARTITION */
export function forPartitions<R extends { readonly partition?: number | undefined }>(
  topic: TopicInfo,
  request: R,
): Map<number, R> {
  if (request.partition !== undefined) checkPartition(topic, request.partition)
  const partitions = request.partition === undefined ? [...topic.partitions.keys()] : [request.partition]
  return new Map(partitions.map(partition => [partition, { ...request, partition }]))
}

async function toPartition<R extends { readonly topic: string; readonly partition: number }>(
  context: BrokerContext,
  request: R,
  topicId = 0n,
): Promise<{ readonly topic: TopicInfo; readonly requests: ReadonlyMap<number, R> }> {
  const topic = await findTopic(context, request.topic, topicId, request.partition)
  return { topic, requests: forPartitions(topic, request) }
}
