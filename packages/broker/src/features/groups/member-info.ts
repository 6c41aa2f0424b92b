/** Who a member of a consumer group is, for people who look at the group. */
import { create } from '@bufbuild/protobuf'
import { type MemberInfo as MemberInfoMessage, MemberInfoSchema } from '@millrace/proto'
import type { MemberInfo } from '@millrace/topics/consumers'
import type { CallRights } from '../../access/call-rights.ts'

/** A longer name is cut. */
const NAME_CHARACTERS_MAX = 256

export interface MemberCall {
  readonly access: Pick<CallRights, 'address' | 'identity' | 'caller' | 'held' | 'may'>
  /** Another node passes the call on. */
  readonly forwarded: boolean
}

/**
 * Where a member calls from, which only the node knows that it called.
 *
 * @param given with the call
 */
export function memberInfo(given: MemberInfoMessage | undefined, { access, forwarded }: MemberCall): MemberInfoMessage {
  const isFromNode = forwarded && (access.caller.type === 'node' || access.caller.type === 'anyone')
  const { address, identity } = isFromNode && given !== undefined ? given : access
  return create(MemberInfoSchema, { name: (given?.name ?? '').slice(0, NAME_CHARACTERS_MAX), address, identity })
}

/** @param joinedMs time of day */
export function joinedMember({ name, address, identity }: MemberInfoMessage, joinedMs: number): MemberInfo {
  return { name, address, identity, joinedMs }
}
