/** Display information about a consumer group member: name, address and identity. */
import { create } from '@bufbuild/protobuf'
import { type MemberInfo as MemberInfoMessage, MemberInfoSchema } from '@millrace/proto'
import type { MemberInfo } from '@millrace/topics/consumers'
import type { CallRights } from '../../access/call-rights.ts'

/** Consumer group member names are truncated to this length. */
const NAME_CHARACTERS_MAX = 256

export interface MemberCall {
  readonly access: CallRights
  /** Whether another node forwarded the call. */
  readonly forwarded: boolean
}

/**
 * Fills in a member's address and identity, which only the receiving node knows.
 *
 * @param given the request's info; its address and identity are trusted only from a forwarding node
 */
export function memberInfo(given: MemberInfoMessage | undefined, { access, forwarded }: MemberCall): MemberInfoMessage {
  const isFromNode = forwarded && (access.caller.type === 'node' || access.caller.type === 'anyone')
  const { address, identity } = isFromNode && given !== undefined ? given : access
  return create(MemberInfoSchema, { name: (given?.name ?? '').slice(0, NAME_CHARACTERS_MAX), address, identity })
}

/**
 * Builds a member's display information.
 * @param joinedMs wall-clock time at which the member joined
 */
export function joinedMember({ name, address, identity }: MemberInfoMessage, joinedMs: number): MemberInfo {
  return { name, address, identity, joinedMs }
}
