/** Maps each reason for a refused proposal to an error code. */
import { MillraceError } from '@millrace/record'
import type { GroupHandle, ProposeResult } from './group-handle.ts'

type Dropped = Extract<ProposeResult, { type: 'dropped' }>

/** Builds a NOT_LEADER or NO_LEADER error. The details name the leader's node, its address if known, and the term. */
export function lostLeadership(group: GroupHandle, reason: string): MillraceError {
  const { leaderNode, term } = group
  if (leaderNode === 0) {
    return new MillraceError('NO_LEADER', `group ${group.group} has no leader: ${reason}`, {
      details: { leaderNode, term },
    })
  }
  const { places } = group.status().configuration
  const address = places.find(place => place.node === leaderNode)?.address
  const where = address === undefined ? '' : ` at ${address}`
  return new MillraceError('NOT_LEADER', `node ${leaderNode}${where} leads group ${group.group}: ${reason}`, {
    details: { leaderNode, term, ...(address !== undefined && { leaderAddress: address }) },
  })
}

/** The error for a refused proposal, which is not stored and never will be. */
export function proposalRefusal(group: GroupHandle, { reason, message }: Dropped): MillraceError {
  switch (reason) {
    case 'starting':
      return new MillraceError('LEADER_STARTING', message)
    case 'uncommittedBytesMax':
      return new MillraceError('THROTTLED', message)
    case 'diskFull':
      return new MillraceError('DISK_FULL', message)
    case 'halted':
      return new MillraceError('PARTITION_HALTED', message)
    case 'transferring':
      return new MillraceError('NO_LEADER', message)
    default:
      return lostLeadership(group, message)
  }
}

/** The error for a refused membership change. */
export function changeRefusal(group: GroupHandle, dropped: Dropped): MillraceError {
  const { reason, message } = dropped
  switch (reason) {
    case 'configChangePending':
      return new MillraceError('CHANGE_IN_PROGRESS', `group ${group.group}: ${message}`)
    case 'expectedIndex':
      return new MillraceError('EXPECTATION_FAILED', `group ${group.group}: ${message}`)
    case 'invalidConfigChange':
      return new MillraceError('INVALID_ARGUMENT', `group ${group.group}: ${message}`)
    default:
      return proposalRefusal(group, dropped)
  }
}

/** The error for a Raft operation, such as a proposal, on a halted replica. */
export function haltedError(group: number, reason: string): MillraceError {
  return new MillraceError('PARTITION_HALTED', `group ${group} has halted: ${reason}`)
}
