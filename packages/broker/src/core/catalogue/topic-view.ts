/**
 * Topics with their leaders and offsets. A node knows these for the partitions that it has replicas of; other nodes add the
 * rest.
 */
import { create } from '@bufbuild/protobuf'
import {
  DescribeTopicResponseSchema,
  ListTopicsResponseSchema,
  type Partition,
  Permission,
  type Topic,
  type TopicService,
} from '@millrace/proto'
import { within } from '../../base/support/timing.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import type { HandledCall, ScatterGatherMethod } from '../cluster/node-call.ts'
import { refuseIfRemoved } from '../cluster/removal.ts'
import { catchUp, findTopic, knownTopic } from './topic-lookup.ts'
import { topicMessage } from './topic-message.ts'

type Calls = typeof TopicService.method

/** How long DescribeTopic waits for the catalogue to catch up. Without a quorum it returns this node's local view. */
const CATCH_UP_MS = 1_000

/** @throws MillraceError INVALID_NAME, UNKNOWN_TOPIC; NO_LEADER on a removed node that cannot catch up */
export const describeTopic: ScatterGatherMethod<Calls['describeTopic']> = {
  handle: async (context, { name, mayLag }, call) => {
    const mayBeBehind = !mayLag && !(await within(CATCH_UP_MS, context.topics.waitCatalogue()))
    if (mayBeBehind && !call.forwarded) refuseIfRemoved(context)
    const topic = topicMessage(context.topics, await findTopic(context, name))
    const { topics } = context
    const unread = topic.partitions.flatMap(
      ({ partition }) => topics.partition(name, partition)?.erasures.unread(topics.timeMs()) ?? [],
    )
    const groupsBehind = knownGroups(
      call,
      name,
      unread.map(({ group }) => group),
    )
    return create(DescribeTopicResponseSchema, { topic, featureLevel: topics.level.current, mayBeBehind, groupsBehind })
  },
  others: (context, { topic }) => nodesWithRemotePartitions(context, [topic!]),
  isForRouting: true,
  join: (context, { name }, [own, ...others], call) => {
    own.groupsBehind = knownGroups(
      call,
      name,
      [own, ...others].flatMap(({ groupsBehind }) => groupsBehind),
    )
    addPartitions(
      context,
      [own.topic!],
      others.flatMap(({ topic }) => topic ?? []),
    )
    return own
  },
}

/**
 * Lists, sorted by name, all topics created before the call that the caller may see.
 * @throws MillraceError NO_LEADER
 */
export const listTopics: ScatterGatherMethod<Calls['listTopics']> = {
  handle: async (context, _, { access, deadline }) => {
    await catchUp(context, deadline)
    const infos = context.topics.list().filter(({ name }) => access?.may(Permission.KNOW_TOPIC, name) ?? true)
    const sorted = infos.toSorted((a, b) => (a.name < b.name ? -1 : 1))
    const answer = create(ListTopicsResponseSchema)
    for (const { id, name } of sorted) {
      await yieldIfDue()
      // The topic may have been deleted while this loop yielded.
      const info = knownTopic(context.topics, name)
      if (info?.id === id) answer.topics.push(topicMessage(context.topics, info))
    }
    return answer
  },
  others: (context, { topics }) => nodesWithRemotePartitions(context, topics),
  join: (context, _, [own, ...others]) => {
    addPartitions(
      context,
      own.topics,
      others.flatMap(({ topics }) => topics),
    )
    return own
  },
}

/** The distinct consumer groups among `groups` that the caller may see. */
function knownGroups({ access }: HandledCall, topic: string, groups: readonly string[]): string[] {
  return [...new Set(groups)].filter(group => access?.may(Permission.KNOW_TOPIC, topic, group) ?? true).sort()
}

/** Selects connected nodes that together cover all partitions without a local replica. */
function nodesWithRemotePartitions(
  { nodeId, isConnected }: BrokerContext,
  topics: readonly Topic[],
): readonly number[] {
  const elsewhere = topics.flatMap(({ partitions }) => partitions.filter(({ nodes }) => !nodes.includes(nodeId)))
  return [...new Set(elsewhere.flatMap(({ nodes }) => nodes.find(isConnected) ?? []))]
}

/** Fills in leaders and offsets of non-local partitions from other nodes' responses, where available. */
function addPartitions({ nodeId }: BrokerContext, topics: readonly Topic[], described: readonly Topic[]): void {
  const known = new Map<bigint, Partition>()
  for (const { partitions } of described)
    for (const partition of partitions) if (partition.term > 0n) known.set(partition.group, partition)
  for (const { partitions } of topics) {
    for (const partition of partitions) {
      if (partition.nodes.includes(nodeId)) continue
      Object.assign(partition, known.get(partition.group), { nodes: partition.nodes })
    }
  }
}
