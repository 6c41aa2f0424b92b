/**
 * Handles OffsetCommit. Offsets are stored in the partitions, under the Millrace consumer group of the same name, so
 * SDK workers resume where Kafka consumers stopped, and vice versa.
 */
import { type APIS, KafkaError, type MessageOf } from '@millrace/kafka'
import { type GroupPosition, Permission } from '@millrace/proto'
import { performance } from '@millrace/record/real-timers'
import { yieldIfDue } from '../../../base/support/yield-if-due.ts'
import { commitPositions, positionError } from '../../../features/groups/committed-offsets.ts'
import { forbiddenTopic, groupOfMember, refusalOf } from '../groups/group-rights.ts'
import { useGroup } from '../groups/group-use.ts'
import { BATCH_POSITIONS, ByPartition, POSITIONS_LIMIT_MS, piecesOf } from '../groups/positions.ts'
import type { HandlerOf, KafkaCall } from '../kafka-call.ts'
import { coordinatorError } from '../kafka-error.ts'
import { mapRequestItems } from './request-items.ts'

type CommitRequest = MessageOf<typeof APIS.offsetCommit.request>
type CommittedTopic = CommitRequest['topics'][number]

const METADATA_BYTES_MAX = 4_096
const CONCURRENT_TOPICS = 16

export const offsetCommit: HandlerOf<typeof APIS.offsetCommit> = async (call, request) => {
  const refusal = refusalOf(call, request.groupId) ?? memberRefusal(call, request)
  const codes = refusal === undefined ? await keep(call, request) : undefined
  return {
    topics: await mapRequestItems(call, request.topics, 1, ({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => {
        const errorCode = refusal ?? codes?.get(name, partitionIndex) ?? KafkaError.UNKNOWN_SERVER_ERROR
        return { partitionIndex, errorCode }
      }),
    })),
  }
}

function memberRefusal(call: KafkaCall, request: CommitRequest): KafkaError | undefined {
  const { groupId, memberId, groupInstanceId: instanceId, generationIdOrMemberEpoch: generation } = request
  const { classic } = groupOfMember(call, groupId, memberId)
  return classic.checkCommit({ memberId, instanceId, generation }, performance.now()) || undefined
}

/** Stores the offsets of an OffsetCommit. Must be called in request order, which is preserved per member. */
async function keep(call: KafkaCall, request: CommitRequest): Promise<ByPartition<KafkaError>> {
  const { groupId: group, memberId, generationIdOrMemberEpoch: own, topics } = request
  const { coordinator, context } = call.node
  const { term, generation } = coordinator.fenceOf(own)
  const closed = forbiddenTopic(call, Permission.CONSUME, coordinator.find(group))
  const turn = coordinator.commits.take(`${group}/${memberId}`)
  try {
    const codes = new ByPartition<KafkaError>()
    const refusals = await mapRequestItems(call, topics, CONCURRENT_TOPICS, ({ name }) =>
      prepare(call, name, group, closed),
    )
    const positions = await positionsIn(topics, refusals, codes)
    await turn.before
    const commit = { group, term: BigInt(term), generation }
    const deadline = performance.now() + POSITIONS_LIMIT_MS
    await mapRequestItems(call, piecesOf(positions), 1, async piece => {
      for (const position of await commitPositions(context, commit, piece, deadline))
        codes.set(position.topic, position.partition, codeOf(position))
    })
    if (own < 0 && coordinator.term === term) {
      const kept = positions.filter(({ topic, partition }) => codes.get(topic, partition) === KafkaError.NONE)
      coordinator.standalone.noteCommit(call, group, kept, performance.now())
    }
    return codes
  } finally {
    turn.end()
  }
}

/**
 * Authorises an offset commit and creates the consumer group in the topic.
 *
 * @param closed another topic of the group that the caller may not consume; if given, the commit fails group
 * authorisation
 * @returns an error code if no offset can be committed in this topic
 */
async function prepare(
  { access, node }: KafkaCall,
  topic: string,
  group: string,
  closed: string | undefined,
): Promise<KafkaError | undefined> {
  let subject: 'topic' | 'group' = 'topic'
  try {
    access.require(Permission.CONSUME, topic, group)
    subject = 'group'
    if (closed !== undefined) access.require(Permission.CONSUME, closed, group)
    await useGroup(node, topic, group)
    return undefined
  } catch (error) {
    return coordinatorError(error, subject)
  }
}

/** Collects the last valid offset of each partition, and records error codes for the rejected ones. */
async function positionsIn(
  topics: readonly CommittedTopic[],
  refusals: readonly (KafkaError | undefined)[],
  codes: ByPartition<KafkaError>,
) {
  const positions = new ByPartition<{ topic: string; partition: number; offset: bigint; metadata: string }>()
  let count = 0
  for (const [at, { name: topic, partitions }] of topics.entries())
    for (const { partitionIndex: partition, committedOffset, committedMetadata } of partitions) {
      if (++count % BATCH_POSITIONS === 0) await yieldIfDue()
      const metadata = committedMetadata ?? ''
      const isTooLarge = Buffer.byteLength(metadata) > METADATA_BYTES_MAX
      const refusal = refusals[at] ?? (isTooLarge ? KafkaError.OFFSET_METADATA_TOO_LARGE : undefined)
      if (refusal !== undefined) codes.set(topic, partition, refusal)
      else positions.set(topic, partition, { topic, partition, offset: storable(committedOffset), metadata })
    }
  return positions.values()
}

/** Clamps an offset to 2^53 - 1: as a JavaScript number, the largest int64 rounds up and would overflow. */
function storable(offset: number): bigint {
  return BigInt(Math.min(offset, Number.MAX_SAFE_INTEGER))
}

function codeOf(position: GroupPosition): KafkaError {
  if (position.isOld) return KafkaError.ILLEGAL_GENERATION
  const error = positionError(position)
  return error === undefined ? KafkaError.NONE : coordinatorError(error, 'topic')
}
