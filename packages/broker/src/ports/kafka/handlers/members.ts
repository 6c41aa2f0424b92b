/** Kafka consumer group membership: JoinGroup, SyncGroup, Heartbeat and LeaveGroup. */
import { type APIS, type JoinRequest, type JoinResponse, KafkaError, type SyncResponse } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import { claimOfJoin, claimOfSync } from '../groups/claims.ts'
import { GROUP_LIMITS } from '../groups/group-limits.ts'
import { groupOfMember, refusalOf, requireGroup, visibleGroup } from '../groups/group-rights.ts'
import type { HandlerOf, KafkaCall } from '../kafka-call.ts'
import { coordinatorError, KafkaRefusal } from '../kafka-error.ts'
import { SMALL_ANSWER_BYTES } from '../request-budget.ts'
import { mapRequestItems } from './request-items.ts'

/** JoinGroup version from which a new member must first be assigned an id (MEMBER_ID_REQUIRED). */
const ID_VERSION = 4
/** JoinGroup version from which the response has the protocol type, and the protocol name is nullable. */
const TYPE_VERSION = 7
/** JoinGroup version from which the group leader can be told to skip the assignment. */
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
    // Copy the prefix: a string slice would pin the whole client id in memory.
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
  if (!chargeAnswer(call, bytes)) return refused(KafkaError.COORDINATOR_NOT_AVAILABLE)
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

async function join(call: KafkaCall, name: string, request: JoinRequest): Promise<JoinResponse | KafkaError> {
  const { access, node } = call
  const claim = await claimOfJoin(access, request)
  return await askGroup<JoinResponse>(call, name, respond => {
    const group = node.coordinator.open(name)
    requireGroup(call, Permission.CONSUME, group)
    group.join(request, claim, performance.now(), respond)
  })
}

export const syncGroup: HandlerOf<typeof APIS.syncGroup> = async (call, request) => {
  const { groupId, memberId, generationId: generation, groupInstanceId: instanceId, assignments } = request
  const refusal = refusalOf(call, groupId)
  if (refusal !== undefined) return { errorCode: refusal }
  const { protocolType, protocolName: protocol } = request
  const syncing = { memberId, instanceId, generation, protocolType, protocol, assignments }
  try {
    // The group's protocol type may be read before the await: it is fixed within a generation, and a SyncGroup of
    // another generation is rejected.
    const { classic } = visibleGroup(call, Permission.CONSUME, groupId)
    const claim = await claimOfSync(call.access, classic.protocolType, syncing)
    const answer = await askGroup<SyncResponse>(call, groupId, respond =>
      groupOfMember(call, groupId, memberId).sync(syncing, claim, performance.now(), respond),
    )
    if (typeof answer === 'number') return { errorCode: answer }
    const { error, assignment } = answer
    if (!chargeAnswer(call, assignment.length)) return { errorCode: KafkaError.COORDINATOR_NOT_AVAILABLE }
    return { errorCode: error, protocolType: answer.protocolType, protocolName: answer.protocol, assignment }
  } catch (error) {
    return { errorCode: codeOf(call, groupId, error) }
  }
}

/**
 * Charges a large JoinGroup or SyncGroup response to the memory budget, since small requests can trigger it repeatedly.
 * It may overdraw the budget, so that fetches cannot block a rebalance.
 */
function chargeAnswer({ access, budget }: KafkaCall, bytes: number): boolean {
  if (bytes <= SMALL_ANSWER_BYTES) return true
  if (!access.held.hasSpareRoom('answer', bytes)) return false
  budget?.countAnswer(bytes)
  return true
}

/**
 * Awaits a JoinGroup or SyncGroup result, then rechecks permission and coordinator, which may have changed meanwhile.
 */
async function askGroup<A>(
  call: KafkaCall,
  group: string,
  ask: (respond: (answer: A) => void) => void,
): Promise<A | KafkaError> {
  const { signal } = call
  const refusal = refusalOf(call, group) ?? (signal.aborted ? KafkaError.NOT_COORDINATOR : undefined)
  if (refusal !== undefined) return refusal
  const { promise, resolve } = Promise.withResolvers<A | KafkaError>()
  // Stop waiting on disconnect: a rebalance may last days, and the request must not stay in memory that long.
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

/** Maps an error to a Kafka code. Group membership responses have no message field, so an exceeded limit is logged. */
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

/** LeaveGroup version from which one request can remove several members. */
const SEVERAL_VERSION = 3

export const leaveGroup: HandlerOf<typeof APIS.leaveGroup> = async (call, { groupId, memberId, members }) => {
  const refusal = refusalOf(call, groupId)
  if (refusal !== undefined) return { errorCode: refusal }
  const leave = (id: string, instanceId: string | null): KafkaError =>
    visibleGroup(call, Permission.CONSUME, groupId).classic.leave(id, instanceId, performance.now())
  if (call.version < SEVERAL_VERSION) return { errorCode: leave(memberId, null) }
  return {
    errorCode: KafkaError.NONE,
    members: await mapRequestItems(call, members, 1, ({ memberId: id, groupInstanceId }) => {
      return { memberId: id, groupInstanceId, errorCode: refusalOf(call, groupId) ?? leave(id, groupInstanceId) }
    }),
  }
}
