/**
 * The response to an append that was refused unread, because its Raft group is out of inbound credit or the disk is
 * full.
 */
import type { AppendRequest, ReplicaId } from '@millrace/raft-core'
import type { Frame } from '@millrace/record'
import type { GroupMessage } from './transport.ts'

/** @param replica the responding replica */
export function busyAnswer(
  group: number,
  replica: ReplicaId,
  { from, term, prevIndex }: AppendRequest<Frame>,
): GroupMessage {
  const refusal = { type: 'appendResponse', from: replica, to: from, term, index: prevIndex } as const
  return { group, message: { ...refusal, rejected: true, hintIndex: 0, hintTerm: 0 }, busy: true }
}
