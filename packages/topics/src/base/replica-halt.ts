/** The errors that a halted replica returns. Clients do not retry after PARTITION_HALTED. */
import type { GroupHandle } from '@millrace/raft-node'
import { MillraceError } from '@millrace/record'

export interface ReplicaHalt {
  /** PARTITION_HALTED once no other replica can continue either; until then NOT_LEADER or NO_LEADER. */
  readonly refusal: MillraceError
  /** Whether the halted replica still serves reads of applied records. */
  readonly serves: boolean
}

/**
 * @param name of the partition, such as `orders/3`
 * @returns undefined where the replica has not halted, or is closed
 */
export function haltOf(handle: Pick<GroupHandle, 'status'>, name: string): ReplicaHalt | undefined {
  const { halted, isClosed, applyFailure, configuration, replica, role, leaderNode, term } = handle.status()
  const reason = halted ?? (applyFailure && `entry ${applyFailure.index} cannot be applied: ${applyFailure.reason}`)
  if (reason === undefined || isClosed) return undefined
  const serves = halted === undefined
  const isEverywhere = serves ? applyFailure?.isEverywhere : configuration.voters.every(voter => voter === replica)
  if (isEverywhere) return { refusal: new MillraceError('PARTITION_HALTED', `${name} has halted: ${reason}`), serves }
  const otherLeader = role === 'leader' ? 0 : leaderNode
  const message = `${name} has halted on this node, and another replica may take over: ${reason}`
  const details = { leaderNode: otherLeader, term }
  return { refusal: new MillraceError(otherLeader === 0 ? 'NO_LEADER' : 'NOT_LEADER', message, { details }), serves }
}
