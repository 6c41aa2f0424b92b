/**
 * One replica's role, term and leader as seen by the layers above, and its pending proposals.
 *
 * Invariant: proposals are accepted only between the `started` and `stopped` events, that is, while this replica leads
 * a term whose first entry it has applied. The state machine has then seen all earlier entries.
 */
import type { LogIndex, ReplicaId, Role, SoftState, Term } from '@millrace/raft-core'
import { NONE } from '@millrace/raft-core'
import type { Frame } from '@millrace/record'
import type { ProposalWaiter } from '../group/group-handle.ts'
import type { StateMachine } from '../group/state-machine.ts'
import { ProposalWaiters } from './proposal-waiters.ts'

export class Leadership {
  role: Role = 'follower'
  leader: ReplicaId = NONE
  term: Term
  readonly #machine: Pick<StateMachine, 'leadership'>
  readonly #waiters = new ProposalWaiters()
  /** The term in which this leader accepts proposals, or 0. */
  #startedTerm: Term = 0
  /** A term in which this replica led and then failed to apply an entry. */
  #spentTerm: Term = 0
  /** Offset of the next record that is accepted. */
  #nextOffset = 0
  /**
   * Set when the replica stops leading: the term that it led, and when its pending proposals fail with an unknown
   * outcome.
   */
  #expiry: { readonly term: Term; readonly atMs: number } | undefined

  constructor(term: Term, machine: Pick<StateMachine, 'leadership'>) {
    this.term = term
    this.#machine = machine
  }

  get leading(): boolean {
    return this.#startedTerm !== 0
  }

  /**
   * Whether this leader refuses proposals for the rest of its term, because an apply failure made the state machine
   * drop those in flight.
   */
  get isSpent(): boolean {
    return this.role === 'leader' && this.term === this.#spentTerm
  }

  get pendingProposals(): number {
    return this.#waiters.size
  }

  /**
   * Copies role, leader and term from the core.
   *
   * @returns whether observers must be notified
   */
  update(soft: SoftState | undefined, term: Term, expireAtMs: number): boolean {
    const changed = soft !== undefined && (soft.leader !== this.leader || soft.role !== this.role)
    if (soft !== undefined) {
      this.role = soft.role
      this.leader = soft.leader
    }
    this.term = term
    if (this.#startedTerm === 0 || (this.role === 'leader' && term === this.#startedTerm)) return changed
    this.#expiry = { term: this.#startedTerm, atMs: expireAtMs }
    this.#startedTerm = 0
    this.#machine.leadership({ type: 'stopped' })
    return true
  }

  /**
   * Records that an entry of `term` was applied. `nextOffset` is the log's end offset.
   *
   * @returns true if this leader now starts to accept proposals
   */
  appliedTerm(term: Term, nextOffset: number): boolean {
    if (this.role !== 'leader' || term !== this.term || this.leading || this.isSpent) return false
    this.#startedTerm = term
    this.#nextOffset = nextOffset
    this.#machine.leadership({ type: 'started', term, nextOffset })
    return true
  }

  /**
   * Registers the waiter of a proposal that the core has accepted.
   * @returns the offset of its first record
   */
  accepted(index: LogIndex, term: Term, recordCount: number, waiter: ProposalWaiter): number {
    const baseOffset = this.#nextOffset
    this.#nextOffset += recordCount
    this.#waiters.add(index, term, waiter)
    return baseOffset
  }

  applied(frame: Frame, result: unknown): void {
    this.#waiters.applied(frame, result)
  }

  expire(nowMs: number): void {
    if (this.#expiry === undefined || nowMs < this.#expiry.atMs) return
    const { term } = this.#expiry
    this.#expiry = undefined
    this.#waiters.expire(term, `leadership of term ${term} was lost, and the proposal may or may not be committed`)
  }

  /** Fails pending proposals with an unknown outcome, because an installed snapshot may or may not include them. */
  stateReplaced(): void {
    this.#waiters.expire(Number.POSITIVE_INFINITY, 'a snapshot was installed before the entry was applied here')
  }

  /**
   * Stops accepting proposals after an apply failure, and fails pending ones with an unknown outcome. The role is
   * unchanged.
   */
  stopServing(reason: string): void {
    if (this.leading) {
      this.#spentTerm = this.#startedTerm
      this.#startedTerm = 0
      this.#machine.leadership({ type: 'stopped' })
    }
    this.#waiters.expire(Number.POSITIVE_INFINITY, reason)
  }

  /**
   * Ends leadership and fails pending proposals when the replica stops. `notifyMachine` also informs the state machine.
   */
  close(reason: string, notifyMachine: boolean): void {
    const wasLeading = this.leading
    this.#startedTerm = 0
    this.role = 'follower'
    this.leader = NONE
    if (wasLeading && notifyMachine) this.#machine.leadership({ type: 'stopped' })
    this.#waiters.expire(Number.POSITIVE_INFINITY, reason)
  }
}
