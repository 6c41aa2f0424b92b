/**
 * Evaluates a Kafka consumer group member's permissions between its requests.
 *
 * An OpenID account's member outlives its token: the client has its session timeout to return with a new one, and can
 * do nothing until then. So the member is judged by its last token's permissions, even if that has expired.
 */
import { Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { grantedNames } from '@millrace/topics'
import type { CallRights } from '../../../access/call-rights.ts'
import { ANY, isGranted } from '../../../access/permissions.ts'

/** A pseudo topic name that only a grant for all topics matches. */
export const ALL_TOPICS = '*'

/** A stable key for the caller's identity. Tokens use their hash, because a revoked identity's name can be reused. */
export function identityOf({ caller }: CallRights): string {
  if (caller.type === 'token') return `token ${caller.hash}`
  return caller.type === 'certificate' || caller.type === 'account' ? `${caller.type} ${caller.name}` : caller.type
}

/** A key that is equal for callers with the same identity and the same consumable topics in this consumer group. */
export function ownerKey(access: CallRights, group: string): string {
  return [identityOf(access), ...patternsOf(access, group)].join('\0')
}

export function mayConsume(member: CallRights, topic: string, group: string): boolean {
  const { caller } = member
  if (caller.type === 'account') return isGranted(caller.grants, Permission.CONSUME, { topic, group })
  return member.may(Permission.CONSUME, topic, group)
}

/** Whether the caller has the identity of the member, and may consume all that the member may. */
export function standsFor(access: CallRights, member: CallRights, group: string): boolean {
  if (identityOf(access) !== identityOf(member)) return false
  return patternsOf(member, group).every(pattern => mayConsume(access, pattern, group))
}

/**
 * Whether a member's identity was revoked or has expired. False while this node's catalogue may be stale, as after a
 * pause.
 *
 * @param topic a topic that the member must be allowed to consume, or ANY
 */
export function isGone(
  member: CallRights,
  topic: string,
  group: string,
  isRevoked: (account: string) => boolean,
): boolean {
  if (member.caller.type === 'account') return isRevoked(member.caller.name)
  try {
    member.require(Permission.CONSUME, topic, group)
    return false
  } catch (error) {
    if (!(error instanceof MillraceError)) throw error
    return error.code === 'UNAUTHENTICATED' || error.code === 'PERMISSION_DENIED'
  }
}

/**
 * Topic patterns, such as `orders.*`, that an account's token may consume in this consumer group. Empty for other
 * callers, whose identity determines them.
 */
function patternsOf({ caller }: CallRights, group: string): readonly string[] {
  if (caller.type !== 'account') return []
  return caller.grants
    .filter(grant => isGranted([grant], Permission.CONSUME, { topic: ANY, group }))
    .map(({ permission, topics }) => (permission === 'administer' ? ALL_TOPICS : grantedNames(topics).topic))
}
