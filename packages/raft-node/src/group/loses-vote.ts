import type { ReplicaId } from '@millrace/raft-core'
import type { GroupConfiguration } from './group-handle.ts'

/** Whether a replica is a voter in `before` but not in `after`. */
export function losesVote(replica: ReplicaId, before: GroupConfiguration, after: GroupConfiguration): boolean {
  return votes(before, replica) && !votes(after, replica)
}

function votes({ voters, votersOutgoing }: GroupConfiguration, replica: ReplicaId): boolean {
  return voters.includes(replica) || votersOutgoing.includes(replica)
}
