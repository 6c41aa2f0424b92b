/** Transfers leaderships away and waits for completion, with a time limit so that shutdown cannot hang. */

import type { Clock } from '../base/clock.ts'
import type { GroupReplica } from '../replica/group-replica.ts'

const POLL_MS = 5

export class HandOver {
  readonly #clock: Clock
  readonly #isConnected: (node: number) => boolean

  constructor(clock: Clock, isConnected: (node: number) => boolean) {
    this.#clock = clock
    this.#isConnected = isConnected
  }

  /**
   * Transfers every leadership to the connected voter with the longest log, and waits at most `limitMs` for completion.
   */
  async handOverAll(replicas: readonly GroupReplica[], limitMs: number): Promise<void> {
    const leaving = replicas.filter(replica => this.start(replica))
    await this.#wait(() => leaving.every(replica => replica.leadership.role !== 'leader'), limitMs)
  }

  /**
   * Starts a leadership transfer.
   * @param mayLead filters the target nodes; by default all qualify
   * @returns whether a transfer was started
   */
  start(replica: GroupReplica, mayLead: (node: number) => boolean = () => true): boolean {
    if (replica.halted !== undefined || replica.leadership.role !== 'leader') return false
    const candidates = replica
      .status()
      .peers.filter(peer => peer.id !== replica.replicaId && !peer.learner && peer.recentActive)
      .filter(peer => this.#isConnected(replica.places.nodeOf(peer.id)) && mayLead(replica.places.nodeOf(peer.id)))
      .sort((a, b) => b.match - a.match)
    const [best] = candidates
    return best !== undefined && replica.proposals.transferTo(best.id).type !== 'dropped'
  }

  /** Waits at most `limitMs` until the replicas have no pending writes or apply tasks. */
  waitUntilIdle(replicas: readonly GroupReplica[], limitMs: number): Promise<void> {
    return this.#wait(() => replicas.every(replica => replica.idle), limitMs)
  }

  async #wait(done: () => boolean, limitMs: number): Promise<void> {
    const untilMs = this.#clock.monotonicMs() + limitMs
    while (!done() && this.#clock.monotonicMs() < untilMs) {
      await new Promise<void>(resolve => this.#clock.setTimer(POLL_MS, resolve))
    }
  }
}
