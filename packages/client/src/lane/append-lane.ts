/**
 * The lane of one producer to one partition: numbers batches, decides what to send where and when, and what the caller
 * gets. A pure state machine: inputs are method calls with the time, outputs are actions to be taken with
 * {@link AppendLane.takeActions}; no I/O, clock, timer or promise.
 *
 * It must never let a batch be stored twice, let batches be stored in another order than they came in, or say `not
 * stored` of one that is stored now or later. Every batch is settled exactly once.
 *
 * What this rests on: a broker takes (id, epoch, sequence) only if it is the next number of the epoch or 0 of a higher
 * epoch, remembers what it took, and refuses lower epochs. Between attempts of one numbering anything may arrive late
 * or twice, then; the numbers sort it out. Care is needed only where numbers change:
 *
 * - A batch is given another number only if it is certainly not stored under the old one. That is so if all its
 *   attempts were answered (it is *certain*), or if a certain batch stands before it in the epoch, which leaves a gap.
 * - The old number is used again only if nothing that had it, or a later one, is uncertain. Otherwise a new epoch
 *   begins, which locks out whatever of the old one is still under way (`lane-renumbering.ts`).
 * - A new epoch begins when no batch of the old one is left, since it would lock that out too.
 *
 * A refusal of conditions on keys is certain even after a lost attempt. The leader looks for the number first, so the batch
 * is not in its log; and it names a record of the key that is committed, so every attempt that comes later is refused too.
 * Such a batch is in flight alone, and nothing behind it has a number yet:
 *
 * - All of it is refused: it leaves as `not stored`. If it was uncertain, a new epoch begins, by the second rule.
 * - A part is refused: the rest is sent under the same number, at once. The partition takes one batch for a number, so the
 *   rest is stored once at most, and it stays as uncertain as it was. Answers to the earlier bytes do not count any more.
 *
 * Refused jobs of flows leave a batch in the same way, but only a certain batch: a lost attempt may have met other permissions
 * or flows. The batches behind it meet a gap, and are sent again after the drain.
 */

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

/** Numbers are 32 bits wide on the wire; a new epoch begins long before. */
const SEQUENCE_MAX = 0x7fff_ffff
/** Number of times in a row that a batch with an implausible answer is sent again. */
const DOUBTS_MAX = 3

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
  /** When the batch that was next in line was answered: the one behind it is next since then. */
  #answeredAt = 0
  /** After a refusal nothing is sent until all that is in flight is answered. */
  #draining = false
  /** Begin a new epoch when no numbered slot is left. */
  #newEpochDue: 'no' | 'same-id' | 'fresh-id' = 'no'
  /** Set while draining: the producer is not known any more. */
  #forgotten: Failure | null = null
  /** Set while draining: whether to look for the leader again afterwards, at once (after a first failure) or after a pause. */
  #searchAfterDrain: 'at-once' | 'later' | null = null
  /** Failures in a row, for the backoff. */
  #failures = 0
  /** Why the last try failed, since something was stored. */
  #lastFailure: Failure | undefined

  constructor(config: LaneConfig, random: LaneRandom) {
    this.#config = config
    this.#random = random
    this.#producerId = random.producerId()
  }

  /** Batches in flight. */
  get inFlight(): number {
    return this.#inFlight
  }

  /** Batches in the lane, sent or not. */
  get size(): number {
    return this.#slots.length
  }

  /** Whether a batch handed in now would be sent as soon as there is a leader, instead of waiting behind others. */
  get idle(): boolean {
    return this.#slots.length === 0
  }

  takeActions(): LaneAction[] {
    const actions = this.#actions
    this.#actions = []
    return actions
  }

  /** When `tick` should be called at the latest; Infinity: not at all. */
  wakeAt(): number {
    let at = this.#patientUntil()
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

  /** Whether the batch has no number: it is not stored, and may still be changed or withdrawn. */
  unsent(id: number): boolean {
    return this.#slots.some(slot => slot.batch.id === id && slot.sequence < 0)
  }

  /** Whether this attempt is in flight, and no other attempt of its batch can be stored. */
  isOnlyAttempt(attempt: number): boolean {
    const slot = this.#byAttempt.get(attempt)
    return slot?.attempt === attempt && !slot.uncertain
  }

  /** Takes a batch back that was never sent. False: too late. */
  withdraw(id: number): boolean {
    const slot = this.#slots.find(s => s.batch.id === id)
    if (slot === undefined || slot.sequence >= 0) return false
    this.#remove(slot)
    return true
  }

  /** A link to the leader is open: its hello has arrived. */
  linked(link: number, now: number, inflightBatchesMax: number = this.#config.inflightBatchesMax): void {
    if (this.#link.state !== 'finding') return
    this.#link = { state: 'linked', link, inflightBatchesMax }
    this.#pump(now)
  }

  /** No leader, or no way to it, for now. */
  notFound(now: number, why?: Failure): void {
    if (this.#link.state !== 'finding') return
    this.#lastFailure = why
    this.#failures++
    this.#wait(now)
  }

  /** None of the batches can be stored, as where the topic does not exist. Those in flight are awaited first. */
  permanentFailure(failure: Failure, now: number): void {
    if (this.#link.state === 'finding') this.#link = { state: 'none' }
    for (const slot of this.#slots) slot.refusal ??= failure
    this.#drain(now)
  }

  /** There is a better link now: the leader is looked for again as soon as all that is in flight is answered. */
  relink(now: number): void {
    if (this.#link.state !== 'linked') return
    this.#searchAfterDrain ??= 'at-once'
    this.#drain(now)
  }

  /** The link has ended: what was in flight on it will not be answered. */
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

  /** An answer; one to an attempt that was given up counts only if it is good. */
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
    if (link.state === 'linked' && this.#patientUntil() <= now) {
      this.#actions.push({ type: 'suspect', link: link.link })
      this.unlinked(link.link, now)
    }
    this.#pump(now)
  }

  /** Settles all that is left. Nothing may be called afterwards. */
  close(failure: Failure): void {
    const maybeStored = uncertainPrefix(this.#slots)
    for (const [i, slot] of [...this.#slots].entries()) {
      this.#settleFailed(slot, failure, i < maybeStored ? 'unknown' : 'not_stored')
      this.#remove(slot)
    }
  }

  /** Of the batches in flight the one that is answered first: a partition takes them in order. */
  #nextInLine(): Slot | undefined {
    return this.#slots.find(slot => slot.attempt !== 0)
  }

  /** The batches behind it are not late while it is on time: on a slow link each waits for those before it. */
  #patientUntil(): number {
    const next = this.#nextInLine()
    if (next === undefined) return Number.POSITIVE_INFINITY
    return Math.max(next.sentAt, this.#answeredAt) + this.#config.attemptTimeoutMs
  }

  #refused(slot: Slot, failure: Failure): void {
    slot.attempt = 0
    this.#inFlight--
    this.#draining = true
    if (failure.outcome === 'unknown' && failure.code !== 'PRODUCER_UNKNOWN') slot.uncertain = true
    // A gap only says that one before it was refused.
    if (failure.code !== 'PRODUCER_SEQUENCE_GAP') this.#lastFailure = failure
    switch (verdictOf(failure)) {
      case 'forgotten':
        // Behind a batch that was refused for now the partition need not know the producer yet: that is a gap.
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

  /** The leader works, and so does the link: nothing waits, and nobody is looked for. */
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
      // Those behind a refused batch. With nothing before it, the broker has lost what it acknowledged to us.
      if (slot !== this.#slots[0]) return
      if (++slot.doubts >= DOUBTS_MAX) this.#forgotten = { ...failure, code: 'PRODUCER_UNKNOWN' }
    } else if (failure.code === 'CORRUPT_BATCH' && ++slot.doubts >= DOUBTS_MAX) {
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
      // All tries were answered with a refusal. It leaves with the next drain, before anything is sent again.
      const isRefused = slot.attempt === 0 && !slot.uncertain
      changed = true
      if (slot.sequence < 0) {
        this.#settleFailed(slot, failure, 'not_stored')
        this.#remove(slot)
      } else {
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

  /** Sends nothing more until all that is in flight is answered. */
  #drain(now: number): void {
    this.#draining = true
    if (this.#inFlight === 0) this.#removeAfterDrain(now)
  }

  /** Nothing is in flight: removes the batches with a final result, and renumbers the others where needed. */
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

  /** After a drain: stay where nothing is wrong with the link, else look for the leader at once, or wait first. */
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

  /** Gives a slot its number; false where a new epoch has to wait for what is left of the old one. */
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
    slot.doubts = 0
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
