/** Finds topics and partitions by name. Catches up with the catalogue first if this node does not know the topic. */
import { MillraceError, validateTopicName } from '@millrace/record'
import { performance, sleep } from '@millrace/record/real-timers'
import type { Partition, TopicInfo, Topics } from '@millrace/topics'
import { within } from '../../base/support/timing.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { ANSWER_MS } from '../cluster/node-call.ts'

type LookupContext = Pick<BrokerContext, 'topics' | 'nodeId' | 'stopping'>

/** How long this node tries to catch up with the catalogue. */
const CATCH_UP_MS = 5_000
/** Timeout of one catch-up attempt. It is short because a leader change requires a new request. */
const ATTEMPT_MS = 1_000
const PAUSE_MS = 50
const LINEAGE_MS = 1_500

/**
 * Looks up a topic in the catalogue. Finds every topic whose creation any node acknowledged before this call.
 *
 * @param id the expected topic id; 0 accepts any topic of this name
 * @param partition a partition that the caller expects; the node catches up if it does not know it. `all` always
 * catches up, so that no newly added partition is omitted
 * @throws MillraceError INVALID_NAME; UNKNOWN_TOPIC; TOPIC_REPLACED; NO_LEADER if this node cannot catch up
 */
export async function findTopic(
  context: LookupContext,
  name: string,
  id: bigint = 0n,
  partition: number | 'all' = 0,
): Promise<TopicInfo> {
  const { topics } = context
  validateTopicName(name)
  if (!topics.knowsLineage && !(await awaitLineage(context))) await catchUp(context)
  if (partition !== 'all') {
    const known = knownTopic(topics, name)
    // Topic ids and partition counts only grow: if either is lower than expected, the local catalogue is stale.
    if (known !== undefined && known.id >= id && partition < known.partitions.length) return withId(known, id)
  }
  await catchUp(context)
  return withId(topics.describe(name), id)
}

/** Looks up a topic like {@link findTopic}, but an UNKNOWN_TOPIC error names the given remedy. */
export function findTopicOrAdvise(context: LookupContext, name: string, remedy: string): Promise<TopicInfo> {
  return findTopic(context, name).catch((error: unknown) => {
    if (!(error instanceof MillraceError && error.code === 'UNKNOWN_TOPIC')) throw error
    throw new MillraceError(error.code, `there is no topic ${name}; ${remedy}`, {
      cause: error,
      details: error.details,
    })
  })
}

function withId(topic: TopicInfo, id: bigint): TopicInfo {
  if (id === 0n || BigInt(topic.id) === id) return topic
  throw topicReplaced(topic.name, { id: Number(id), now: topic.id })
}

/** The error for a position in a deleted topic, if another topic has its name now. */
export function topicReplaced(name: string, ids: { readonly id: number; readonly now: number }): MillraceError {
  return new MillraceError(
    'TOPIC_REPLACED',
    `topic ${name} was deleted and created again, or restored to an earlier state: positions in the old one are not valid in the new one. Read from "earliest" to get all that it holds`,
    { details: { topic: name, topicId: ids.id, newTopicId: ids.now } },
  )
}

/**
 * Makes TOPIC_REPLACED retryable if the cause was that this node's stale catalogue resolved the name to the deleted
 * topic.
 *
 * @param nextTopicId the local catalogue's next topic id when the request arrived
 */
export function retryableIfBehind(error: unknown, nextTopicId: number): unknown {
  if (!(error instanceof MillraceError && error.code === 'TOPIC_REPLACED')) return error
  const { details, outcome } = error
  if (!(Number(details.newTopicId) >= nextTopicId)) return error
  const message = `this node had not heard that topic ${details.topic} was deleted and created again; try again`
  return new MillraceError('REPLICA_BEHIND', message, { cause: error, outcome })
}

/**
 * Resolves when this node's catalogue has everything that was committed before the call.
 *
 * @param callDeadline shortens the wait, so that the error still reaches the caller
 * @throws MillraceError NO_LEADER after 5 s; SHUTTING_DOWN
 */
export async function catchUp(
  { topics, stopping, nodeId }: LookupContext,
  callDeadline: number = Number.POSITIVE_INFINITY,
): Promise<void> {
  const deadline = Math.min(performance.now() + CATCH_UP_MS, callDeadline - ANSWER_MS)
  const attemptMs = (): number => Math.min(ATTEMPT_MS, Math.max(PAUSE_MS, deadline - performance.now()))
  while (!(await within(attemptMs(), topics.waitCatalogue()))) {
    if (stopping.aborted) throw new MillraceError('SHUTTING_DOWN', `node ${nodeId} is stopping`)
    if (performance.now() + PAUSE_MS > deadline) {
      throw new MillraceError('NO_LEADER', 'the catalogue has no leader that this node can ask; try again')
    }
    await sleep(PAUSE_MS, stopping)
  }
}

/**
 * Waits until this node knows the cluster's history of restores and recoveries, and returns whether it does. Times out
 * before the SDK would fail over to another node.
 */
export async function awaitLineage({ topics, stopping }: LookupContext): Promise<boolean> {
  const deadline = performance.now() + LINEAGE_MS
  while (!topics.knowsLineage && !stopping.aborted && performance.now() < deadline) await sleep(10, stopping)
  return topics.knowsLineage
}

/** The topic as this node's replica of the catalogue has it. */
export function knownTopic(topics: Topics, name: string): TopicInfo | undefined {
  try {
    return topics.describe(name)
  } catch (error) {
    // An unknown topic is not an error here, because the local catalogue may be stale.
    if (error instanceof MillraceError && error.code === 'UNKNOWN_TOPIC') return undefined
    throw error
  }
}

/** @throws MillraceError UNKNOWN_PARTITION naming the valid range */
export function checkPartition(topic: TopicInfo, partition: number): void {
  if (Number.isInteger(partition) && partition >= 0 && partition < topic.partitions.length) return
  throw new MillraceError(
    'UNKNOWN_PARTITION',
    `topic ${topic.name} has partitions 0 to ${topic.partitions.length - 1}, not ${partition}`,
    { details: { topic: topic.name, partition, partitions: topic.partitions.length } },
  )
}

/**
 * Whether the catalogue still places this replica on this node. A replica being moved away soon stops receiving
 * records.
 */
export function isPlacedHere(
  { topics, nodeId }: Pick<LookupContext, 'topics' | 'nodeId'>,
  partition: Partition,
): boolean {
  const topic = knownTopic(topics, partition.topic)
  // Treat a deleted topic's replica as still placed, so that it reports its own, more precise error.
  if (topic === undefined) return true
  return topic.partitions[partition.partition]?.replicas.some(({ node }) => node === nodeId) ?? false
}

/** Whether a local replica has the partition's records and keeps receiving them: it is neither arriving nor leaving. */
export function isSettledHere(context: Pick<LookupContext, 'topics' | 'nodeId'>, partition: Partition): boolean {
  return partition.core.hasJoined && isPlacedHere(context, partition)
}

/** How long the replica of a new topic may take to open. */
const OPEN_WAIT_MS = 2_000

/**
 * This node's replica, or undefined if it has none. Waits up to 2 s for a replica that is placed here and not open yet.
 *
 * A leader is returned only once the node has caught up with the catalogue after its start. A replica may need no other
 * node to lead, and would otherwise acknowledge records in a topic that was deleted while the node was down.
 *
 * @throws MillraceError UNKNOWN_TOPIC, TOPIC_REPLACED if the topic was deleted since it was looked up; NO_LEADER
 */
export async function localPartition(
  context: LookupContext,
  topic: TopicInfo,
  partition: number,
): Promise<Partition | undefined> {
  const { topics, nodeId, stopping } = context
  const placedHere = topic.partitions[partition]?.replicas.some(replica => replica.node === nodeId) ?? false
  for (let waitedMs = 0; ; waitedMs += 10) {
    const { id } = topics.describe(topic.name)
    if (id !== topic.id) throw topicReplaced(topic.name, { id: topic.id, now: id })
    const found = topics.partition(topic.name, partition)
    if (found?.core.leading === true && !topics.hasCaughtUp) await catchUp(context)
    else if (found !== undefined || !placedHere || waitedMs >= OPEN_WAIT_MS || stopping.aborted) return found
    else await sleep(10)
  }
}
