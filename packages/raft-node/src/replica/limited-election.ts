/**
 * Keeps the election of one replica within the limit of its node (election-places.ts). Granted pre-votes wait here until there is
 * a place, and the core becomes a candidate only when it gets them. To the core this is a network that delays or loses
 * messages, so the limit cannot harm safety. A transfer of leadership has no pre-votes, and never waits.
 *
 * The place is kept until the first entry of the new term is applied, since that entry is most of the work for the disks.
 */
import type { ReplicaId, VoteResponse } from '@millrace/raft-core'
import type { ElectionPlace } from '../consensus/election-places.ts'
import type { GroupReplica } from './group-replica.ts'

/** Election timeouts for which a granted pre-vote is kept. A replica that waits asks again within two. */
const GRANT_TIMEOUTS = 3
/** Election timeouts after which a place is given back, once only the disks of other nodes are awaited. */
const PLACE_TIMEOUTS = 2
/** An election that needs at most this part of an election timeout is quick. */
const QUICK_SHARE = 1 / 4

type State =
  | { readonly type: 'none' }
  | { readonly type: 'waiting' | 'granted'; readonly place: ElectionPlace }
  | { readonly type: 'running'; readonly place: ElectionPlace; readonly sinceMs: number }

export class LimitedElection {
  readonly #replica: GroupReplica
  readonly #grants = new Map<ReplicaId, { readonly message: VoteResponse; readonly atMs: number }>()
  #state: State = { type: 'none' }

  constructor(replica: GroupReplica) {
    this.#replica = replica
  }

  /** @returns whether the answer to a pre-vote is kept here, and must not reach the core now */
  keeps(message: VoteResponse): boolean {
    const { group, services } = this.#replica
    if (!message.granted || services.urgentGroups.includes(group)) return false
    this.#grants.set(message.from, { message, atMs: services.clock.monotonicMs() })
    return true
  }

  /** Must be called in each turn, when the outputs of the core are carried out. */
  advance(): void {
    if (this.#state.type === 'none' && this.#grants.size === 0) return
    if (this.#state.type === 'running' && this.#isOver(this.#state.sinceMs)) this.end()
    this.#forgetOldGrants()
    if (this.#state.type === 'running') return
    const [first] = this.#grants.keys()
    // Its own vote would wait behind its writes, and keep a place for nothing.
    if (first === undefined || !this.#replica.stepper.idle) this.end()
    else if (this.#state.type === 'none') this.#ask(this.#replica.places.nodeOf(first))
    if (this.#state.type === 'granted') this.#begin(this.#state.place)
  }

  /** Gives the place back, or stops waiting for one. */
  end(): void {
    const state = this.#state
    if (state.type === 'none') return
    this.#state = { type: 'none' }
    const { electionPlaces, clock, timing } = this.#replica.services
    if (state.type !== 'running') electionPlaces.leave(state.place, 'none')
    else if (clock.monotonicMs() - state.sinceMs > QUICK_SHARE * timing.electionTimeoutMinMs)
      electionPlaces.leave(state.place, 'slow')
    else electionPlaces.leave(state.place, this.#replica.leadership.leading ? 'quick' : 'none')
  }

  #isOver(sinceMs: number): boolean {
    const { leadership, stepper, services } = this.#replica
    if (leadership.role !== 'candidate' && leadership.role !== 'leader') return true
    return (
      stepper.idle && services.clock.monotonicMs() - sinceMs > PLACE_TIMEOUTS * services.timing.electionTimeoutMinMs
    )
  }

  #forgetOldGrants(): void {
    const { leadership, places, services } = this.#replica
    const oldestMs = services.clock.monotonicMs() - GRANT_TIMEOUTS * services.timing.electionTimeoutMinMs
    for (const [from, { message, atMs }] of this.#grants) {
      const isAwaited = leadership.role === 'preCandidate' && message.term === leadership.term + 1
      if (!isAwaited || atMs < oldestMs || services.isGone(places.nodeOf(from))) this.#grants.delete(from)
    }
  }

  #ask(voterNode: number): void {
    const place: ElectionPlace = {
      voterNode,
      granted: () => {
        this.#state = { type: 'granted', place }
        this.#replica.requestTurn()
      },
    }
    this.#state = { type: this.#replica.services.electionPlaces.take(place) ? 'granted' : 'waiting', place }
  }

  #begin(place: ElectionPlace): void {
    const { stepper, leadership, services } = this.#replica
    for (const { message } of this.#grants.values()) stepper.step({ type: 'message', message })
    this.#grants.clear()
    stepper.drain()
    // In a larger group these may not have been a quorum yet.
    if (leadership.role === 'candidate') this.#state = { type: 'running', place, sinceMs: services.clock.monotonicMs() }
    else this.end()
  }
}
