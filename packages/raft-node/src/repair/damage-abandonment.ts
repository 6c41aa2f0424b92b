/**
 * Abandons entries that no replica can read or apply, at an operator's request, and advances a replica past them.
 *
 * Never abandons entries that a replica could still provide, unless the operator has declared its node lost: every peer
 * is asked again for the entries, and for a state that covers them. Entries are skipped only if a committed `lostRange`
 * entry abandons them.
 */
import type { GroupLog, Hole } from '@millrace/log-store'
import type { LogIndex } from '@millrace/raft-core'
import { MillraceError } from '@millrace/record'
import type { Clock } from '../base/clock.ts'
import type { GivenUp } from '../group/group-handle.ts'
import { abandonedAt, encodeAbandonment, type Losses } from '../group/losses.ts'
import { AbandonmentSearch, encodeLostRange, isGivenUp, type Obstacle } from '../group/lost-range.ts'
import type { FrameAnswer } from '../peers/frame-calls.ts'
import type { StateAnswer } from '../peers/state-calls.ts'

/** Polling interval while waiting for the abandonment to commit and take effect. */
const POLL_MS = 20

/** Why entries are not abandoned, by a peer's response to the request for them. */
const REFUSALS: Readonly<Record<Exclude<FrameAnswer['status'], 'absent'>, string>> = {
  frames: 'has some of the entries, which will be fetched from it: finish any upgrade, and try again',
  busy: 'is busy with repairs, and may have the entries: try again',
  differs:
    'has entries of that range, but cannot tell whether they were committed: try again, or save its data folder and declare it permanently lost',
  damaged: 'cannot tell which of the entries it has: restart or upgrade it, or declare it permanently lost',
}

/** A replica that may still have the damaged entries. */
export interface PeerReplica {
  readonly replica: number
  readonly node: number
}

export interface DamageAbandonmentOptions {
  readonly log: GroupLog
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'>
  readonly timeoutMs: number
  /** The unreadable or failing entries that block apply, if any. */
  readonly obstacle: () => Obstacle | undefined
  readonly commit: () => LogIndex
  readonly applied: () => LogIndex
  readonly leads: () => boolean
  /** Whether the current configuration may be in an unreadable log range. */
  readonly hidesConfiguration: () => boolean
  readonly peers: () => readonly PeerReplica[]
  readonly clusterId: string
  /** Undefined if the state machine or the feature level does not allow fillers. */
  readonly losses: () => Losses | undefined
  /** Whether the log has an abandoned hole that is about to be filled. */
  readonly isFilling: () => boolean
  /** Asks a peer for any committed entry of the damaged range. */
  readonly requestFrames: (peer: PeerReplica, obstacle: Obstacle) => Promise<FrameAnswer['status']>
  readonly requestState: (peer: PeerReplica, least: LogIndex) => Promise<StateAnswer>
  /**
   * Proposes the entry that abandons a range of the log.
   * @returns its index, or the reason for the refusal
   */
  readonly propose: (payload: Uint8Array) => LogIndex | string
  /** Skips the blocking entries, which the entry at `givenUpAt` has abandoned. */
  readonly skip: (obstacle: Obstacle, givenUpAt: LogIndex) => void
}

export class DamageAbandonment {
  readonly #options: DamageAbandonmentOptions
  readonly #search: AbandonmentSearch
  #searching = false

  constructor(options: DamageAbandonmentOptions) {
    this.#options = options
    this.#search = new AbandonmentSearch(options.log)
  }

  /** Skips the entries that block apply, if a committed entry has abandoned them. */
  async skipIfAbandoned(): Promise<void> {
    const { obstacle: obstacleNow, log, commit, applied, hidesConfiguration, skip } = this.#options
    const obstacle = obstacleNow()
    if (obstacle === undefined || this.#searching || hidesConfiguration()) return
    this.#searching = true
    try {
      const givenUpAt = await this.#search.find(obstacle, Math.min(commit(), log.durable.index))
      // While the log was being read, the entries that blocked apply may have been repaired or covered by a peer's
      // state.
      const isSame = obstacleNow()?.last.index === obstacle.last.index && applied() < obstacle.last.index
      if (givenUpAt !== undefined && isSame) skip(obstacle, givenUpAt)
    } finally {
      this.#searching = false
    }
  }

  /**
   * Returns the range that would be abandoned, after all peers have confirmed that they cannot supply it.
   *
   * @param without permanently lost nodes, which are not asked
   * @param includesApplied also considers damaged entries that were already applied
   * @throws MillraceError INVALID_ARGUMENT, NOT_LEADER, REPLICA_BEHIND
   */
  async examine(without: readonly number[], includesApplied = false): Promise<GivenUp> {
    const { obstacle: obstacleNow, leads, peers } = this.#options
    const losses = this.#options.losses()
    if (!leads()) throw new MillraceError('NOT_LEADER', 'only the leader can give up entries')
    const blocking = obstacleNow()
    const obstacle = blocking ?? (includesApplied || losses !== undefined ? await this.#appliedHole(losses) : undefined)
    if (obstacle === undefined) {
      throw new MillraceError(
        'INVALID_ARGUMENT',
        losses === undefined
          ? 'no damaged or failing entry blocks the leader: there is nothing to give up. Damaged records that block nothing can be trimmed'
          : 'no damaged or failing entry is known to the leader: there is nothing to give up',
      )
    }
    const applied = this.#options.applied()
    for (const peer of peers()) if (!without.includes(peer.node)) await this.#ask(peer, obstacle, applied)
    const { before, last, reason } = obstacle
    const [firstOffset, nextOffset] = [before.nextOffset, last.nextOffset]
    const holds = losses !== undefined && reason === undefined && (blocking !== undefined || losses.isHeld)
    return {
      first: before.index + 1,
      last: last.index,
      firstOffset,
      nextOffset,
      ...(reason !== undefined && { reason }),
      ...(holds && { holds }),
    }
  }

  /**
   * Abandons the blocking entries. Resolves when that is committed, and this replica has skipped and filled them.
   *
   * @throws the errors of {@link examine}; MillraceError LEADERSHIP_LOST if the outcome is unknown
   */
  async abandon(without: readonly number[], includesApplied = false): Promise<GivenUp> {
    const { propose, applied, obstacle, losses, isFilling, clock, timeoutMs } = this.#options
    const mayFill = losses() !== undefined
    const range = await this.examine(without, includesApplied)
    const proposed = propose(
      mayFill && range.reason === undefined ? this.#encode(range, without) : encodeLostRange(range),
    )
    if (typeof proposed === 'string') throw new MillraceError('NOT_LEADER', proposed)
    const deadlineMs = clock.monotonicMs() + timeoutMs
    // Wait until the entry that abandons the range is applied. If further damage blocks that, wait only until the range
    // is skipped.
    while (applied() < (obstacle() === undefined ? proposed : range.last) || isFilling()) {
      await new Promise<void>(resolve => void clock.setTimer(POLL_MS, resolve))
      await this.skipIfAbandoned()
      if (clock.monotonicMs() > deadlineMs) {
        const message = `entry ${proposed}, which gives up entries ${range.first} to ${range.last}, may be committed or not; check again`
        throw new MillraceError('LEADERSHIP_LOST', message)
      }
    }
    return range
  }

  #encode(range: GivenUp, without: readonly number[]): Uint8Array {
    const { peers, clusterId } = this.#options
    const skippedReplicas = peers().flatMap(({ replica, node }) => (without.includes(node) ? replica : []))
    return encodeAbandonment({ ...range, skippedReplicas, clusterId, holds: range.holds === true })
  }

  /**
   * The first unreadable range of applied entries that has not been abandoned yet. With `losses`, an abandonment from
   * before feature level 21 does not count, because it leaves the hole open.
   */
  async #appliedHole(losses: Losses | undefined): Promise<Obstacle | undefined> {
    const { log, applied } = this.#options
    const to = Math.min(applied(), log.end.index)
    const isAbandoned = async (hole: Hole): Promise<boolean> =>
      losses === undefined ? await isGivenUp(log, hole, to) : abandonedAt(losses, hole) !== undefined
    for (const hole of [...log.holes]) if (hole.last.index <= to && !(await isAbandoned(hole))) return hole
    return undefined
  }

  async #ask(peer: PeerReplica, obstacle: Obstacle, appliedBefore: LogIndex): Promise<void> {
    const refuse = (why: string): never => {
      throw new MillraceError('REPLICA_BEHIND', `nothing was given up: node ${peer.node} ${why}`)
    }
    try {
      const isHole = obstacle.reason === undefined
      const frames = isHole ? await this.#options.requestFrames(peer, obstacle) : 'absent'
      if (frames !== 'absent') refuse(REFUSALS[frames])
      if (obstacle.last.index <= appliedBefore) return
      const state = await this.#options.requestState(peer, obstacle.last.index)
      if (state === 'coming') refuse('has a state that covers the entries, which will be fetched')
      if (state === 'behind' && !isHole) refuse('has not reached the entry yet, and may be able to apply it')
    } catch (error) {
      if (error instanceof MillraceError) throw error
      refuse(`cannot be asked (${String(error)}): start it, or declare it permanently lost`)
    }
  }
}
