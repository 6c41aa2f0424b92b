/**
 * Changes the members of every Raft group that this node leads until they match the catalogue. Each group has at most
 * one change at a time, and the number of concurrently changing groups is limited. A change is proposed for one
 * configuration, and refused if that is no longer in force.
 *
 * Has no state that a later leader would need: the next step follows from the configuration and the desired members
 * (next-member-change.ts), so a new leader can continue at any point.
 */
import type { Clock, GroupHandle, GroupStatus, NodeEvent, ReplicaPlace } from '@millrace/raft-node'
import { MillraceError } from '@millrace/record'
import { TOPIC_LIMITS } from '../base/topic-limits.ts'
import { CATALOGUE_GROUP } from '../catalogue/catalogue-machine.ts'
import type { DesiredMembers } from '../placement/desired-members.ts'
import { type NextChange, nextChange } from './next-member-change.ts'
import type { ReplicaSet } from './replica-set.ts'

interface Work {
  readonly term: number
  /** Whether a proposed change has no result yet. */
  pending: boolean
  /** Whether a connected learner is catching up. */
  catchingUp: boolean
  round?: Round
  /** The last reported reason why the group cannot reach its desired members. */
  stuck?: string
  handOverAtMs?: number
}

/** A catch-up round: the index that a learner has to reach, and the start time. */
interface Round {
  readonly replica: number
  readonly target: number
  readonly sinceMs: number
}

const INTERVAL_MS = 200
/** A learner has caught up when a catch-up round took no longer than this (Raft thesis, section 4.2.1). */
const LAST_ROUND_MS = 1_000
const HAND_OVER_RETRY_MS = 2_000

export class MemberReconciler {
  readonly #clock: Pick<Clock, 'setTimer' | 'monotonicMs'>
  readonly #catalogue: GroupHandle
  readonly #replicas: ReplicaSet
  readonly #needsCatalogue: (place: ReplicaPlace) => boolean
  readonly #report: (event: NodeEvent) => void
  /** Desired members by Raft group, as of the last catalogue change. */
  desiredMembers: ReadonlyMap<number, DesiredMembers> = new Map()
  /** Groups that this node leads and that do not have their desired members yet. */
  readonly #work = new Map<number, Work>()
  /** Groups that have their desired members. They are skipped until the term or the desired members change. */
  readonly #settled = new Map<number, { readonly term: number; readonly desired: DesiredMembers }>()
  #timer: { cancel(): void } | undefined

  /** @param needsCatalogue whether a catalogue replica that is no longer desired must stay, as a learner */
  constructor(
    clock: Pick<Clock, 'setTimer' | 'monotonicMs'>,
    catalogue: GroupHandle,
    replicas: ReplicaSet,
    needsCatalogue: (place: ReplicaPlace) => boolean,
    report: (event: NodeEvent) => void,
  ) {
    this.#clock = clock
    this.#catalogue = catalogue
    this.#replicas = replicas
    this.#needsCatalogue = needsCatalogue
    this.#report = report
  }

  start(): void {
    this.#timer = this.#clock.setTimer(INTERVAL_MS, () => {
      this.reconcile()
      this.start()
    })
  }

  stop(): void {
    this.#timer?.cancel()
  }

  /** Starts any due membership change in the Raft groups that this node leads. */
  reconcile(): void {
    const led = new Set<number>()
    for (const handle of this.#handles()) {
      const desired = handle.leading ? this.desiredMembers.get(handle.group) : undefined
      if (desired === undefined) continue
      led.add(handle.group)
      if (!this.#isSettled(desired, handle)) this.#reconcileGroup(desired, handle)
    }
    for (const groups of [this.#work, this.#settled]) {
      for (const group of groups.keys()) if (!led.has(group)) groups.delete(group)
    }
  }

  *#handles(): Iterable<GroupHandle> {
    yield this.#catalogue
    for (const { replica } of this.#replicas.open()) yield replica.core.handle
  }

  #isSettled(desired: DesiredMembers, { group, term }: GroupHandle): boolean {
    const settled = this.#settled.get(group)
    return settled?.term === term && settled.desired === desired
  }

  #reconcileGroup(desired: DesiredMembers, handle: GroupHandle): void {
    const { group, term } = handle
    let work = this.#work.get(group)
    if (work !== undefined && work.term !== term) work = undefined
    if (work?.pending === true) return
    const status = handle.status()
    const next = this.#next(desired, status, work)
    this.#settled.delete(group)
    if (next.type === 'settled' || next.type === 'wait') {
      this.#work.delete(group)
      if (next.type === 'settled') this.#settled.set(group, { term, desired })
      return
    }
    if (work === undefined && this.#activeChanges() >= TOPIC_LIMITS.memberChangesMax && mayQueue(desired, status))
      return
    work ??= { term, pending: false, catchingUp: false }
    this.#work.set(group, work)
    work.catchingUp = next.type === 'catchUp' && isAdvancing(next.replica, status)
    this.#act(next, handle, status, work)
  }

  /**
   * Counts the membership changes in progress. Those that wait for an unreachable node or for disk space are excluded, so that they do
   * not block other Raft groups.
   */
  #activeChanges(): number {
    let busy = 0
    for (const { pending, catchingUp } of this.#work.values()) if (pending || catchingUp) busy++
    return busy
  }

  #next(desired: DesiredMembers, status: GroupStatus, work: Work | undefined): NextChange {
    const isCatalogue = status.group === CATALOGUE_GROUP
    const { places } = status.configuration
    return nextChange(desired, {
      self: status.replica,
      configuration: status.configuration,
      configurationIndex: status.configurationIndex,
      votersMax: isCatalogue ? TOPIC_LIMITS.catalogueVotersMax : Number.POSITIVE_INFINITY,
      isCaughtUp: replica => this.#isCaughtUp(replica, status, work),
      isActive: replica => isActive(replica, status),
      needsLog: replica =>
        isCatalogue && places.some(place => place.replica === replica && this.#needsCatalogue(place)),
    })
  }

  /** Whether the learner has completed the current catch-up round in time. */
  #isCaughtUp(replica: number, { followers }: GroupStatus, work: Work | undefined): boolean {
    const round = work?.round
    if (round?.replica !== replica) return false
    const match = followers.find(follower => follower.replica === replica)?.match ?? 0
    return match >= round.target && this.#clock.monotonicMs() - round.sinceMs <= LAST_ROUND_MS
  }

  #act(next: NextChange, handle: GroupHandle, status: GroupStatus, work: Work): void {
    if (next.type === 'change') this.#change(next, handle, work)
    else if (next.type === 'catchUp') this.#startRound(next.replica, status, work)
    else if (next.type === 'handOver') this.#handOver(next.toNodes, handle, status, work)
    else if (next.type === 'stuck' && work.stuck !== next.reason) {
      work.stuck = next.reason
      this.#log('error', handle.group, `cannot reach the desired membership: ${next.reason}`)
    }
  }

  #startRound(replica: number, { followers, lastIndex }: GroupStatus, work: Work): void {
    const { round } = work
    const match = followers.find(follower => follower.replica === replica)?.match ?? 0
    // Let the current catch-up round finish. If it took too long, a shorter one follows.
    if (round?.replica === replica && match < round.target) return
    work.round = { replica, target: lastIndex, sinceMs: this.#clock.monotonicMs() }
  }

  #change({ what, change }: NextChange & { type: 'change' }, handle: GroupHandle, work: Work): void {
    const { group } = handle
    work.pending = true
    const taken = handle.proposeChange(change, {
      applied: () => {
        work.pending = false
        this.#log('info', group, what)
      },
      // The next check sees in the Raft configuration whether the membership change was made.
      failed: () => {
        work.pending = false
      },
    })
    if (taken.type === 'accepted') return
    work.pending = false
    // Other refusals are transient (another change or a leadership transfer is in progress), so the next check retries.
    if (taken.reason === 'invalidConfigChange') this.#log('error', group, `${what}: ${taken.message}`)
  }

  #handOver(toNodes: readonly number[], handle: GroupHandle, { followers }: GroupStatus, work: Work): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs < (work.handOverAtMs ?? 0)) return
    work.handOverAtMs = nowMs + HAND_OVER_RETRY_MS
    const able = followers.filter(
      ({ node, learner, recentlyActive }) => toNodes.includes(node) && !learner && recentlyActive,
    )
    const to = able.toSorted((a, b) => b.match - a.match)[0]
    if (to === undefined) return
    try {
      handle.transferLeadership(to.node)
    } catch (error) {
      // This replica has stepped down since its status was read.
      if (!(error instanceof MillraceError)) throw error
    }
  }

  #log(level: NodeEvent['level'], group: number, message: string): void {
    this.#report({ level, group, message })
  }
}

/** Nodes find a leader through the desired replicas, so a change may wait only if one of these is a member already. */
function mayQueue({ replicas }: DesiredMembers, { configuration: { places } }: GroupStatus): boolean {
  return replicas.some(({ node }) => places.some(place => place.node === node))
}

function isAdvancing(replica: number, { followers }: GroupStatus): boolean {
  const follower = followers.find(other => other.replica === replica)
  return follower?.recentlyActive === true && (follower.isStalled !== true || follower.snapshot !== undefined)
}

function isActive(replica: number, { followers }: GroupStatus): boolean {
  return followers.some(follower => follower.replica === replica && follower.recentlyActive)
}
