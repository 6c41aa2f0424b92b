/**
 * When one replica campaigns ahead of its election timeout: on evidence that the process of its leader is gone, and at
 * start, when a quorum is connected and no leader has sent a message.
 *
 * It only ever asks for pre-votes earlier than the timeout would. Replicas that still hear from a leader refuse them, so wrong
 * evidence costs a few messages and changes nothing. Ranks keep the replicas of a group from asking at the same moment;
 * the first rank differs from group to group, so that the groups of a lost node do not all move to one.
 *
 * Every wait doubles with each term that was spent without a leader, and with each attempt. On a node that is so busy that
 * votes take longer than these waits, as with a thousand new groups, replicas would otherwise depose each other indefinitely.
 */
import { NONE, type ReplicaId, type Term } from '@millrace/raft-core'
import { BIRTH_TERM } from '../group/initial-record.ts'
import type { GroupReplica } from './group-replica.ts'

/** Refused pre-votes are asked for again after this time, and up to half as much by chance. */
const RETRY_MS = 50
/** A candidate that has this replica's vote gets this time to win before the vote counts as split; each try takes a term. */
const VOTE_MS = 200
/**
 * Ranks are so many times further apart in the first election of an urgent group. Its nodes all run, and open it at slightly
 * different times: that should not decide which one leads a new cluster.
 */
const FOUNDING_RANKS = 10

export class Failover {
  readonly #replica: GroupReplica
  #timer: { cancel(): void } | undefined
  /** Terms of the last rounds: one round of evidence and one at start per term. */
  #evidenceTerm: Term = -1
  #goneNode = 0
  /** The last term in which a vote was seen here, and when it was first seen. */
  #votedTerm: Term
  #votedMs = Number.NEGATIVE_INFINITY
  /** The last term with a leader, or that of the opening: the vote for it is spent, and terms after it went into elections. */
  #ledTerm: Term
  #quorumTerm: Term = -1
  /** The term of the initial leader, until its first message arrives. */
  #initialTerm: Term

  constructor(replica: GroupReplica) {
    const { term } = replica.leadership
    this.#replica = replica
    this.#votedTerm = term
    this.#ledTerm = term
    this.#initialTerm = replica.initialLeaderNode === 0 ? -1 : term
  }

  /** Whether evidence about the leader of the present term is news. */
  get takesEvidence(): boolean {
    return this.#evidenceTerm !== this.#term
  }

  /** The process of the leader is gone; the replica forgets it in the next turn. */
  leaderGone(node: number): void {
    this.#evidenceTerm = this.#term
    this.#goneNode = node
    this.#start(voter => this.#replica.places.nodeOf(voter) !== node)
  }

  /** Nodes have come, the group was opened, or its leader is lost: with a quorum there is no reason to wait. */
  connectivity(): void {
    const { leaderless, services, initialLeaderNode } = this.#replica
    const term = this.#term
    this.#noticeVote()
    if (!leaderless || this.#timer !== undefined || this.#quorumTerm === term || !this.#quorumConnected()) return
    // The initial leader leads as soon as its replica is created. More elections would only delay that.
    if (term === this.#initialTerm && services.isConnected(initialLeaderNode)) return
    this.#quorumTerm = term
    this.#start(() => true)
  }

  /** A leader is known. */
  leaderKnown(): void {
    this.#ledTerm = this.#term
    this.#initialTerm = -1
    if (!this.#followsGoneLeader()) this.stop()
  }

  /** Whether no other replica has this one's vote: it may have been given since the campaign was asked for. */
  get mayCampaign(): boolean {
    this.#noticeVote()
    if (this.#replica.stepper.awaitsVotes) return false
    const splitTerms = this.#votedTerm - this.#ledTerm - 1
    return this.#replica.services.clock.monotonicMs() - this.#votedMs >= this.#doubled(VOTE_MS, splitTerms)
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  get #term(): Term {
    return this.#replica.leadership.term
  }

  #quorumConnected(): boolean {
    const { voters, votersOutgoing } = this.#replica.configuration
    return this.#majorityUp(voters) && (votersOutgoing.length === 0 || this.#majorityUp(votersOutgoing))
  }

  #majorityUp(voters: readonly ReplicaId[]): boolean {
    const { replicaId, places, services } = this.#replica
    const up = voters.filter(id => id === replicaId || services.isConnected(places.nodeOf(id)))
    return up.length * 2 > voters.length
  }

  #start(candidate: (voter: ReplicaId) => boolean): void {
    this.stop()
    const { group, replicaId, configuration, repair, services } = this.#replica
    const ranked = configuration.voters.filter(candidate)
    const at = ranked.indexOf(replicaId)
    if (at < 0) return
    const { timing, randomInt, clock } = services
    const rankDelayMs = this.#doubled(timing.campaignRankDelayMs, this.#term - this.#ledTerm)
    // While this log is damaged a replica with a whole one is the better leader.
    const rank = repair.isNeeded ? ranked.length : (at + group) % ranked.length
    const jitterMs = ranked.length === 1 ? 0 : randomInt(Math.ceil(rankDelayMs / 2))
    const spread = this.#term === BIRTH_TERM && services.urgentGroups.includes(group) ? FOUNDING_RANKS : 1
    this.#attemptAfter(rank * spread * rankDelayMs + jitterMs, clock.monotonicMs() + timing.electionTimeoutMinMs)
  }

  /** `ms`, doubled so many times, and no more than an election timeout. */
  #doubled(ms: number, times: number): number {
    return Math.min(ms * 2 ** Math.max(0, times), this.#replica.services.timing.electionTimeoutMinMs)
  }

  /** The candidate may be this replica itself: by a transfer, or by an attempt before. */
  #noticeVote(): void {
    const term = this.#term
    if (term === this.#votedTerm || term === this.#ledTerm || this.#replica.status().vote === NONE) return
    this.#votedTerm = term
    this.#votedMs = this.#replica.services.clock.monotonicMs()
  }

  /** Messages that a dead leader had sent can be read after its death was noticed, and look like a sign of life. */
  #followsGoneLeader(): boolean {
    const { leaderNode } = this.#replica
    return leaderNode !== 0 && leaderNode === this.#goneNode && this.#term === this.#evidenceTerm
  }

  /** Asks until there is a leader, or the ordinary election timeout has taken over. */
  #attemptAfter(delayMs: number, untilMs: number, attempts = 0): void {
    const { clock, randomInt } = this.#replica.services
    this.#timer = clock.setTimer(delayMs, () => {
      this.#timer = undefined
      const nowMs = clock.monotonicMs()
      const forget = this.#followsGoneLeader()
      if (nowMs > untilMs || (!this.#replica.leaderless && !forget)) return
      if (this.mayCampaign) this.#replica.campaign(forget)
      const retryMs = this.#doubled(RETRY_MS, attempts + this.#term - this.#ledTerm)
      this.#attemptAfter(retryMs + randomInt(Math.ceil(retryMs / 2)), untilMs, attempts + 1)
    })
  }
}
