/**
 * What a replica does while its state machine cannot apply a committed entry. It goes on voting and storing, so that the
 * group keeps its majority, and it may be elected, so that an operator can give the entry up. It accepts no proposals, and
 * hands its leadership to any replica that is past the entry. It goes on when it has the state of such a replica.
 */
import type { LogIndex, ReplicaId } from '@millrace/raft-core'
import { MillraceError } from '@millrace/record'
import type { ApplyFailure } from '../group/group-handle.ts'
import type { StateAnswer } from '../peers/state-calls.ts'
import type { GroupReplica } from './group-replica.ts'

export class ApplyHalt {
  readonly #replica: GroupReplica
  /** The commit index at which no other replica could go on either. A later entry may have changed that. */
  #everywhereAt: LogIndex | undefined

  constructor(replica: GroupReplica) {
    this.#replica = replica
  }

  /** Undefined while entries are applied. */
  get status(): ApplyFailure | undefined {
    const { applier, stepper } = this.#replica
    if (applier.failure === undefined) return undefined
    const { frame, reason } = applier.failure
    return { index: frame.header.index, reason, isEverywhere: this.#everywhereAt === stepper.commit }
  }

  /** The answer to those who need an entry that is not applied; undefined while entries are applied. */
  get error(): MillraceError | undefined {
    const { status } = this
    if (status === undefined) return undefined
    const message = `group ${this.#replica.group} cannot apply entry ${status.index}: ${status.reason}`
    return new MillraceError(status.isEverywhere ? 'PARTITION_HALTED' : 'NO_LEADER', message)
  }

  /** The state machine has just failed. */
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

  /** Another replica has applied the entry. */
  passedBy(peer: ReplicaId): void {
    this.#everywhereAt = undefined
    if (this.#replica.applier.failure !== undefined) this.#replica.proposals.transferTo(peer)
  }

  /**
   * @param answers of all connected replicas, which were asked for a state past the entry; undefined: the call failed
   * @param commit index before they were asked
   */
  asked(answers: ReadonlyMap<ReplicaId, StateAnswer | undefined>, commit: LogIndex): void {
    const { applier, configuration, replicaId, observers } = this.#replica
    if (applier.failure === undefined) return
    const { voters } = configuration
    // A replica that is cut off does not know what the others can do.
    const isMajority = voters.filter(id => id === replicaId || answers.has(id)).length * 2 > voters.length
    const before = this.#everywhereAt
    this.#everywhereAt = isMajority && [...answers.values()].every(answer => answer === 'absent') ? commit : undefined
    if (this.#everywhereAt !== before) observers.notify({ type: 'halted' })
  }
}
