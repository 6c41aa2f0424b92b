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
import type { PartitionInfo } from '@millrace/topics'
import { within } from '../../base/support/timing.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import type { HandledCall, ScatterGatherMethod } from '../cluster/node-call.ts'
import { nodesThatMayLead } from '../cluster/nodes-to-ask.ts'
import { refuseIfRemoved } from '../cluster/removal.ts'
import { catchUp, findTopic, isSettledHere, knownTopic } from './topic-lookup.ts'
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

/** The partitions of the described topics that other nodes must describe. */
function remotePartitions(context: BrokerContext, topics: readonly Topic[]): readonly PartitionInfo[] {
  return topics.flatMap(({ name }) => {
    const partitions = knownTopic(context.topics, name)?.partitions ?? []
    return partitions.filter(({ partition }) => {
      const here = context.topics.partition(name, partition)
      return here === undefined || !isSettledHere(context, here)
    })
  })
}

/** Selects connected nodes that together cover all remote partitions. */
function nodesWithRemotePartitions(context: BrokerContext, topics: readonly Topic[]): readonly number[] {
  const asked = remotePartitions(context, topics).flatMap(({ replicas }) => {
    const nodes = nodesThatMayLead(context, replicas)
    // The oldest of several replicas knows the leader and has the records.
    return replicas.length > 1 ? nodes.slice(0, 1) : nodes
  })
  return [...new Set(asked)]
}

/** Fills in leaders and offsets of remote partitions from the replica that is furthest ahead. */
function addPartitions(context: BrokerContext, topics: readonly Topic[], described: readonly Topic[]): void {
  if (described.length === 0) return
  const known = new Map<bigint, Partition>()
  for (const partition of [...topics, ...described].flatMap(({ partitions }) => partitions))
    if (isAhead(partition, known.get(partition.group))) known.set(partition.group, partition)
  const remote = new Set(remotePartitions(context, topics).map(({ group }) => BigInt(group)))
  for (const partition of topics.flatMap(({ partitions }) => partitions))
    if (remote.has(partition.group)) Object.assign(partition, known.get(partition.group), { nodes: partition.nodes })
}

/** A node without a replica reports term 0. */
function isAhead({ term, highWatermark }: Partition, other: Partition | undefined): boolean {
  return term === other?.term ? highWatermark >= other.highWatermark : term > (other?.term ?? 0n)
}
