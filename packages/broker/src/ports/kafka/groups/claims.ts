/**
 * Derives what a JoinGroup or SyncGroup request makes the coordinator retain: the topics it names and its memory size.
 */
import {
  addAssignedTopics,
  addSubscribedTopics,
  CONSUMER_PROTOCOL,
  type JoinRequest,
  KafkaError,
  type SyncRequest,
} from '@millrace/kafka'
import type { CallRights } from '../../../access/call-rights.ts'
import { ANY } from '../../../access/permissions.ts'
import { yieldIfDue } from '../../../base/support/yield-if-due.ts'
import { KafkaRefusal } from '../kafka-error.ts'
import { GROUP_LIMITS } from './group-limits.ts'

export interface Claim {
  readonly access: CallRights
  readonly topics: ReadonlySet<string>
  readonly bytes: number
}

/** Estimated memory of a member, including a consumer group of which it may be the only member. */
const MEMBER_BYTES = 4_096
/** Estimated object overhead of a string or byte array. */
const ITEM_BYTES = 128

/** @throws KafkaRefusal INVALID_REQUEST above the limits */
export async function claimOfJoin(access: CallRights, request: JoinRequest): Promise<Claim> {
  const { memberId, instanceId, clientId, protocolType, protocols } = request
  checkLimit(protocols.length <= GROUP_LIMITS.protocolsMax, 'protocolsMax')
  const names = [memberId, instanceId ?? '', protocolType, ...protocols.map(({ name }) => name)]
  checkLimit(
    names.every(({ length }) => length <= GROUP_LIMITS.nameCharactersMax),
    'nameCharactersMax',
  )
  const parts = protocols.map(({ metadata }) => metadata)
  const bytes = sizeOf(parts)
  checkLimit(bytes <= GROUP_LIMITS.metadataBytesMax, 'metadataBytesMax')
  const topics = await topicsIn(protocolType === CONSUMER_PROTOCOL ? parts : [], addSubscribedTopics)
  return { access, topics, bytes: MEMBER_BYTES + bytes + sizeOfTexts([clientId, ...names, ...topics]) }
}

/** @throws KafkaRefusal INVALID_REQUEST above the limits */
export async function claimOfSync(access: CallRights, protocolType: string, request: SyncRequest): Promise<Claim> {
  checkLimit(request.assignments.length <= GROUP_LIMITS.membersMax, 'membersMax')
  const parts = request.assignments.map(({ assignment }) => assignment)
  const bytes = sizeOf(parts)
  checkLimit(bytes <= GROUP_LIMITS.assignmentBytesMax, 'assignmentBytesMax')
  const topics = await topicsIn(protocolType === CONSUMER_PROTOCOL ? parts : [], addAssignedTopics)
  return { access, topics, bytes: bytes + sizeOfTexts([...topics]) }
}

async function topicsIn(parts: readonly Uint8Array[], add: typeof addAssignedTopics): Promise<ReadonlySet<string>> {
  const { topicsMax } = GROUP_LIMITS
  const topics = new Set<string>()
  for (const part of parts) {
    await yieldIfDue()
    checkLimit(add(topics, part, topicsMax) && topics.size <= topicsMax, 'topicsMax')
  }
  // Drop '' and the ANY wildcard: they are not topic names, and have special meaning in permission checks.
  topics.delete('')
  topics.delete(ANY)
  return topics
}

function sizeOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0)
}

function sizeOfTexts(texts: readonly string[]): number {
  return texts.reduce((sum, { length }) => sum + ITEM_BYTES + 2 * length, 0)
}

/** @throws KafkaRefusal INVALID_REQUEST */
export function checkLimit(isWithin: boolean, limit: keyof typeof GROUP_LIMITS): void {
  if (isWithin) return
  throw new KafkaRefusal(KafkaError.INVALID_REQUEST, `a member exceeds the limit of ${GROUP_LIMITS[limit]} (${limit})`)
}
