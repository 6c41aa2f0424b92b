/** Members of groups: they join, agree on what each of them reads, and say that they are alive. */
import { type APIS, type JoinAnswer, type JoinRequest, KafkaError, type SyncAnswer } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import { claimOfJoin, claimOfSync } from '../groups/claims.ts'
import { GROUP_LIMITS } from '../groups/group-limits.ts'
import { groupOfMember, refusalOf, requireGroup, visibleGroup } from '../groups/group-rights.ts'
import type { HandlerOf, KafkaCall } from '../kafka-call.ts'
import { coordinatorError, KafkaRefusal } from '../kafka-error.ts'
import { SMALL_ANSWER_BYTES } from '../request-room.ts'
import { mapInPieces } from './in-pieces.ts'

/** Since when a new member is told its id before it joins. */
const ID_VERSION = 4
/** Since when the protocol's type is said, and null where there is none. */
const TYPE_VERSION = 7
/** Since when a leader can be told that the partitions are divided already. */
const SKIP_VERSION = 9
const SESSION_MS = { min: 100, max: 1_800_000 } as const

export const joinGroup: HandlerOf<typeof APIS.joinGroup> = async (call, request) => {
  const { groupId, memberId, sessionTimeoutMs, rebalanceTimeoutMs } = request
  const refused = (errorCode: KafkaError) => {
    return { errorCode, memberId, protocolName: call.version < TYPE_VERSION ? '' : null }
  }
  const isSession = sessionTimeoutMs >= SESSION_MS.min && sessionTimeoutMs <= SESSION_MS.max
  const refusal = refusalOf(call, groupId) ?? (isSession ? undefined : KafkaError.INVALID_SESSION_TIMEOUT)
  if (refusal !== undefined) return refused(refusal)
  const answer = await join(call, groupId, {
    memberId,
    instanceId: request.groupInstanceId,
    // A copy: a slice would keep the whole text.
    clientId: Buffer.from(call.clientId.slice(0, GROUP_LIMITS.clientIdCharactersMax)).toString(),
    address: call.access.address,
    sessionTimeoutMs,
    rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? sessionTimeoutMs : rebalanceTimeoutMs,
    protocolType: request.protocolType,
    protocols: request.protocols,
    needsId: call.version >= ID_VERSION,
    maySkipAssignment: call.version >= SKIP_VERSION,
  }).catch((error: unknown) => codeOf(call, groupId, error))
  if (typeof answer === 'number') return refused(answer)
  const { error, generation, protocolType, protocol, leader, skipAssignment, members } = answer
  const bytes = members.reduce(
    (sum, { memberId: id, instanceId, metadata }) => sum + id.length + (instanceId?.length ?? 0) + metadata.length,
    0,
  )
  if (!takesRoom(call, bytes)) return refused(KafkaError.COORDINATOR_NOT_AVAILABLE)
  return {
    errorCode: error,
    generationId: generation,
    protocolType,
    protocolName: protocol,
    leader,
    skipAssignment,
    memberId: answer.memberId,
    members: members.map(({ instanceId, ...member }) => ({ ...member, groupInstanceId: instanceId })),
  }
}

async function join(call: KafkaCall, name: string, request: JoinRequest): Promise<JoinAnswer | KafkaError> {
  const { access, node } = call
  const claim = await claimOfJoin(access, request)
  return await askGroup<JoinAnswer>(call, name, tell => {
    const group = node.coordinator.open(name)
    requireGroup(call, Permission.CONSUME, group)
    group.join(request, claim, performance.now(), tell)
  })
}

export const syncGroup: HandlerOf<typeof APIS.syncGroup> = async (call, request) => {
  const { groupId, memberId, generationId: generation, groupInstanceId: instanceId, assignments } = request
  const refusal = refusalOf(call, groupId)
  if (refusal !== undefined) return { errorCode: refusal }
  const { protocolType, protocolName: protocol } = request
  const syncing = { memberId, instanceId, generation, protocolType, protocol, assignments }
  try {
    // A generation has one type, and the request counts only for its own generation.
    const { classic } = visibleGroup(call, Permission.CONSUME, groupId)
    const claim = await claimOfSync(call.access, classic.protocolType, syncing)
    const answer = await askGroup<SyncAnswer>(call, groupId, tell =>
      groupOfMember(call, groupId, memberId).sync(syncing, claim, performance.now(), tell),
    )
    if (typeof answer === 'number') return { errorCode: answer }
    const { error, assignment } = answer
    if (!takesRoom(call, assignment.length)) return { errorCode: KafkaError.COORDINATOR_NOT_AVAILABLE }
    return { errorCode: error, protocolType: answer.protocolType, protocolName: answer.protocol, assignment }
  } catch (error) {
    return { errorCode: codeOf(call, groupId, error) }
  }
}

/** For an answer that a small request can ask for again and again. Spare room, so that fetches cannot keep a group from forming. */
function takesRoom({ access, room }: KafkaCall, bytes: number): boolean {
  if (bytes <= SMALL_ANSWER_BYTES) return true
  if (!access.held.hasSpareRoom('answer', bytes)) return false
  room?.countAnswer(bytes)
  return true
}

/** Waits for an answer of the group. The identity may be revoked meanwhile, or another node may coordinate. */
async function askGroup<A>(
  call: KafkaCall,
  group: string,
  ask: (tell: (answer: A) => void) => void,
): Promise<A | KafkaError> {
  const { signal } = call
  const refusal = refusalOf(call, group) ?? (signal.aborted ? KafkaError.NOT_COORDINATOR : undefined)
  if (refusal !== undefined) return refusal
  const { promise, resolve } = Promise.withResolvers<A | KafkaError>()
  // The group may wait for days, and the request must not stay in memory for so long after its client has gone.
  const giveUp = (): void => resolve(KafkaError.NOT_COORDINATOR)
  signal.addEventListener('abort', giveUp)
  try {
    ask(resolve)
    const answer = await promise
    return refusalOf(call, group) ?? answer
  } finally {
    signal.removeEventListener('abort', giveUp)
  }
}

/** These answers have no room for a message, so the log says which limit was reached. */
function codeOf({ node }: KafkaCall, group: string, error: unknown): KafkaError {
  if (!(error instanceof KafkaRefusal || error instanceof MillraceError)) throw error
  if (error instanceof KafkaRefusal || error.code === 'THROTTLED') node.logWaiting(`group ${group}: ${error.message}`)
  return coordinatorError(error, 'group')
}

export const heartbeat: HandlerOf<typeof APIS.heartbeat> = (
  call,
  { groupId, memberId, generationId: generation, groupInstanceId: instanceId },
) => {
  const refusal = refusalOf(call, groupId)
  if (refusal !== undefined) return { errorCode: refusal }
  const { classic } = groupOfMember(call, groupId, memberId)
  return { errorCode: classic.heartbeat({ memberId, instanceId, generation }, performance.now()) }
}

/** Since when several members leave with one request. */
const SEVERAL_VERSION = 3

export const leaveGroup: HandlerOf<typeof APIS.leaveGroup> = async (call, { groupId, memberId, members }) => {
  const refusal = refusalOf(call, groupId)
  if (refusal !== undefined) return { errorCode: refusal }
  const leave = (id: string, instanceId: string | null): KafkaError =>
    visibleGroup(call, Permission.CONSUME, groupId).classic.leave(id, instanceId, performance.now())
  if (call.version < SEVERAL_VERSION) return { errorCode: leave(memberId, null) }
  return {
    errorCode: KafkaError.NONE,
    members: await mapInPieces(call, members, 1, ({ memberId: id, groupInstanceId }) => {
      return { memberId: id, groupInstanceId, errorCode: refusalOf(call, groupId) ?? leave(id, groupInstanceId) }
    }),
  }
}
