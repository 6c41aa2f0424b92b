/**
 * The lane of one producer to one partition. It assigns sequence numbers, decides what to send and when, and determines
 * each batch's outcome. A pure state machine without I/O, clocks, timers or promises: inputs are method calls with the
 * current time, and outputs are the actions from {@link AppendLane.takeActions}.
 *
 * Invariants: no batch is stored twice, batches are stored in enqueue order, a batch reported as `not_stored` is never
 * stored, and every batch is settled exactly once.
 *
 * A broker accepts (id, epoch, sequence) only if it is the epoch's next sequence number or 0 of a higher epoch. It
 * remembers what it accepted and rejects lower epochs. Late or duplicate attempts are therefore harmless, and only
 * renumbering needs care:
 *
 * - A batch is renumbered only if it is certainly not stored under its old number. That holds if all its attempts were
 *   answered (the batch is *certain*), or if a certain batch precedes it in the epoch and so leaves a gap.
 * - A number is reused only if no batch with that or a later number is uncertain. Otherwise a new epoch starts, which
 *   fences the old epoch's in-flight attempts (`lane-renumbering.ts`).
 * - A new epoch starts only when no batch of the old epoch remains, since it would fence that batch too.
 *
 * A failed key condition is certain even after a lost attempt. The leader checks for a duplicate first, so the batch is
 * not in its log; and the rejection names a committed record of the key, so later attempts are rejected too. A
 * conditional batch is in flight alone, and no later batch is numbered yet:
 *
 * - If all its records are rejected, it fails as `not_stored`. If it was uncertain, the second rule starts a new epoch.
 * - If only some are rejected, the rest is resent immediately under the same number. The partition accepts one batch
 *   per number, so the rest is stored at most once and keeps its uncertainty. Responses to earlier attempts are
 *   ignored.
 *
 * Rejected jobs of flows are removed the same way, but only from a certain batch, because a lost attempt may have seen
 * different permissions or flows. Later batches then hit a sequence gap and are resent after the lane drains.
 */

import { invariants } from '@millrace/record'
import { backoffMs } from '../base/backoff.ts'
import type { Answer, Failure } from './answer.ts'
import { timeoutFailure, verdictOf } from './answer.ts'
import type { LaneAction, LaneConfig, LaneRandom } from './lane-action.ts'
import { renumber } from './lane-renumbering.ts'
import { type LaneBatch, newSlot, type Slot, uncertainPrefix } from './lane-slot.ts'

export type { LaneBatch } from './lane-slot.ts'

type Link =
  | { readonly state: 'none' }
  | { readonly state: 'waiting'; readonly until: number }
  | { readonly state: 'finding' }
  | { readonly state: 'linked'; readonly link: number; readonly inflightBatchesMax: number }

/** Sequence numbers have 32 bits on the wire. A new epoch starts at this value, long before they overflow. */
const SEQUENCE_MAX = 0x7fff_ffff
/** Maximum attempts of a batch that gets implausible responses (an unexplained sequence gap, or corruption). */
const IMPLAUSIBLE_ANSWERS_MAX = 3

export class AppendLane {
  readonly #config: LaneConfig
  readonly #random: LaneRandom
  #actions: LaneAction[] = []
  #slots: Slot[] = []
  readonly #byAttempt = new Map<number, Slot>()
  #link: Link = { state: 'none' }
  #producerId: Uint8Array
  #epoch = 0
  #nextSequence = 0
  #lastAttempt = 0
  #inFlight = 0
  /**
   * When the lane last received a response for the head of its pipeline. The next batch's attempt timeout counts from
   * then.
   */
  #answeredAt = 0
  /** Set after a batch is rejected: the lane sends nothing until all in-flight batches are answered. */
  #draining = false
  /** Whether to start a new producer epoch once no batch with a sequence number remains, and with which producer id. */
  #newEpochDue: 'no' | 'same-id' | 'fresh-id' = 'no'
  /**
   * The rejection by a partition that no longer knows the producer. Kept until the lane's in-flight batches are
   * answered.
   */
  #forgotten: Failure | null = null
  /**
   * Whether to look up the leader again once all in-flight batches are answered, either immediately (on a first
   * failure) or after a backoff.
   */
  #searchAfterDrain: 'at-once' | 'later' | null = null
  /** Consecutive failures, for the backoff. */
  #failures = 0
  /** The latest failure since a batch was last stored. */
  #lastFailure: Failure | undefined

  constructor(config: LaneConfig, random: LaneRandom) {
    this.#config = config
    this.#random = random
    this.#producerId = random.producerId()
  }

  /** Number of batches in flight. */
  get inFlight(): number {
    return this.#inFlight
  }

  /** Number of batches in the lane, sent or unsent. */
  get size(): number {
    return this.#slots.length
  }

  /** Whether the lane is empty, so that a new batch would not wait behind others. */
  get idle(): boolean {
    return this.#slots.length === 0
  }

  takeActions(): LaneAction[] {
    const actions = this.#actions
    this.#actions = []
    return actions
  }

  /** The latest time at which `tick` must be called, or `Infinity` if no call is needed. */
  wakeAt(): number {
    let at = this.#attemptDeadline()
    if (this.#link.state === 'waiting' && this.#slots.length > 0) at = Math.min(at, this.#link.until)
    for (const slot of this.#slots) {
      if (!slot.abandoned && slot.refusal === null) at = Math.min(at, slot.batch.deadline)
    }
    return at
  }

  enqueue(batch: LaneBatch, now: number): void {
    this.#slots.push(newSlot(batch))
    this.#pump(now)
  }

  /** Whether the batch has no sequence number, so that it is not stored and may still be changed or withdrawn. */
  unsent(id: number): boolean {
    return this.#slots.some(slot => slot.batch.id === id && slot.sequence < 0)
  }

  /** Whether this attempt is in flight, and no other attempt of its batch can be stored. */
  isOnlyAttempt(attempt: number): boolean {
    const slot = this.#byAttempt.get(attempt)
    return slot?.attempt === attempt && !slot.uncertain
  }

  /**
   * Removes an unsent batch.
   * @returns false if it already has a sequence number or has left the lane
   */
  withdraw(id: number): boolean {
    const slot = this.#slots.find(s => s.batch.id === id)
    if (slot === undefined || slot.sequence >= 0) return false
    this.#remove(slot)
    return true
  }

  /** Called when the lane's connection to the leader has completed its handshake. */
  linked(link: number, now: number, inflightBatchesMax: number = this.#config.inflightBatchesMax): void {
    if (this.#link.state !== 'finding') return
    this.#link = { state: 'linked', link, inflightBatchesMax }
    this.#pump(now)
  }

  /** Called when the leader is currently unknown or unreachable. */
  notFound(now: number, why?: Failure): void {
    if (this.#link.state !== 'finding') return
    this.#lastFailure = why
    this.#failures++
    this.#wait(now)
  }

  /** Fails all batches, for example because the topic does not exist. Waits for in-flight batches first. */
  permanentFailure(failure: Failure, now: number): void {
    if (this.#link.state === 'finding') this.#link = { state: 'none' }
    for (const slot of this.#slots) slot.refusal ??= failure
    this.#drain(now)
  }

  /** Moves the lane to a better connection: drains the in-flight batches, then looks up the leader again. */
  relink(now: number): void {
    if (this.#link.state !== 'linked') return
    this.#searchAfterDrain ??= 'at-once'
    this.#drain(now)
  }

  /** Called when the lane's connection has closed. The outcome of its in-flight batches becomes uncertain. */
  unlinked(link: number, now: number, why?: Failure): void {
    if (this.#link.state !== 'linked' || this.#link.link !== link) return
    this.#lastFailure = why ?? this.#lastFailure
    for (const slot of this.#slots) {
      if (slot.attempt === 0) continue
      slot.attempt = 0
      slot.uncertain = true
    }
    this.#inFlight = 0
    this.#searchAfterDrain ??= 'at-once'
    this.#removeAfterDrain(now)
  }

  /** Handles a response. A response to a superseded attempt counts only if it reports success. */
  answer(attempt: number, answer: Answer, now: number): void {
    const slot = this.#byAttempt.get(attempt)
    if (slot === undefined) return
    if (slot === this.#nextInLine()) this.#answeredAt = now
    if (answer.ok) {
      this.#failures = 0
      this.#lastFailure = undefined
      if (!slot.abandoned) this.#actions.push({ type: 'settle', batch: slot.batch, answer })
      this.#remove(slot)
    } else if (slot.attempt === attempt) {
      this.#refused(slot, answer)
    } else return
    if (this.#inFlight === 0 && this.#draining) this.#removeAfterDrain(now)
    else this.#pump(now)
  }

  tick(now: number): void {
    this.#expire(now)
    const link = this.#link
    if (link.state === 'linked' && this.#attemptDeadline() <= now) {
      invariants?.reached('an attempt of a lane times out')
      this.#actions.push({ type: 'suspect', link: link.link })
      this.unlinked(link.link, now)
    }
    this.#pump(now)
  }

  /** Fails all remaining batches. No method may be called afterwards. */
  close(failure: Failure): void {
    const maybeStored = uncertainPrefix(this.#slots)
    for (const [i, slot] of [...this.#slots].entries()) {
      this.#settleFailed(slot, failure, i < maybeStored ? 'unknown' : 'not_stored')
      this.#remove(slot)
    }
  }

  /** The oldest in-flight batch, which is answered first because a partition processes batches in order. */
  #nextInLine(): Slot | undefined {
    return this.#slots.find(slot => slot.attempt !== 0)
  }

  /**
   * The attempt deadline of the oldest in-flight batch. Later batches have none yet, since on a slow link they queue
   * behind it.
   */
  #attemptDeadline(): number {
    const next = this.#nextInLine()
    if (next === undefined) return Number.POSITIVE_INFINITY
    return Math.max(next.sentAt, this.#answeredAt) + this.#config.attemptTimeoutMs
  }

  #refused(slot: Slot, failure: Failure): void {
    slot.attempt = 0
    this.#inFlight--
    this.#draining = true
    if (failure.outcome === 'unknown' && failure.code !== 'PRODUCER_UNKNOWN') slot.uncertain = true
    // A sequence gap only means that an earlier batch was rejected, so keep that batch's failure.
    if (failure.code !== 'PRODUCER_SEQUENCE_GAP') this.#lastFailure = failure
    switch (verdictOf(failure)) {
      case 'forgotten':
        // Behind a rejected batch, PRODUCER_UNKNOWN is just a sequence gap: the partition may not have seen the
        // producer yet.
        if (slot === this.#slots[0]) this.#forgotten = failure
        return
      case 'conflict':
        slot.refusal = failure
        this.#newEpochDue = failure.code === 'PRODUCER_FENCED' ? 'fresh-id' : 'same-id'
        return
      case 'unmet':
        this.#unmet(slot, failure)
        return
      case 'terminal':
        slot.refusal = failure
        return
      case 'retry':
        this.#refusedForNow(slot, failure)
    }
  }

  /**
   * Handles a batch's failed conditions or rejected jobs. Leader and connection are healthy, so no backoff or lookup is
   * needed.
   */
  #unmet(slot: Slot, failure: Failure): void {
    this.#failures = 0
    this.#lastFailure = undefined
    if (failure.refuses === 'some' && !slot.abandoned) {
      this.#forgetAttempts(slot)
      this.#actions.push({ type: 'amend', batch: slot.batch, failure })
      return
    }
    slot.refusal = failure
    if (slot.uncertain && this.#newEpochDue === 'no') this.#newEpochDue = 'same-id'
    slot.uncertain = false
  }

  #refusedForNow(slot: Slot, failure: Failure): void {
    if (failure.code === 'PRODUCER_SEQUENCE_GAP') {
      // A gap is expected behind a rejected batch. For the first batch, it means that the broker lost acknowledged
      // state.
      if (slot !== this.#slots[0]) return
      if (++slot.implausibleAnswers >= IMPLAUSIBLE_ANSWERS_MAX)
        this.#forgotten = { ...failure, code: 'PRODUCER_UNKNOWN' }
    } else if (failure.code === 'CORRUPT_BATCH' && ++slot.implausibleAnswers >= IMPLAUSIBLE_ANSWERS_MAX) {
      slot.refusal = failure
      return
    }
    this.#searchAfterDrain = failure.code === 'NOT_LEADER' ? 'at-once' : 'later'
  }

  #expire(now: number): void {
    const drained = this.#inFlight === 0
    let changed = false
    for (const slot of [...this.#slots]) {
      if (slot.batch.deadline > now || slot.abandoned || slot.refusal !== null) continue
      const failure = timeoutFailure(this.#lastFailure)
      // If every attempt was rejected, the batch is not stored. The lane removes it once no batch is in flight, before
      // it resends anything.
      const isRefused = slot.attempt === 0 && !slot.uncertain
      changed = true
      if (slot.sequence < 0) {
        this.#settleFailed(slot, failure, 'not_stored')
        this.#remove(slot)
      } else {
        invariants?.reached('a batch that was sent reaches its deadline')
        this.#settleFailed(slot, failure, isRefused ? 'not_stored' : 'unknown')
        slot.abandoned = true
        if (isRefused) {
          slot.refusal = failure
          this.#draining = true
        }
      }
    }
    if (changed && drained) this.#removeAfterDrain(now)
  }

  /** Stops sending until all in-flight batches are answered. */
  #drain(now: number): void {
    this.#draining = true
    if (this.#inFlight === 0) this.#removeAfterDrain(now)
  }

  /** Once nothing is in flight, removes the batches with a final outcome and renumbers the others as needed. */
  #removeAfterDrain(now: number): void {
    const forgotten = this.#forgotten
    const { leaving, unnumbered, next } = renumber(this.#slots, forgotten)
    for (const { slot, failure, outcome } of leaving) {
      if (failure !== null) this.#settleFailed(slot, failure, outcome)
      this.#remove(slot)
    }
    for (const slot of unnumbered) this.#unnumber(slot)
    if (this.#newEpochDue === 'no') {
      if (next === 'new-epoch') this.#newEpochDue = 'same-id'
      else if (next !== 'same') this.#nextSequence = next.sequence
    }
    this.#forgotten = null
    this.#draining = false
    this.#searchIfNeeded(now, forgotten !== null)
    this.#pump(now)
  }

  /**
   * Decides how a drained lane continues. After a first failure it proceeds immediately, with a leader lookup if one
   * was requested. It backs off if failures repeat or the error calls for a delay.
   */
  #searchIfNeeded(now: number, forgotten: boolean): void {
    const search = this.#searchAfterDrain
    this.#searchAfterDrain = null
    if (search === null && !forgotten) return
    this.#failures++
    if (search === 'later' || this.#failures > 1) this.#wait(now)
    else if (search === 'at-once') this.#link = { state: 'none' }
  }

  #wait(now: number): void {
    this.#link = { state: 'waiting', until: now + backoffMs(this.#failures, this.#random.random(), this.#config) }
  }

  #pump(now: number): void {
    invariants?.check(
      this.#inFlight === this.#slots.filter(slot => slot.attempt !== 0).length,
      'a lane counts exactly its batches in flight',
    )
    if (this.#slots.length === 0) {
      if (this.#link.state === 'waiting') this.#link = { state: 'none' }
      return
    }
    if (this.#link.state === 'none') this.#find()
    else if (this.#link.state === 'waiting' && now >= this.#link.until) this.#find()
    else if (this.#link.state === 'linked' && !this.#draining) this.#send(this.#link, now)
  }

  #find(): void {
    this.#link = { state: 'finding' }
    this.#actions.push({ type: 'find' })
  }

  #send({ link, inflightBatchesMax }: Extract<Link, { state: 'linked' }>, now: number): void {
    for (const slot of this.#slots) {
      if (slot.attempt !== 0) {
        if (slot.batch.conditional) return
        continue
      }
      if (this.#inFlight >= inflightBatchesMax || slot.batch.isHeld) return
      if (slot.batch.conditional && this.#inFlight > 0) return
      if (slot.sequence < 0 && !this.#number(slot)) return
      slot.attempt = ++this.#lastAttempt
      slot.attempts.push(slot.attempt)
      slot.sentAt = now
      this.#byAttempt.set(slot.attempt, slot)
      this.#inFlight++
      this.#actions.push({
        type: 'send',
        link,
        attempt: slot.attempt,
        batch: slot.batch,
        producerId: this.#producerId,
        epoch: this.#epoch,
        sequence: slot.sequence,
        retry: slot.uncertain,
      })
      if (slot.batch.conditional) return
    }
  }

  /** Assigns a sequence number. Returns false if a new epoch must first wait for the old epoch's batches. */
  #number(slot: Slot): boolean {
    if (this.#nextSequence > SEQUENCE_MAX && this.#newEpochDue === 'no') this.#newEpochDue = 'same-id'
    if (this.#newEpochDue !== 'no') {
      if (this.#slots[0] !== slot) return false
      if (this.#newEpochDue === 'fresh-id') this.#producerId = this.#random.producerId()
      this.#epoch = this.#newEpochDue === 'fresh-id' ? 0 : this.#epoch + 1
      this.#nextSequence = 0
      this.#newEpochDue = 'no'
    }
    slot.sequence = this.#nextSequence++
    invariants?.check(
      (this.#slots[this.#slots.indexOf(slot) - 1]?.sequence ?? -1) < slot.sequence,
      'the sequence numbers of a lane rise',
    )
    return true
  }

  #forgetAttempts(slot: Slot): void {
    for (const attempt of slot.attempts) this.#byAttempt.delete(attempt)
    slot.attempts.length = 0
  }

  #unnumber(slot: Slot): void {
    this.#forgetAttempts(slot)
    slot.sequence = -1
    slot.uncertain = false
    slot.implausibleAnswers = 0
  }

  #settleFailed(slot: Slot, failure: Failure, outcome: Failure['outcome']): void {
    if (slot.abandoned) return
    this.#actions.push({ type: 'settle', batch: slot.batch, answer: { ...failure, outcome } })
  }

  #remove(slot: Slot): void {
    if (slot.attempt !== 0) this.#inFlight--
    this.#unnumber(slot)
    this.#slots.splice(this.#slots.indexOf(slot), 1)
    this.#actions.push({ type: 'release', batch: slot.batch })
  }
}
