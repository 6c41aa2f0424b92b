/** Asks every node where bytes of an erased key may still be. A replica that does not answer counts as pending. */

import { create } from '@bufbuild/protobuf'
import {
  ErasureService,
  type ListPurgesResponse,
  type LogService,
  Permission,
  type ReplicaPurge,
  ReplicaPurgeSchema,
  SenderLogSchema,
} from '@millrace/proto'
import { TOPIC_FIELDS } from '@millrace/record'
import type { Partition, TopicConfig } from '@millrace/topics'
import { toMillraceError } from '../../base/support/connect-error.ts'
import { findTopic } from '../../core/catalogue/topic-lookup.ts'
import { confirmLeadership } from '../../core/cluster/leader-confirmation.ts'
import type { Handler } from '../../core/cluster/node-call.ts'
import { localPartitions } from '../contract/replica-bytes.ts'
import { topicOfErasure } from './erase.ts'

type NodeAnswer = Pick<ListPurgesResponse, 'replicas' | 'senders'> & { readonly node: number }

export const describeErasure: Handler<typeof LogService.method.describeErasure> = async (
  context,
  request,
  { access, signal, deadline },
) => {
  const { name, id, partitions, config } = await topicOfErasure(context, request.topic, request.key)
  const ask = async (node: number): Promise<NodeAnswer> => {
    const placed = partitions.filter(({ replicas }) => replicas.some(replica => replica.node === node))
    try {
      const question = { topic: name, topicId: BigInt(id), key: request.key, node }
      const { replicas, senders } = await context.call(ErasureService.method.listPurges, question, { signal, deadline })
      const running = new Set(replicas.map(({ partition }) => partition))
      const missing = placed.flatMap(({ partition }) =>
        running.has(partition) ? [] : assumedPending(partition, 'the replica does not run'),
      )
      return { node, replicas: [...replicas, ...missing], senders }
    } catch (error) {
      const reason = `the node does not answer: ${toMillraceError(error).message}`
      // An unresponsive cluster member may still have files of former replicas of any partition.
      const isMember = context.members.nodes().some(member => member.node === node && !member.departed)
      return {
        node,
        replicas: (isMember ? partitions : placed).map(({ partition }) => assumedPending(partition, reason)),
        senders: placed.length > 0 ? [] : [create(SenderLogSchema)],
      }
    }
  }
  const nodes = [...context.directory.nodes, ...partitions.flatMap(({ replicas }) => replicas)].map(({ node }) => node)
  const answers = await Promise.all(Array.from(new Set(nodes), ask))
  const all = answers.flatMap(({ node, replicas }) => replicas.map(replica => ({ ...replica, node })))
  const eraseTime =
    request.time ?? all.reduce((newest, { eraseTime = 0n }) => (eraseTime > newest ? eraseTime : newest), 0n)
  const timeMs = Number(eraseTime) || Math.max(0, context.topics.timeMs() - forgottenAfterMs(config))
  const senders = answers.flatMap(answer => answer.senders).filter(({ startTime }) => startTime <= timeMs)
  const groups = context.topics.consumers.list().filter(({ topicId }) => topicId === id)
  const shown = (topics: readonly string[]): string[] =>
    [...new Set(topics.map(topic => (access?.may(Permission.KNOW_TOPIC, topic) === false ? '' : topic)))].sort()
  return {
    ...(eraseTime > 0n && { eraseTime }),
    pending: all
      .filter(({ pendingSince }) => pendingSince !== undefined && pendingSince <= timeMs)
      .map(({ partition, node, reason }) => ({ partition, node, reason }))
      .sort((a, b) => a.partition - b.partition || a.node - b.node),
    copies: shown(senders.map(({ topic }) => topic)),
    deadLetters: shown(groups.flatMap(({ deadLetters }) => deadLetters?.topic ?? [])),
    groupsBehind:
      request.time === undefined ? [...new Set(all.flatMap(({ groupsBehind }) => groupsBehind))].sort() : [],
  }
}

export const listPurges: Handler<typeof ErasureService.method.listPurges> = async (context, request) => {
  const { name, id, partitions } = await findTopic(context, request.topic, request.topicId)
  const stored = await context.topics.purger.storedGroups()
  const { own = [], others = [] } = Object.groupBy(localPartitions(context.topics), ({ topic }) =>
    topic === name ? 'own' : 'others',
  )
  const former = partitions
    .filter(({ group, replicas }) => stored.has(group) && !replicas.some(({ node }) => node === context.nodeId))
    .filter(({ partition }) => context.topics.partition(name, partition) === undefined)
    .map(({ partition }) => assumedPending(partition, 'the files of a former replica are not deleted yet'))
  const aside = context.topics.asideFolders.flatMap(({ group, path }) =>
    partitions
      .filter(entry => entry.group === group)
      .map(({ partition }) => assumedPending(partition, `the files of an unfit replica are still in ${path}`)),
  )
  const states = context
    .asideStates()
    .flatMap(path =>
      partitions.map(({ partition }) => assumedPending(partition, `a damaged state is still in ${path}`)),
    )
  const senders = others.flatMap(({ topic, erasures }) => {
    const sinceMs = erasures.copiesSinceMs(id)
    return sinceMs === undefined ? [] : { topic, startTime: BigInt(sinceMs) }
  })
  // Nothing is known about the results in a fork's files.
  const hasFork = context.topics.asideFolders.some(({ isForked }) => isForked)
  return {
    replicas: [
      ...former,
      ...aside,
      ...states,
      ...(await Promise.all(own.map(replica => purgeOf(replica, request.key)))),
    ],
    senders: hasFork ? [...senders, create(SenderLogSchema)] : senders,
  }
}

/**
 * Estimates the minimum age of an erasure whose tombstone has expired. The current tombstone retention may be longer
 * than the one that applied then, so this takes at most the time allowed for a purge.
 */
function forgottenAfterMs({
  tombstoneRetentionMs = TOPIC_FIELDS.tombstoneRetentionMs.fallback,
  eraseWithinMs = TOPIC_FIELDS.eraseWithinMs.fallback,
}: TopicConfig): number {
  return Math.min(tombstoneRetentionMs, eraseWithinMs)
}

async function purgeOf(replica: Partition, key: Uint8Array): Promise<ReplicaPurge> {
  const { partition, erasures } = replica
  try {
    // A follower must have applied the erasure before it may report the purge as finished.
    await confirmLeadership(replica)
    if (replica.core.readRefusal !== undefined) throw replica.core.readRefusal
  } catch (error) {
    return assumedPending(partition, toMillraceError(error).message)
  }
  const { pending } = erasures
  return create(ReplicaPurgeSchema, {
    partition,
    eraseTime: erasures.state.find(key)?.time,
    groupsBehind: [...erasures.groupsBehind(key)],
    ...(pending && { pendingSince: BigInt(pending.sinceMs), reason: pending.reason }),
  })
}

function assumedPending(partition: number, reason: string): ReplicaPurge {
  return create(ReplicaPurgeSchema, { partition, pendingSince: 0n, reason })
}
