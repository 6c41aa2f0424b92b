/**
 * A replica's behaviour while its state machine cannot apply a committed entry. The replica continues to vote and store
 * entries, so that the Raft group keeps its majority, and may be elected, so that an operator can abandon the entry. It
 * accepts no proposals, and transfers leadership to any replica that has applied the entry. It resumes once it has
 * fetched such a replica's state.
 */
import type { LogIndex, ReplicaId } from '@millrace/raft-core'
import { MillraceError } from '@millrace/record'
import type { ApplyFailure } from '../group/group-handle.ts'
import type { StateAnswer } from '../peers/state-calls.ts'
import type { GroupReplica } from './group-replica.ts'

export class ApplyHalt {
  readonly #replica: GroupReplica
  /**
   * The commit index when all other replicas were found to fail on the same entry. That finding is void once more
   * entries commit.
   */
  #everywhereAt: LogIndex | undefined

  constructor(replica: GroupReplica) {
    this.#replica = replica
  }

  /** The current apply failure, if any. */
  get status(): ApplyFailure | undefined {
    const { applier, stepper } = this.#replica
    if (applier.failure === undefined) return undefined
    const { frame, reason } = applier.failure
    return { index: frame.header.index, reason, isEverywhere: this.#everywhereAt === stepper.commit }
  }

  /** The error for callers that are blocked by the apply failure, if there is one. */
  get error(): MillraceError | undefined {
    const { status } = this
    if (status === undefined) return undefined
    const message = `group ${this.#replica.group} cannot apply entry ${status.index}: ${status.reason}`
    return new MillraceError(status.isEverywhere ? 'PARTITION_HALTED' : 'NO_LEADER', message)
  }

  /** Handles a failure of the state machine: fails proposals and reads, and tries to fetch a peer's state. */
  begin(): void {
    const { leadership, reads, observers, state } = this.#replica
    this.#everywhereAt = undefined
    const error = this.error!
    this.#replica.report('error', `replica halted: ${error.message}`)
    leadership.stopServing(error.message)
    reads.close(error)
    observers.notify({ type: 'halted' })
    observers.notify({ type: 'leader' })
    state.fetch.fetchIfNeeded()
  }

  /** Called when `peer` has applied the entry that failed here. Transfers any leadership to it. */
  appliedBy(peer: ReplicaId): void {
    this.#everywhereAt = undefined
    if (this.#replica.applier.failure !== undefined) this.#replica.proposals.transferTo(peer)
  }

  /**
   * Decides whether the entry fails on all replicas.
   * @param answers each connected replica's response to a request for a state past the entry; undefined if the call
   * failed
   * @param commit the commit index before the requests
   */
  asked(answers: ReadonlyMap<ReplicaId, StateAnswer | undefined>, commit: LogIndex): void {
    const { applier, configuration, replicaId, observers } = this.#replica
    if (applier.failure === undefined) return
    const { voters } = configuration
    // A replica that cannot reach a majority must not conclude that the entry fails everywhere.
    const isMajority = voters.filter(id => id === replicaId || answers.has(id)).length * 2 > voters.length
    const before = this.#everywhereAt
    this.#everywhereAt = isMajority && [...answers.values()].every(answer => answer === 'absent') ? commit : undefined
    if (this.#everywhereAt !== before) observers.notify({ type: 'halted' })
  }
}
