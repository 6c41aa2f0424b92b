/** Builds the status of a Raft group from its state. */

import type { GroupStatus, PeerStatus } from '../interface/status.ts'
import type { GroupState } from './group-state.ts'
import { electionTimeoutOf } from './initial-leader.ts'

export function statusOf<P>(s: GroupState<P>): GroupStatus {
  return {
    id: s.id,
    role: s.role,
    term: s.term,
    vote: s.vote,
    leader: s.leader,
    commit: s.log.commit,
    applying: s.apply.applying,
    applied: s.apply.applied,
    baseIndex: s.log.base.index,
    lastIndex: s.log.lastIndex,
    lastTerm: s.log.lastTerm,
    durableIndex: s.log.durable,
    configuration: s.configuration,
    configurationIndex: s.history.newestIndex,
    configurationFinal: s.role === 'leader' && !s.tracker.isJoint() && s.log.commit >= s.finalizingIndex,
    leadTransferee: s.transferee,
    uncommittedBytes: s.uncommitted.bytes,
    pendingReads: s.reads.waiting,
    electionTicksElapsed: s.electionElapsed,
    electionTimeoutTicks: electionTimeoutOf(s),
    stateMissing: s.stateMissing,
    hidesConfiguration: s.log.holes.hidesConfiguration(s.log.commit),
    holes: s.log.holes.ranges,
    ...(s.uncertainUntil && { uncertainUntil: s.uncertainUntil }),
    ...(Number.isFinite(s.lease.untilMs) && { leaseUntilMs: s.lease.untilMs }),
    peers: s.role === 'leader' ? peersOf(s) : [],
  }
}

function peersOf<P>(s: GroupState<P>): PeerStatus[] {
  return s.tracker.members.map(id => {
    const progress = s.tracker.progress.get(id)!
    return {
      id,
      match: progress.match,
      next: progress.next,
      state: progress.state,
      paused: progress.paused,
      pendingSnapshot: progress.pendingSnapshot,
      recentActive: progress.recentActive,
      reachable: progress.recentActive || progress.activeBefore,
      inflightMessages: progress.inflights.count,
      inflightBytes: progress.inflights.bytes,
      inflightFull: progress.inflights.full,
      learner: s.tracker.isLearner(id),
    }
  })
}
