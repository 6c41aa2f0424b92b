/** Tells members how their hand-outs have ended. The answer for a job with results may wait for their arrival. */
import type { EndedRecords } from '../state/change-effect.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import type { Proposed } from './changes-in-flight.ts'
import type { EndedMessage, QueuedResults } from './job-results.ts'
import type { MemberTable } from './member-table.ts'
import type { Settlement } from './settlements.ts'
import { type TakeBack, takeBackOf } from './take-backs.ts'
import type { WithheldAnswers } from './withheld-answers.ts'

interface AnswerParts {
  readonly state: Pick<ConsumerGroupState, 'isSettled' | 'knownOutcomeOf' | 'listed'>
  readonly members: Pick<MemberTable, 'notify' | 'nowMs' | 'countDone' | 'noteServed'>
  readonly results: Pick<QueuedResults, 'withRefusals'>
  readonly withheld: WithheldAnswers
}

const ENDED_AS = {
  done: 'settled',
  retry: 'settled',
  returned: 'settled',
  postponed: 'settled',
  parked: 'parked',
  superseded: 'taken',
  died: 'taken',
} as const

const REVOKED_FENCES_MAX = 256
/**
 * The latest hand-outs that this node has taken from the members of a group, oldest first. They are kept with the group's
 * state, because an idle group has no leader objects.
 */
const revokedFences = new WeakMap<AnswerParts['state'], Set<number>>()

export class MemberAnswers {
  readonly #parts: AnswerParts

  constructor(parts: AnswerParts) {
    this.#parts = parts
  }

  /** Answers for the ends of an applied change. */
  applied(ended: readonly EndedRecords[], { lost, takeBacks = [], exclusive }: Proposed): void {
    const { members, results } = this.#parts
    const isSeek = exclusive?.change.seek !== undefined
    for (const { fence, member, offsets, outcome } of ended) {
      // Report the records as revoked if the leader returned them on the member's behalf: the member may have
      // acknowledged them meanwhile.
      const wasTaken =
        outcome === 'returned' && (lost?.has(member) === true || this.#wasTakenBack(takeBacks, member, offsets))
      if (outcome === 'done') members.countDone(member, offsets.length)
      else if (wasTaken || isSeek || lost?.has(member) === true) this.#noteRevoked(fence)
      const message = { type: 'ended', fence, offsets, as: wasTaken ? 'taken' : ENDED_AS[outcome] } as const
      for (const exact of results.withRefusals(message)) this.send(member, exact)
    }
    this.sendReady()
  }

  /** Sends an answer, unless it must wait for the results of its job. */
  send(member: number, message: EndedMessage): void {
    const { members, withheld } = this.#parts
    const job = { fence: message.fence, offset: message.offsets[0]! }
    if (!withheld.withhold(job, members.nowMs, { member, message })) members.notify(member, message)
  }

  /** Sends the answers that no longer have to wait. */
  sendReady(): void {
    const { members, withheld } = this.#parts
    for (const { member, message } of withheld.takeReady()) members.notify(member, message)
  }

  /** Answers a member's settlement of records that it does not hold. */
  notHeld(member: number, fence: number, offsets: readonly number[], outcome: Settlement['outcome']): void {
    const { members } = this.#parts
    const isKnown = (offset: number): boolean => this.isAsSettled(offset, outcome)
    const taken = offsets.filter(offset => !isKnown(offset))
    if (taken.length > 0) members.notify(member, { type: 'ended', fence, offsets: taken, as: 'taken' })
    const known = offsets.filter(isKnown)
    const as = outcome === 'parked' ? 'parked' : 'settled'
    if (known.length > 0) members.notify(member, { type: 'ended', fence, offsets: known, as })
  }

  /**
   * Whether the record's state matches `outcome`, as if the settlement had been applied before the member disconnected.
   */
  isAsSettled(offset: number, outcome: Settlement['outcome']): boolean {
    const { state } = this.#parts
    if (outcome === 'done') return state.isSettled(offset)
    if (outcome !== 'parked') return !state.isSettled(offset)
    const listed = state.listed.get(offset)
    return listed !== undefined && listed.dueMs === undefined
  }

  /**
   * Whether an acknowledgement of a record that has left its hand-out repeats one that has counted. A member whose hand-out
   * was revoked must learn of that even if another member has done the record, or it would go on with the key.
   */
  isRepeatedAck(fence: number, offset: number): boolean {
    const { state } = this.#parts
    return state.knownOutcomeOf(offset) === 'done' && revokedFences.get(state)?.has(fence) !== true
  }

  #noteRevoked(fence: number): void {
    const { state } = this.#parts
    const fences = revokedFences.get(state) ?? new Set()
    revokedFences.set(state, fences.add(fence))
    const [oldest = fence] = fences
    if (fences.size > REVOKED_FENCES_MAX) fences.delete(oldest)
  }

  /**
   * Whether these records were returned because of a request to take them back. If so, adds them to that request's count
   * and moves the member to the back of the hand-out order.
   */
  #wasTakenBack(takeBacks: readonly TakeBack[], member: number, offsets: readonly number[]): boolean {
    const found = takeBackOf(takeBacks, member, offsets[0]!)
    if (found === undefined) return false
    found.taken += offsets.length
    this.#parts.members.noteServed(member)
    return true
  }
}
