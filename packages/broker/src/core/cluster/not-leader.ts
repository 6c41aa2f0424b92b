/** Errors for calls that need a leader: NOT_LEADER, LEADER_STARTING and NO_LEADER, with their messages and details. */
import { ERRORS, MillraceError } from '@millrace/record'
import type { NodeDirectory } from './node-directory.ts'

/**
 * Backoff while a call searches for the leader. It grows because every attempt to reach a down node opens a connection,
 * and callers keep retrying throughout the outage.
 */
export const LEADER_BACKOFF = { firstMs: 20, maxMs: 250 } as const

/** Whether the call should be sent again to the new leader. Nothing was stored, so that is safe. */
export function isLeaderMoved(error: unknown): boolean {
  return error instanceof MillraceError && error.outcome === 'not_stored' && ERRORS[error.code].otherNodeMayHelp
}

/** This node's view of the leadership of a partition or of the catalogue. */
export interface Leadership {
  /** Name of the Raft group in error messages: `orders/2` or `the catalogue`. */
  readonly what: string
  /** The leader's node id, or 0 if unknown. */
  readonly leaderNode: number
  readonly term: number
}

/**
 * The error for a call that reached a node that does not lead.
 *
 * @returns LEADER_STARTING if this node leads but does not serve yet; NO_LEADER if no leader is known; else
 *   NOT_LEADER with `leaderNode`, `leaderUrl` and `term` in its details
 */
export function notLeader(directory: NodeDirectory, { what, leaderNode, term }: Leadership): MillraceError {
  if (leaderNode === 0) {
    return new MillraceError('NO_LEADER', `${what} has no leader that node ${directory.self} knows; try again`)
  }
  if (leaderNode === directory.self) {
    return new MillraceError('LEADER_STARTING', `node ${leaderNode} has just become leader of ${what}; try again`)
  }
  const leaderUrl = directory.clientUrl(leaderNode) ?? ''
  return new MillraceError('NOT_LEADER', `node ${directory.self} does not lead ${what}, node ${leaderNode} does`, {
    details: { leaderNode, leaderUrl, term },
  })
}
