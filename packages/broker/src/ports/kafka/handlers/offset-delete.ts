/**
 * Handles OffsetDelete. Deleting a consumer group's last offset in a topic also deletes the Millrace group there, which
 * would otherwise count all records as lag.
 */
import { type APIS, CONSUMER_PROTOCOL, KafkaError } from '@millrace/kafka'
import { type GroupPosition, GroupService, Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { TopicInfo } from '@millrace/topics'
import { findTopic } from '../../../core/catalogue/topic-lookup.ts'
import { commitPositions, fetchPositions } from '../../../features/groups/committed-offsets.ts'
import { isStored, refusalOf, visibleGroup } from '../groups/group-rights.ts'
import { lookupError, POSITIONS_LIMIT_MS, piecesOf } from '../groups/positions.ts'
import type { HandlerOf, KafkaCall } from '../kafka-call.ts'
import { coordinatorError } from '../kafka-error.ts'
import { mapRequestItems } from './request-items.ts'

const { KNOW_TOPIC, MANAGE } = Permission
const CONCURRENT_TOPICS = 4

interface Deletion {
  readonly call: KafkaCall
  readonly group: string
  readonly deadline: number
}

/** Returns the result code of one partition. */
type CodeOf = (partition: number) => KafkaError

export const offsetDelete: HandlerOf<typeof APIS.offsetDelete> = async (call, { groupId: group, topics }) => {
  const refusal = refusalOf(call, group, MANAGE) ?? groupRefusal(call, group)
  if (refusal !== undefined) return { errorCode: refusal }
  const deletion = { call, group, deadline: performance.now() + POSITIONS_LIMIT_MS }
  // A topic or partition that is named again is answered once.
  const byName = [...Map.groupBy(topics, ({ name }) => name)]
  const answers = await mapRequestItems(call, byName, CONCURRENT_TOPICS, async ([name, entries]) => {
    const asked = new Set(entries.flatMap(({ partitions }) => partitions.map(({ partitionIndex }) => partitionIndex)))
    const codeOf = await deleteIn(deletion, name, asked)
    const partitions = Array.from(asked, partitionIndex => ({ partitionIndex, errorCode: codeOf(partitionIndex) }))
    return { name, partitions }
  })
  // Report transient failures at the top level: clients retry only group-level errors.
  const { COORDINATOR_NOT_AVAILABLE: later } = KafkaError
  const hasToWait = answers.some(({ partitions }) => partitions.some(({ errorCode }) => errorCode === later))
  return hasToWait ? { errorCode: later } : { errorCode: KafkaError.NONE, topics: answers }
}

function groupRefusal(call: KafkaCall, group: string): KafkaError | undefined {
  const { classic } = visibleGroup(call, KNOW_TOPIC, group)
  if (classic.isEmpty) return isStored(call, group) ? undefined : KafkaError.GROUP_ID_NOT_FOUND
  // The subscriptions of members with a non-consumer protocol are unknown, so refuse the deletion.
  const isUnknown = classic.members.some(({ request }) => request.protocolType !== CONSUMER_PROTOCOL)
  return isUnknown ? KafkaError.NON_EMPTY_GROUP : undefined
}

async function deleteIn(deletion: Deletion, name: string, asked: ReadonlySet<number>): Promise<CodeOf> {
  const { access, node } = deletion.call
  try {
    access.require(MANAGE, name, deletion.group)
    const topic = await findTopic(node.context, name)
    const isRead = node.coordinator.find(deletion.group).membersReading(name).length > 0
    const codeOf = isRead ? () => KafkaError.GROUP_SUBSCRIBED_TO_TOPIC : await deletePositions(deletion, topic, asked)
    return partition => (partition in topic.partitions ? codeOf(partition) : KafkaError.UNKNOWN_TOPIC_OR_PARTITION)
  } catch (error) {
    if (error instanceof MillraceError && error.code === 'UNSUPPORTED') node.logWaiting(error.message)
    const code = coordinatorError(error, 'topic')
    return () => (code === KafkaError.INVALID_TOPIC_EXCEPTION ? KafkaError.UNKNOWN_TOPIC_OR_PARTITION : code)
  }
}

async function deletePositions(deletion: Deletion, topic: TopicInfo, asked: ReadonlySet<number>): Promise<CodeOf> {
  const { call, group, deadline } = deletion
  const { access, node } = call
  const { context } = node
  const places = topic.partitions.map(({ partition }) => ({ topic: topic.name, partition }))
  const wanted = places.filter(({ partition }) => asked.has(partition))
  if (wanted.length === 0 || context.topics.consumers.find(topic.id, group) === undefined) return () => KafkaError.NONE
  context.topics.consumers.kafka.assertDeletablePositions()
  const deleted = await mapRequestItems(call, piecesOf(wanted), 1, piece =>
    commitPositions(context, { group }, piece, deadline),
  )
  const codes = new Map(deleted.flat().map(position => [position.partition, codeOfDeleted(position)]))
  if ([...codes.values()].every(code => code === KafkaError.NONE) && !(await hasPosition(deletion, places)))
    await context.call(GroupService.method.deleteGroup, { topic: topic.name, group }, { access })
  return partition => codes.get(partition)!
}

function codeOfDeleted(position: GroupPosition): KafkaError {
  if (position.isInUse) return KafkaError.GROUP_SUBSCRIBED_TO_TOPIC
  const error = lookupError(position)
  return error === undefined ? KafkaError.NONE : coordinatorError(error, 'topic')
}

/** Whether any partition has a committed offset. An unresponsive partition is assumed to have one. */
async function hasPosition(
  { call, group, deadline }: Deletion,
  places: readonly { readonly topic: string; readonly partition: number }[],
): Promise<boolean> {
  for (const piece of piecesOf(places)) {
    const positions = await fetchPositions(call.node.context, group, piece, deadline)
    if (positions.some(({ offset, error }) => offset !== undefined || error !== undefined)) return true
  }
  return false
}
