/**
 * A node's Raft loop. In each turn, every Raft group with input is stepped, then each peer gets one send, then
 * committed entries are applied.
 *
 * A turn runs to completion and is bounded; excess work moves to the next turn. Appends are sent before the turn's
 * entries are applied, and in parallel with its writes.
 */

import type { Clock } from '../base/clock.ts'
import type { PeerSendQueues } from '../peers/peer-send-queues.ts'
import type { Transport } from '../peers/transport.ts'
import type { GroupReplica } from './group-replica.ts'

/** Maximum bytes of entries applied per turn. The remaining Raft groups continue in the next turn. */
const APPLY_BYTES_PER_TURN_MAX = 16 * 1024 * 1024

/**
 * How long a commit index update waits to piggyback on an append. Only follower reads depend on it. Without the delay,
 * every lone append would cost each follower two messages and two responses.
 */
const COMMIT_UPDATE_DELAY_MS = 2

export class TurnLoop {
  readonly #clock: Clock
  readonly #sendQueues: PeerSendQueues
  readonly #transport: Transport
  /** Replicas scheduled for the next turn. */
  #next: GroupReplica[] = []
  #scheduled = false
  #stopped = false
  #commitUpdate: { cancel(): void } | undefined

  constructor(clock: Clock, sendQueues: PeerSendQueues, transport: Transport) {
    this.#clock = clock
    this.#sendQueues = sendQueues
    this.#transport = transport
  }

  /** Schedules a replica for the next turn. */
  request(replica: GroupReplica): void {
    if (replica.isInNextTurn || this.#stopped) return
    replica.isInNextTurn = true
    this.#next.push(replica)
    if (this.#scheduled) return
    this.#scheduled = true
    this.#clock.nextTurn(() => this.#turn())
  }

  stop(): void {
    this.#stopped = true
    this.#next = []
    this.#cancelCommitUpdate()
  }

  #cancelCommitUpdate(): void {
    this.#commitUpdate?.cancel()
    this.#commitUpdate = undefined
  }

  #scheduleCommitUpdate(): void {
    if (this.#stopped) return
    this.#commitUpdate ??= this.#clock.setTimer(COMMIT_UPDATE_DELAY_MS, () => {
      this.#commitUpdate = undefined
      this.#sendQueues.flushAll(this.#transport)
    })
  }

  #turn(): void {
    this.#scheduled = false
    const replicas = this.#next
    this.#next = []
    for (const replica of replicas) {
      replica.isInNextTurn = false
      replica.turn()
    }
    if (this.#sendQueues.flush(this.#transport)) this.#scheduleCommitUpdate()
    // A timer that outlives its update would send the next one early.
    else this.#cancelCommitUpdate()
    let bytes = 0
    for (const replica of replicas) {
      if (bytes < APPLY_BYTES_PER_TURN_MAX) bytes += replica.apply()
      else if (replica.applier.hasWork) this.request(replica)
    }
  }
}
