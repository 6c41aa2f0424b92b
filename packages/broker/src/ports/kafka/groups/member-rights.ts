/**
 * What the caller behind a member may do, between its requests.
 *
 * A member of an account outlasts its token: the client has its session timeout to come back with the next one, and can do
 * nothing until then. So such a member is judged by the permissions of its last token, whether or not that still counts.
 */
import { Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { grantedNames } from '@millrace/topics'
import type { CallRights } from '../../../access/call-rights.ts'
import { ANY, isGranted } from '../../../access/permissions.ts'

/** Only a permission for all topics includes this name. */
export const ALL_TOPICS = '*'

/** Not the name of a token: another identity may get that of one that was revoked. */
export function identityOf({ caller }: CallRights): string {
  if (caller.type === 'token') return `token ${caller.hash}`
  return caller.type === 'certificate' || caller.type === 'account' ? `${caller.type} ${caller.name}` : caller.type
}

/** The same for callers of one identity that may consume the same topics as this group. */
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
 * Whether the identity was revoked or has ended. False while this node cannot tell, as after it has stood still.
 *
 * @param topic one that the member has to consume, or ANY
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

/** The topics that the token of an account may consume as this group, as in `orders.*`. Other callers have their identity's. */
function patternsOf({ caller }: CallRights, group: string): readonly string[] {
  if (caller.type !== 'account') return []
  return caller.grants
    .filter(grant => isGranted([grant], Permission.CONSUME, { topic: ANY, group }))
    .map(({ permission, topics }) => (permission === 'administer' ? ALL_TOPICS : grantedNames(topics).topic))
}
