/** Handles OffsetFetch. As in the SDK, each topic's offsets require permission for that topic. */
import { type APIS, KafkaError } from '@millrace/kafka'
import { type GroupPosition, Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import { findTopic } from '../../../core/catalogue/topic-lookup.ts'
import { fetchPositions } from '../../../features/groups/committed-offsets.ts'
import { refusalOf, storedTopics } from '../groups/group-rights.ts'
import { GrowingAnswer } from '../groups/growing-answer.ts'
import { isAbsent, lookupError, POSITIONS_LIMIT_MS, piecesOf } from '../groups/positions.ts'
import type { HandlerOf, KafkaCall } from '../kafka-call.ts'
import { coordinatorError } from '../kafka-error.ts'
import { mapRequestItems } from './request-items.ts'

/** OffsetFetch version from which one request may cover several consumer groups. */
const GROUPS_VERSION = 8
/** The offset value that tells a Kafka client that nothing is committed, so that it applies its own reset policy. */
const NO_OFFSET = -1
/** Estimated memory of one committed offset, excluding its metadata. */
const POSITION_BYTES = 64
const CONCURRENT_TOPICS = 4

interface AskedTopic {
  readonly name: string
  readonly partitionIndexes: readonly number[]
}

interface PositionAnswer {
  readonly partitionIndex: number
  readonly committedOffset: number
  readonly metadata: string
  readonly errorCode: KafkaError
  /** Whether an offset is committed; not sent to the client. Needed because -1 can itself be committed. */
  readonly isStored?: boolean
}

/** State of the offset lookup for one consumer group. */
interface Lookup {
  readonly call: KafkaCall
  readonly group: string
  readonly size: GrowingAnswer
  /** Group-level error. Once it is set, no further offsets are looked up. */
  error: KafkaError | undefined
}

export const offsetFetch: HandlerOf<typeof APIS.offsetFetch> = async (call, { groupId, topics, groups }) => {
  const size = new GrowingAnswer(call)
  if (call.version < GROUPS_VERSION) return await positionsOf(call, groupId, topics, size)
  // A consumer group that is named several times is answered once.
  const byName = [...Map.groupBy(groups, group => group.groupId)]
  const found = await mapRequestItems(call, byName, 1, async ([name, entries]) => {
    const asked = entries.some(entry => entry.topics === null) ? null : entries.flatMap(entry => entry.topics ?? [])
    return { groupId: name, ...(await positionsOf(call, name, asked, size)) }
  })
  return { errorCode: KafkaError.NONE, groups: found }
}

/** @param topics null selects all topics in which the consumer group has offsets and that the caller may consume */
async function positionsOf(call: KafkaCall, group: string, topics: readonly AskedTopic[] | null, size: GrowingAnswer) {
  const lookup: Lookup = { call, group, size, error: refusalOf(call, group) }
  const asked = topics === null ? await openTopics(lookup) : merged(topics)
  const deadline = performance.now() + POSITIONS_LIMIT_MS
  const found = await mapRequestItems(call, asked, CONCURRENT_TOPICS, async topic => {
    const partitions = await positionsIn(lookup, topic, deadline)
    const said = topics === null ? partitions.filter(saysSomething) : partitions
    return topics === null && said.length === 0 ? [] : [{ name: topic.name, partitions: said }]
  })
  // A group-level error is not repeated for partitions that the request did not name.
  const isAnswered = topics !== null || lookup.error === undefined
  return { errorCode: lookup.error ?? KafkaError.NONE, topics: isAnswered ? found.flat() : [] }
}

function saysSomething({ isStored, errorCode }: PositionAnswer): boolean {
  return isStored === true || errorCode !== KafkaError.NONE
}

/** Merges the partition lists of topics that an OffsetFetch names more than once. */
function merged(topics: readonly AskedTopic[]): readonly AskedTopic[] {
  return Array.from(
    Map.groupBy(topics, ({ name }) => name),
    ([name, entries]) => ({ name, partitionIndexes: entries.flatMap(({ partitionIndexes }) => partitionIndexes) }),
  )
}

async function openTopics({ call, group, error }: Lookup): Promise<readonly AskedTopic[]> {
  if (error !== undefined) return []
  const found = await mapRequestItems(call, storedTopics(call, group), 1, ({ name, partitions }) => {
    if (!call.access.may(Permission.CONSUME, name, group)) return []
    return [{ name, partitionIndexes: partitions.map(({ partition }) => partition) }]
  })
  return found.flat()
}

async function positionsIn(lookup: Lookup, asked: AskedTopic, deadline: number): Promise<readonly PositionAnswer[]> {
  const { call, group, size } = lookup
  const { name: topic, partitionIndexes } = asked
  const refusal = lookup.error ?? (await topicRefusal(call, topic, group))
  const pieces = await mapRequestItems(call, piecesOf([...new Set(partitionIndexes)]), 1, async piece => {
    const refused = (errorCode: KafkaError): readonly PositionAnswer[] =>
      piece.map(partitionIndex => ({ partitionIndex, committedOffset: NO_OFFSET, metadata: '', errorCode }))
    const known = refusal ?? lookup.error
    const places = piece.map(partition => ({ topic, partition }))
    const answers =
      known === undefined
        ? (await fetchPositions(call.node.context, group, places, deadline)).map(answerOf)
        : refused(known)
    // Raise the error to group level: the Java consumer treats any partition error except an authorisation failure as
    // fatal.
    if (answers.some(({ errorCode }) => errorCode === KafkaError.COORDINATOR_NOT_AVAILABLE))
      lookup.error ??= KafkaError.COORDINATOR_LOAD_IN_PROGRESS
    if (size.add(answers.reduce((sum, { metadata }) => sum + POSITION_BYTES + metadata.length, 0))) return answers
    lookup.error ??= KafkaError.COORDINATOR_LOAD_IN_PROGRESS
    return refused(lookup.error)
  })
  return pieces.flat()
}

/**
 * Returns the Kafka error code for an OffsetFetch of this topic, or undefined if its committed offsets can be looked
 * up. A missing topic yields `NONE`, so that a consumer can wait for its creation.
 */
async function topicRefusal(
  { access, node }: KafkaCall,
  topic: string,
  group: string,
): Promise<KafkaError | undefined> {
  try {
    access.require(Permission.CONSUME, topic, group)
    await findTopic(node.context, topic)
    return undefined
  } catch (error) {
    return error instanceof MillraceError && isAbsent(error) ? KafkaError.NONE : coordinatorError(error, 'topic')
  }
}

function answerOf(position: GroupPosition): PositionAnswer {
  const error = lookupError(position)
  return {
    partitionIndex: position.partition,
    committedOffset: Number(position.offset ?? NO_OFFSET),
    metadata: position.metadata,
    isStored: position.offset !== undefined,
    errorCode: error === undefined ? KafkaError.NONE : coordinatorError(error, 'topic'),
  }
}
