/**
 * Committed offsets of Kafka consumer groups. Each is stored in its partition, as the position of the consumer group of
 * the same name. The group coordinator calls each partition's leader.
 */
import { create, type MessageInitShape } from '@bufbuild/protobuf'
import {
  type CommitOffsetsRequestSchema,
  type GroupPosition,
  GroupPositionSchema,
  GroupService,
  Outcome,
} from '@millrace/proto'
import { ERRORS, isErrorCode, MillraceError } from '@millrace/record'
import { performance, sleep } from '@millrace/record/real-timers'
import type { Partition } from '@millrace/topics'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import { errorDetail, toMillraceError } from '../../base/support/connect-error.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import { ledPartition } from '../../core/catalogue/led-partition.ts'
import { knownTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { Handler } from '../../core/cluster/node-call.ts'
import { LEADER_BACKOFF } from '../../core/cluster/not-leader.ts'
import { findGroup } from './group-admin.ts'

type Calls = typeof GroupService.method
type Position = MessageInitShape<typeof GroupPositionSchema>

export const commitOffsets: Handler<Calls['commitOffsets']> = async (
  context,
  { group, term, generation, positions },
) => {
  const commit = async (local: Partition, info: ConsumerGroupInfo, { offset, metadata }: GroupPosition) => {
    const { host, kafkaFetches } = local.groups
    if (offset === undefined) return { isInUse: !(await host.deletePosition(info)) }
    const fence = { term: Number(term), generation }
    const position = { offset: Number(offset), metadata, ...fence }
    return { isOld: !(await host.commit(info, kafkaFetches.mark(position))) }
  }
  return { positions: await inPartitions(context, group, positions, commit) }
}

export const committedOffsets: Handler<Calls['committedOffsets']> = async (context, { group, positions }) => {
  const find = async (local: Partition, info: ConsumerGroupInfo): Promise<Position> => {
    const position = local.groups.host.position(info.id)
    return position === undefined ? {} : { offset: BigInt(position.offset), metadata: position.metadata }
  }
  return { positions: await inPartitions(context, group, positions, find) }
}

type Act = (local: Partition, info: ConsumerGroupInfo, position: GroupPosition) => Promise<Position>

const CONCURRENT_POSITIONS = 256

async function inPartitions(
  context: BrokerContext,
  group: string,
  positions: readonly GroupPosition[],
  act: Act,
): Promise<Position[]> {
  const answers: Position[] = []
  for (let at = 0; at < positions.length; at += CONCURRENT_POSITIONS) {
    if (at > 0) await yieldIfDue()
    const some = positions.slice(at, at + CONCURRENT_POSITIONS)
    const found = await Promise.all(some.map(position => inPartition(context, group, position, act)))
    answers.push(...found.map(position => create(GroupPositionSchema, position)))
  }
  return answers
}

/** Handles one partition and returns its error as data, so that a failure does not affect the other partitions. */
async function inPartition(
  context: BrokerContext,
  group: string,
  position: GroupPosition,
  act: Act,
): Promise<Position> {
  const { topic: name, partition } = position
  try {
    const local = await ledPartition(context, name, partition)
    const { group: info } = await findGroup(context, { topic: name, group })
    return { topic: name, partition, ...(await act(local, info, position)) }
  } catch (error) {
    return { topic: name, partition, error: errorDetail(toMillraceError(error)) }
  }
}

/**
 * The consumer group of an offset commit, and the catalogue term and Kafka rebalance generation that fence off stale
 * commits.
 */
type Commit = Pick<MessageInitShape<typeof CommitOffsetsRequestSchema>, 'group' | 'term' | 'generation'>

/**
 * Commits a consumer group's offsets. A position without an offset is deleted.
 *
 * @returns one result per position, in input order
 */
export function commitPositions(
  context: BrokerContext,
  commit: Commit,
  positions: readonly Position[],
  deadline: number,
): Promise<readonly GroupPosition[]> {
  return askLeaders(context, positions, deadline, (node, asked) =>
    askNode(context, GroupService.method.commitOffsets, node, { ...commit, positions: [...asked] }),
  )
}

/** Fetches a consumer group's committed offsets. A partition without a commit has no offset in the result. */
export function fetchPositions(
  context: BrokerContext,
  group: string,
  positions: readonly Position[],
  deadline: number,
): Promise<readonly GroupPosition[]> {
  return askLeaders(context, positions, deadline, (node, asked) =>
    askNode(context, GroupService.method.committedOffsets, node, { group, positions: [...asked] }),
  )
}

const CALL_MS = 3_000

async function askNode<M extends Calls['commitOffsets'] | Calls['committedOffsets']>(
  { nodeId, call, forwarder, stopping: signal }: BrokerContext,
  method: M,
  node: number,
  request: MessageInitShape<M['input']>,
): Promise<readonly GroupPosition[]> {
  if (node === nodeId) return (await call(method, request)).positions
  const options = { signal, timeoutMs: CALL_MS }
  return (await forwarder.run(node, clients => clients.call(method, request, options))).positions
}

/** Sends one node the offset commit or fetch for a subset of the partitions. */
type Ask = (node: number, positions: readonly GroupPosition[]) => Promise<readonly GroupPosition[]>

/** Calls each partition's leader, batched per node, retrying until all have responded or the deadline passes. */
async function askLeaders(
  context: BrokerContext,
  wanted: readonly Position[],
  deadline: number,
  askOn: Ask,
): Promise<readonly GroupPosition[]> {
  const answers = wanted.map(position => create(GroupPositionSchema, position))
  /** Leader hints from NOT_LEADER errors, by the partition's index in the request. */
  const named = new Map<number, number>()
  let left = answers.map((position, at) => ({ at, position }))
  for (let attempt = 0; ; attempt++) {
    const byNode = Map.groupBy(left, ({ at, position }) => named.get(at) ?? likelyLeader(context, position, attempt))
    const ask = async ([node, asked]: readonly [number, typeof left]): Promise<void> => {
      const positions = asked.map(({ position }) => position)
      const found = await askOn(node, positions).catch((error: unknown) => failed(positions, error))
      for (const [i, { at }] of asked.entries()) {
        answers[at] = found[i]!
        const leader = found[i]?.error?.notLeader?.leaderNode ?? 0
        if (leader > 0) named.set(at, leader)
        else named.delete(at)
      }
    }
    await Promise.all([...byNode].map(ask))
    left = left.filter(({ at }) => mayFollowLeader(answers[at]!))
    const delayMs = Math.min(LEADER_BACKOFF.firstMs * 2 ** attempt, LEADER_BACKOFF.maxMs)
    if (left.length === 0 || context.stopping.aborted || performance.now() + delayMs > deadline) return answers
    await sleep(delayMs)
  }
}

/** The known leader of a partition or else its replicas in rotation, which redirect to the leader. */
function likelyLeader({ topics, nodeId }: BrokerContext, { topic, partition }: GroupPosition, attempt: number): number {
  const info = knownTopic(topics, topic)?.partitions[partition]
  if (info === undefined) return nodeId
  const leader = topics.leaderOf(topic, partition)
  return leader > 0 ? leader : (info.replicas[attempt % info.replicas.length]?.node ?? nodeId)
}

function failed(positions: readonly GroupPosition[], reason: unknown): readonly GroupPosition[] {
  const error = errorDetail(toMillraceError(reason))
  return positions.map(({ topic, partition }) => create(GroupPositionSchema, { topic, partition, error }))
}

function mayFollowLeader({ error }: GroupPosition): boolean {
  if (error === undefined || error.outcome !== Outcome.NOT_STORED || !isErrorCode(error.code)) return false
  return ERRORS[error.code].otherNodeMayHelp
}

/** Rebuilds the error that a partition's leader reported for a consumer group's offset, if any. */
export function positionError({ error }: GroupPosition): MillraceError | undefined {
  if (error === undefined) return undefined
  return new MillraceError(isErrorCode(error.code) ? error.code : 'INTERNAL', error.message)
}
