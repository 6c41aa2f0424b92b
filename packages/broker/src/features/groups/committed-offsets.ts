/**
 * Positions of Kafka groups, which stand in the partitions: a group of the same name there has done the records below. The
 * node that coordinates a group asks the leader of each partition.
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
import { giveWay } from '../../base/support/give-way.ts'
import { ledPartition } from '../../core/catalogue/led-partition.ts'
import { knownTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { Handler } from '../../core/cluster/node-call.ts'
import { LEADER_WAITS } from '../../core/cluster/not-leader.ts'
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

const POSITIONS_AT_ONCE = 256

async function inPartitions(
  context: BrokerContext,
  group: string,
  positions: readonly GroupPosition[],
  act: Act,
): Promise<Position[]> {
  const answers: Position[] = []
  for (let at = 0; at < positions.length; at += POSITIONS_AT_ONCE) {
    if (at > 0) await giveWay()
    const some = positions.slice(at, at + POSITIONS_AT_ONCE)
    const found = await Promise.all(some.map(position => inPartition(context, group, position, act)))
    answers.push(...found.map(position => create(GroupPositionSchema, position)))
  }
  return answers
}

/** What happens in one partition does not keep the others from an answer. */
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

/** Who commits, and for which group. */
type Commit = Pick<MessageInitShape<typeof CommitOffsetsRequestSchema>, 'group' | 'term' | 'generation'>

/**
 * Keeps how far members of a group are. A position without an offset is deleted.
 *
 * @returns an answer for each position, in their order
 */
export function keepPositions(
  context: BrokerContext,
  commit: Commit,
  positions: readonly Position[],
  deadline: number,
): Promise<readonly GroupPosition[]> {
  return askLeaders(context, positions, deadline, (node, asked) =>
    askNode(context, GroupService.method.commitOffsets, node, { ...commit, positions: [...asked] }),
  )
}

/** How far a group is, for each of the partitions. One in which it has no position has no offset. */
export function askPositions(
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

/** Asks a node for some of the positions. */
type Ask = (node: number, positions: readonly GroupPosition[]) => Promise<readonly GroupPosition[]>

/** Asks the leader of each partition, with one call for each node, until all of them have answered or the time is over. */
async function askLeaders(
  context: BrokerContext,
  wanted: readonly Position[],
  deadline: number,
  askOn: Ask,
): Promise<readonly GroupPosition[]> {
  const answers = wanted.map(position => create(GroupPositionSchema, position))
  /** Nodes that were named as leaders by others. */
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
    const delayMs = Math.min(LEADER_WAITS.firstMs * 2 ** attempt, LEADER_WAITS.maxMs)
    if (left.length === 0 || context.stopping.aborted || performance.now() + delayMs > deadline) return answers
    await sleep(delayMs)
  }
}

/** Without a replica here nobody is known to lead: the others name the leader. */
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

/** The error of a position, as it was thrown on the node that was asked. */
export function positionError({ error }: GroupPosition): MillraceError | undefined {
  if (error === undefined) return undefined
  return new MillraceError(isErrorCode(error.code) ? error.code : 'INTERNAL', error.message)
}
