/**
 * Receives the settlements of a consumer group's members, and decides when a change must carry them. An acknowledgement for
 * which nothing waits shares a later entry.
 */
import { isAscending, type MillraceError } from '@millrace/record'
import type { PartitionSettings } from '../../../catalogue/group-settings.ts'
import type { Dispatcher } from '../dispatch/dispatcher.ts'
import type { HandOutEnd } from '../state/consumer-change.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import type { HandOutRecords } from '../state/hand-out-records.ts'
import type { CancelLocks } from './cancel-locks.ts'
import type { ChangesInFlight } from './changes-in-flight.ts'
import type { JobResults, QueuedResults } from './job-results.ts'
import type { LatePauses } from './late-pauses.ts'
import type { MemberAnswers } from './member-answers.ts'
import type { MemberTable } from './member-table.ts'
import { endOf } from './retry-policy.ts'
import { type Settlement, Settlements } from './settlements.ts'
import type { WithheldAnswers } from './withheld-answers.ts'

/** A settlement or lease renewal from a polling member, which has no stream. */
export interface TakenResult
  extends Partial<Pick<Settlement, 'outcome' | 'delayMs' | 'error' | 'unstarted' | 'holdsKey' | 'pauses'>> {
  readonly fence: number
  readonly offset: number
  /** Results to append. Allowed only with the outcome `done`. */
  readonly results?: JobResults['results'] | undefined
}

interface QueueParts {
  readonly state: Pick<ConsumerGroupState, 'handOuts' | 'lockedByCancel'>
  /** A seek replaces the dispatcher. */
  readonly dispatcher: () => Pick<Dispatcher, 'queues' | 'held' | 'roomForNew'>
  readonly members: Pick<MemberTable, 'nowMs' | 'noteActivity'>
  readonly inFlight: Pick<ChangesInFlight, 'settlements'>
  readonly results: QueuedResults
  readonly answers: Pick<MemberAnswers, 'send' | 'notHeld' | 'isAsSettled' | 'isRepeatedAck'>
  readonly withheld: Pick<WithheldAnswers, 'withhold'>
  readonly cancelLocks: Pick<CancelLocks, 'settled'>
  readonly latePauses: Pick<LatePauses, 'isLate'>
  /** Returns a number from 0 to 1, for retry jitter. */
  readonly random: () => number
}

/** How long a non-urgent settlement may wait to piggyback on another entry. */
const SETTLE_DELAY_MS = 1_000
/** Redelivery delay for a record whose results were temporarily refused. */
const REFUSED_WAIT_MS = 1_000

export class SettlementQueue {
  readonly #parts: QueueParts
  #queued = new Settlements()
  #dueMs = Number.POSITIVE_INFINITY

  constructor(parts: QueueParts) {
    this.#parts = parts
  }

  get isEmpty(): boolean {
    return this.#queued.isEmpty
  }

  /** When a change has to be proposed, on the clock of the member deadlines. */
  get dueMs(): number {
    return this.#dueMs
  }

  /** Whether the record's settlement is queued, with or without results. */
  has(fence: number, offset: number): boolean {
    return this.#queued.has(fence, offset) || this.#parts.results.has({ fence, offset })
  }

  /** Makes a change due: now if it is urgent, and otherwise after a delay in which it may share an entry. */
  schedule(isUrgent: boolean): void {
    this.#dueMs = Math.min(this.#dueMs, this.#parts.members.nowMs + (isUrgent ? 0 : SETTLE_DELAY_MS))
  }

  /** @param isAwaited whether a caller waits for the settlements to commit */
  settle(member: number, settlements: readonly Settlement[], isAwaited = false): void {
    const { state, cancelLocks, answers } = this.#parts
    const dispatcher = this.#parts.dispatcher()
    for (const settlement of settlements) {
      const { fence, offsets, outcome } = settlement
      const handOut = state.handOuts.get(fence)
      const records = handOut?.member === member ? handOut.records : undefined
      const held = records?.among(offsets) ?? []
      if (held.length < offsets.length) {
        const ended = offsets.filter(offset => records?.has(offset) !== true)
        cancelLocks.settled(fence, ended)
        answers.notHeld(member, fence, ended, outcome)
      }
      if (records === undefined || held.length === 0) continue
      const blocksOthers = this.#areAwaited(records, this.#add(settlement, held))
      if (settlement.unstarted === true) dispatcher.held.notBegun(held)
      // At the limit on open records, new hand-outs wait for this settlement.
      this.schedule(isAwaited || blocksOthers || outcome !== 'done' || dispatcher.roomForNew <= 0)
    }
  }

  /** Fails the attempt of a handler whose key cannot be paused. The member is told why. */
  refusePause(member: number, { fence, offsets }: Settlement, refusal: MillraceError): void {
    const handOut = this.#parts.state.handOuts.get(fence)
    if (handOut?.member === member)
      for (const offset of handOut.records.among(offsets)) this.#parts.results.refuse({ fence, offset }, refusal)
    this.settle(member, [{ fence, offsets, outcome: 'failed', error: `its key was not paused: ${refusal.message}` }])
  }

  /** Settles a record atomically with its results. The member is notified of the exact outcome. */
  settleWithResults(member: number, job: JobResults): void {
    const { state, cancelLocks, answers, results } = this.#parts
    const { fence, offset } = job
    const offsets = [offset]
    const handOut = state.handOuts.get(fence)
    if (handOut?.member !== member || !handOut.records.has(offset)) {
      cancelLocks.settled(fence, offsets)
      answers.send(member, { type: 'ended', fence, offsets, as: results.outcomeOf(job) })
      return
    }
    if (results.has(job) || results.isRefused(job)) return
    const refusal = job.refusal ?? results.refusal
    if (refusal === undefined) {
      results.add(job)
      return
    }
    results.refuse(job, refusal)
    const end = refusal.retryable
      ? ({ outcome: 'returned', delayMs: REFUSED_WAIT_MS } as const)
      : ({ outcome: 'failed' } as const)
    this.settle(member, [{ fence, offsets, error: `its results were refused: ${refusal.message}`, ...end }])
  }

  /**
   * Settles a record for a polling caller, whichever member holds it, or renews the lease if there is no outcome. The
   * caller waits for the commit.
   *
   * @returns false if the record is no longer held under this fence, unless the call repeats its acknowledgement
   */
  settleTaken({ fence, offset, outcome, results, ...details }: TakenResult): boolean {
    const { state, members, cancelLocks, withheld, answers } = this.#parts
    const handOut = state.handOuts.get(fence)
    if (handOut?.records.has(offset) !== true) {
      const cancelled = state.lockedByCancel.get(offset)
      if (outcome !== undefined) cancelLocks.settled(fence, [offset])
      else if (cancelled?.fence === fence) members.noteActivity(cancelled.member)
      // A retry waits for the results to arrive, like the original call.
      if (results !== undefined) withheld.withhold({ fence, offset }, members.nowMs)
      return outcome === 'done' && results === undefined && answers.isRepeatedAck(fence, offset)
    }
    members.noteActivity(handOut.member)
    if (results !== undefined) this.settleWithResults(handOut.member, { fence, offset, results })
    else if (outcome !== undefined)
      this.settle(handOut.member, [{ fence, offsets: [offset], outcome, ...details }], true)
    return true
  }

  /**
   * Whether a {@link settleTaken} call took effect. Check after the commit: an earlier change may have taken the record
   * back.
   */
  hasCounted({ fence, offset, outcome }: TakenResult): boolean {
    if (outcome !== undefined) return this.#parts.answers.isAsSettled(offset, outcome)
    return this.#parts.state.handOuts.get(fence)?.records.has(offset) === true
  }

  /** The ends of the completed records. Those with results are not among them. */
  doneEnds(): HandOutEnd[] {
    return this.#queued.doneEnds(this.#parts.state)
  }

  /** The ends that the other queued settlements ask for. */
  otherEnds(settings: PartitionSettings): HandOutEnd[] {
    const { state, dispatcher, latePauses, random } = this.#parts
    return this.#queued.otherEnds(state, (one, record, offset) => ({
      ...endOf(one, record, settings, random),
      ...(settings.storesKeys === true && { key: dispatcher().queues.keys?.keyOf(offset) }),
      ...(one.pauses !== undefined && !latePauses.isLate(one.pauses, one.fence) && { pauses: one.pauses }),
    }))
  }

  take(): Settlements {
    const taken = this.#queued
    this.#queued = new Settlements()
    this.#dueMs = Number.POSITIVE_INFINITY
    return taken
  }

  /** Requeues settlements after Raft refused their proposal. */
  putBack(settlements: Settlements): void {
    this.#queued.addAll(settlements)
  }

  /**
   * Keeps a settlement for the next change, except for records that a change in flight settles.
   *
   * @param held the settlement's offsets that its hand-out contains
   * @returns the offsets that were kept
   */
  #add(settlement: Settlement, held: readonly number[]): readonly number[] {
    const { fence, outcome } = settlement
    const inFlight = this.#parts.inFlight.settlements
    const areNew = [this.#queued, ...inFlight].every(known => known.endsBelow(fence, held[0]!))
    if (outcome === 'done' && areNew && isAscending(held)) {
      this.#queued.addDone(fence, held)
      return held
    }
    const added = held.filter(offset => !inFlight.some(known => known.has(fence, offset)))
    for (const offset of added) this.#queued.add(offset, settlement)
    return added
  }

  /** Whether other records wait for the end of one of these. */
  #areAwaited(records: HandOutRecords, offsets: readonly number[]): boolean {
    const { keys, locks } = this.#parts.dispatcher().queues
    if (keys === undefined && records.isFresh && locks.isEmpty) return false
    // Suspected poison records are handed out one at a time, so the next one waits for this settlement.
    return offsets.some(
      offset =>
        (!records.isFresh && records.get(offset)!.deaths > 0) ||
        locks.isAwaited(records.lockOf(offset)!) ||
        keys?.isAwaited(offset) === true,
    )
  }
}
