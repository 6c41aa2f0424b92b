/**
 * Handles proposals from the layers above. Acceptance is reported immediately, and the outcome later.
 *
 * Invariant: nothing is accepted before the first entry of the leader's term is applied, or once the node is stopping.
 */
import type { LogIndex, ReplicaId, StepResult, Term } from '@millrace/raft-core'
import { type FrameBody, FrameKind, frameBytes, MillraceError } from '@millrace/record'
import { plainBody } from '../group/entry-frame.ts'
import type { MemberChange, ProposalWaiter, ProposeResult } from '../group/group-handle.ts'
import type { GroupReplica } from './group-replica.ts'

/** Maximum payload of a proposal, which must fit in one peer message. */
const PROPOSAL_BYTES_MAX = 8 * 1024 * 1024

type Dropped = Extract<ProposeResult, { type: 'dropped' }>

export class GroupProposals {
  /** Set while the node is stopping, to refuse further proposals. */
  draining = false
  readonly #replica: GroupReplica
  /** The term in which this leader proposed its own removal or demotion. */
  #leavingTerm: Term = 0

  constructor(replica: GroupReplica) {
    this.#replica = replica
  }

  /** @throws MillraceError RECORD_TOO_LARGE for a payload above 8 MiB */
  propose(body: FrameBody, waiter: ProposalWaiter): ProposeResult {
    const refused = this.#refusal()
    if (refused !== undefined) return refused
    if (!this.#hasSpaceFor(body)) return dropped('diskFull', 'the disk reserve is reached')
    if (body.payload.length > PROPOSAL_BYTES_MAX) {
      const message = `a payload of ${body.payload.length} bytes is above the limit of ${PROPOSAL_BYTES_MAX}`
      throw new MillraceError('RECORD_TOO_LARGE', message)
    }
    const proposed = { size: frameBytes(body.payload.length), payload: body }
    const result = this.#replica.stepper.step({ type: 'propose', entries: [proposed] })
    return this.#answer(result, body.recordCount, waiter)
  }

  proposeChange({ steps, joining, expectedIndex }: MemberChange, waiter: ProposalWaiter): ProposeResult {
    const refused = this.#refusal()
    if (refused !== undefined) return refused
    const { stepper, places, replicaId } = this.#replica
    const expected = expectedIndex === undefined ? {} : { expectedIndex }
    const change = { steps, transition: 'auto', ...expected } as const
    const result = stepper.step({ type: 'proposeConfigChange', change })
    // The configuration entry names each replica's node, and is encoded in the next turn. Record the nodes of new
    // replicas before that.
    if (result.type === 'accepted') {
      for (const place of joining) places.add(place)
      if (steps.some(step => step.id === replicaId && step.kind !== 'addVoter')) this.#leavingTerm = result.term
    }
    return this.#answer(result, 0, waiter)
  }

  /**
   * Proposes a no-op without waiting for its outcome.
   * @returns whether it was accepted
   */
  proposeNoop(): boolean {
    if (this.#refusal() !== undefined) return false
    const entry = { size: frameBytes(0), payload: plainBody(FrameKind.noop, new Uint8Array(0)) }
    const result = this.#replica.stepper.step({ type: 'propose', entries: [entry] })
    this.#replica.requestTurn()
    return result.type === 'accepted'
  }

  /** Starts a leadership transfer to `target`. */
  transferTo(target: ReplicaId): StepResult {
    const { leadership, stepper } = this.#replica
    if (leadership.role !== 'leader') {
      return { type: 'dropped', reason: 'notLeader', leader: leadership.leader, message: 'not the leader' }
    }
    const result = stepper.step({ type: 'transferLeader', target })
    this.#replica.requestTurn()
    return result
  }

  #hasSpaceFor(body: FrameBody): boolean {
    const { store } = this.#replica.services
    if (store.acceptsAppends) return true
    const content = this.#replica.contentOf(body)
    return content === 'control' || (content === 'copies' && store.acceptsRecords)
  }

  #refusal(): Dropped | undefined {
    const { leadership, halted } = this.#replica
    if (halted !== undefined) return dropped('halted', halted)
    const failure = this.#replica.applyHalt.status
    if (failure !== undefined) return dropped(failure.isEverywhere ? 'halted' : 'transferring', failure.reason)
    if (this.draining) return dropped('transferring', 'the node is stopping')
    // Refuse proposals after the leader has proposed its own removal, because it would never learn their outcome.
    if (this.#leavingTerm === leadership.term) return dropped('transferring', 'the leader is being removed')
    if (leadership.leading || leadership.role !== 'leader') return undefined
    return dropped('starting', 'the leader has not applied the first entry of its term yet')
  }

  #answer(result: StepResult, recordCount: number, waiter: ProposalWaiter): ProposeResult {
    if (result.type === 'ok') return dropped('notLeader', 'the proposal was forwarded')
    if (result.type === 'dropped') return result
    this.#replica.requestTurn()
    return this.#accepted(result.index, result.term, recordCount, waiter)
  }

  #accepted(index: LogIndex, term: Term, recordCount: number, waiter: ProposalWaiter): ProposeResult {
    const baseOffset = this.#replica.leadership.accepted(index, term, recordCount, waiter)
    return { type: 'accepted', index, term, baseOffset }
  }
}

function dropped(reason: Dropped['reason'], message: string): Dropped {
  return { type: 'dropped', reason, message }
}
