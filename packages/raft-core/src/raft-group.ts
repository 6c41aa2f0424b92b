/** The Raft algorithm for one replica of one group: it takes inputs and returns outputs. */

import { GroupState } from './group/group-state.ts'
import { statusOf } from './group/group-status.ts'
import { startNewGroup } from './group/initial-leader.ts'
import { hasCommittedInTerm } from './group/reads.ts'
import { stepInput } from './group/step.ts'
import { hasOutput, takeOutput } from './group/take-output.ts'
import type { InitialState, RaftConfig, RandomInt } from './interface/config.ts'
import type { LogIndex, Term } from './interface/ids.ts'
import { checkInitialState } from './interface/initial-state.ts'
import type { Input, StepResult } from './interface/input.ts'
import type { Output } from './interface/output.ts'
import { resolveConfig } from './interface/settings.ts'
import type { GroupStatus } from './interface/status.ts'

/**
 * One replica of one Raft group. It does no I/O, reads no clock and has no randomness of its own: the same inputs lead
 * to the same outputs. The caller invokes {@link step} for every event, then {@link takeOutput} once, and carries out
 * the output; see docs/internals/raft-core.md for the order.
 *
 * If any method throws, an invariant is broken (two leaders in one term, a committed entry about to be replaced), and
 * the caller must stop this replica.
 *
 * Semantics: Raft (Ongaro, Ousterhout 2014; Ongaro's thesis) as etcd-io/raft does it with asynchronous storage writes.
 */
export class RaftGroup<P = unknown> {
  readonly #state: GroupState<P>

  /**
   * @param initial the state in storage
   * @param randomInt a uniform integer in [0, bound)
   * @throws RangeError for a setting out of range, or an impossible state
   */
  constructor(config: RaftConfig, initial: InitialState<P>, randomInt: RandomInt) {
    checkInitialState(initial)
    this.#state = new GroupState<P>(resolveConfig(config), initial, randomInt)
    if (initial.electedAtCreation === true) startNewGroup(this.#state)
  }

  /** Processes one input. The result is immediate; everything that the caller must do is in the next output. */
  step(input: Input<P>): StepResult {
    return stepInput(this.#state, input)
  }

  /** Whether {@link takeOutput} would return anything to do. */
  hasOutput(): boolean {
    return hasOutput(this.#state)
  }

  /**
   * Returns everything that has to be done since the last call. The caller must do it, because it is returned only
   * once.
   */
  takeOutput(): Output<P> {
    return takeOutput(this.#state)
  }

  /** Builds the current status, for diagnostics and tests. Not for hot paths. */
  status(): GroupStatus {
    return statusOf(this.#state)
  }

  /** Term of the entry at `index`; undefined below the log's base and above its end. */
  term(index: LogIndex): Term | undefined {
    return this.#state.log.term(index)
  }

  /** Sets the election timeout in ticks until the next change of role. For tests and tools. */
  overrideElectionTimeout(ticks: number): void {
    this.#state.electionTimeout = ticks
  }

  /**
   * Whether this leader may answer a read without asking its peers, after it has applied all committed entries. Must be
   * called when the value is read. Always false before the first commit of its term, because until then the leader does
   * not know what earlier terms have committed.
   */
  leaseValid(nowMs: number): boolean {
    return this.#state.role === 'leader' && hasCommittedInTerm(this.#state) && this.#state.lease.valid(nowMs)
  }
}
