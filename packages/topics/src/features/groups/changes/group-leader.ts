/**
 * The leader's side of one consumer group in one partition. Its parts collect settlements and requests, and it assembles
 * the next change from them. Synchronous, without a clock or I/O.
 *
 * The contract with its owner (`EntryPlanner` and `ActiveGroup`):
 * - It lives for at most one leadership term, and is created once all earlier entries are applied to `state`.
 * - `join`, `begun`, `commitNow`, `release`, `sendLetters`, and the methods of `members`, `settlements`, `takeBacks` and `exclusive`
 *   report events as they happen. They propose and send nothing.
 * - `tick` and then `nextChange` are called soon after each event, and several times a second. The returned change must
 *   be proposed immediately. If Raft refuses it, `refused` must be called before the next `nextChange`.
 * - `applied` is called once for each accepted change, in proposal order, after it was applied to `state`. An owner
 *   that no longer knows what was committed discards the leader.
 * - `takeMessages` returns the messages for members, in order. It is called after `nextChange` and after `applied`.
 *
 * A record is sent only after its hand-out is committed, so a deposed leader hands out nothing.
 */

import type { PartitionSettings } from '../../../catalogue/group-settings.ts'
import { Dispatcher } from '../dispatch/dispatcher.ts'
import { KeyRates } from '../dispatch/limits/key-rates.ts'
import type { MovedKeys } from '../dispatch/moved-keys.ts'
import type { ChangeEffect } from '../state/change-effect.ts'
import type { GroupChange, Release } from '../state/consumer-change.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import type { GroupTransit } from '../state/jobs-in-transit.ts'
import { CancelLocks } from './cancel-locks.ts'
import { ChangesInFlight, type Proposed, type TakeLetters } from './changes-in-flight.ts'
import { Deferrals } from './deferrals.ts'
import { answerRequests, ExclusiveRequests } from './exclusive-requests.ts'
import { HandOutPlanner, notStarted } from './hand-out-planner.ts'
import { endWithResults, type GroupOutbox, type JobResults, NO_OUTBOX, QueuedResults } from './job-results.ts'
import { LatePauses } from './late-pauses.ts'
import { lostEnds, lostMembers } from './lost-members.ts'
import { MemberAnswers } from './member-answers.ts'
import { type Credit, type MemberInfo, type MemberMessage, MemberTable } from './member-table.ts'
import { mergedAnswers } from './merged-answers.ts'
import { Recalls } from './recalls.ts'
import { repeatMissed } from './reconnects.ts'
import { SettlementQueue } from './settlement-queue.ts'
import { TakeBacks } from './take-backs.ts'
import { WithheldAnswers } from './withheld-answers.ts'

export interface GroupLeaderOptions {
  readonly group: number
  readonly state: ConsumerGroupState
  readonly settings: () => PartitionSettings
  /** Returns a number from 0 to 1, for retry jitter. */
  readonly random: () => number
  /** Wall-clock time, as in entry timestamps. */
  readonly timeMs: number
  /** How long members have already had to reconnect to this leader. */
  readonly awaitedMs?: number
  /** Orders keys across partitions. Absent if no record can wait for another partition. */
  readonly moved?: MovedKeys | undefined
  /** Without an outbox, results are never accepted. */
  readonly outbox?: GroupOutbox
}

export class GroupLeader {
  readonly state: ConsumerGroupState
  readonly moved: MovedKeys | undefined
  readonly members: MemberTable
  readonly settlements: SettlementQueue
  /** Acknowledgements with results that are queued or in flight. */
  readonly results: QueuedResults
  readonly takeBacks: TakeBacks
  readonly exclusive: ExclusiveRequests = new ExclusiveRequests()
  readonly #group: number
  readonly #settings: () => PartitionSettings
  readonly #outbox: GroupOutbox
  /** The wall-clock time at which the members' clock was 0. */
  readonly #startTimeMs: number
  readonly #inFlight = new ChangesInFlight()
  readonly #handOuts: HandOutPlanner
  readonly #deferrals: Deferrals
  readonly #answers: MemberAnswers
  readonly #withheld: WithheldAnswers
  readonly #recalls: Recalls
  readonly #cancelLocks: CancelLocks
  readonly #latePauses: LatePauses
  readonly #keyRates = new KeyRates()
  #dispatcher: Dispatcher
  readonly #releases: Release[] = []
  readonly #letters: TakeLetters[] = []
  /** The version of the set of jobs in transit when the dispatcher was last updated. */
  #transitVersion: symbol | undefined

  constructor(options: GroupLeaderOptions) {
    const { group, state, settings, random, timeMs, awaitedMs = 0, moved, outbox = NO_OUTBOX } = options
    this.#group = group
    this.state = state
    this.moved = moved
    this.#settings = settings
    this.#outbox = outbox
    this.#startTimeMs = timeMs
    this.#dispatcher = new Dispatcher(state, 0, timeMs, moved, this.#keyRates, this.#inTransit)
    const dispatcher = (): Dispatcher => this.#dispatcher
    const storesDeadlines = (): boolean => settings().storesDeadlines === true
    const members = new MemberTable(state.handOuts.values(), { timeMs, awaitedMs }, storesDeadlines)
    const results = new QueuedResults(group, state, outbox)
    const withheld = new WithheldAnswers(
      () => this.#inTransit,
      lock => this.#leaseMsOfHolder(lock),
    )
    const answers = new MemberAnswers({ state, members, results, withheld })
    const cancelLocks = new CancelLocks(state, timeMs)
    const inFlight = this.#inFlight
    this.#latePauses = new LatePauses(state)
    this.settlements = new SettlementQueue({
      state,
      dispatcher,
      members,
      inFlight,
      results,
      answers,
      withheld,
      cancelLocks,
      latePauses: this.#latePauses,
      random,
    })
    this.members = members
    this.results = results
    this.takeBacks = new TakeBacks(state)
    this.#handOuts = new HandOutPlanner({ state, dispatcher, members })
    this.#deferrals = new Deferrals({ state, dispatcher })
    this.#answers = answers
    this.#withheld = withheld
    this.#recalls = new Recalls(state, members)
    this.#cancelLocks = cancelLocks
  }

  get dispatcher(): Dispatcher {
    return this.#dispatcher
  }

  /** Whether there is nothing to do until a member joins. */
  get isIdle(): boolean {
    const { members, settlements, results } = this
    // Keep the rate limiter state: polling members come and go, and a fresh `GroupLeader` would let each of them exceed
    // the rates.
    if (!this.#keyRates.isIdle || Number.isFinite(this.#handOuts.nextMs)) return false
    // Each poll would otherwise queue the deferred records again, and read the keys of the stopped ones.
    if (this.state.past.deferred.size > 0 || this.#dispatcher.stopped.hasRecords) return false
    // A polling call without a wait ends before other partitions answer, so only the next call can use their answers.
    if (this.moved?.isNeeded(this.#dispatcher.hasReady) === true) return false
    const waiting = members.size + this.#requests + this.state.lockedByCancel.size
    const isSettled = settlements.isEmpty && results.isEmpty && settlements.dueMs === Number.POSITIVE_INFINITY
    return waiting === 0 && isSettled && this.#inFlight.isEmpty && this.exclusive.isEmpty
  }

  /** Time until a timer may give `nextChange` work to do. */
  get idleMs(): number {
    const timers = [this.#dispatcher.nextDueMs, this.#withheld.nextDueMs, this.settlements.dueMs, this.#handOuts.nextMs]
    if (this.#inFlight.isEmpty) timers.push(this.#deferrals.nextMs)
    return this.needsDeferred ? 0 : Math.min(...timers) - this.members.nowMs
  }

  /** Whether the members' credit calls for deferred records that are not queued yet. */
  get needsDeferred(): boolean {
    return this.#dispatcher.scan.isInTable && this.#dispatcher.needsRecords(this.members.room + 1, this.members)
  }

  /** Whether the window has moved in the last seconds. */
  get isWindowMoving(): boolean {
    return this.#deferrals.isWindowMoving(this.members.nowMs)
  }

  /** Whether acknowledgements wait for capacity in the outbox, or jobs for the arrival of their results. */
  get awaitsOutbox(): boolean {
    return !this.results.isEmpty || this.#dispatcher.blockers.inTransit.size > 0
  }

  /**
   * Whether work is left for a change after those in flight: exclusive requests, deadlines that a later leader would not
   * know, or a search for records that waits until an entry has moved the group past undeliverable offsets.
   */
  get hasMore(): boolean {
    return !this.exclusive.isEmpty || this.members.hasUnstoredDeadlines || this.#inFlight.interruptsSearch
  }

  /**
   * Whether the response to this job's acknowledgement is still delayed, because its results are uncommitted or in
   * transit.
   */
  isUnanswered(job: Pick<JobResults, 'fence' | 'offset'>): boolean {
    return this.results.has(job) || this.#withheld.has(job)
  }

  /**
   * Registers a member that has opened a stream, and repeats what it may have missed.
   *
   * @param fences the hand-outs that the member holds, including those with unconfirmed settlements
   * @param credit shared and mutable: grants raise it and hand-outs lower it
   */
  join(member: number, leaseMs: number, fences: readonly number[], credit: Credit, info?: MemberInfo): void {
    const { state, members } = this
    members.join(member, leaseMs, credit, info)
    this.#deferrals.joined()
    repeatMissed(member, fences, { state, members, recalls: this.#recalls, keys: this.#dispatcher.queues.keys })
  }

  /** Records that the member has started handling these records. */
  begun(member: number, fence: number, offsets: readonly number[]): void {
    const handOut = this.state.handOuts.get(fence)
    if (handOut?.member === member) this.#dispatcher.held.begun(handOut.records.among(offsets))
  }

  /** Makes the pending settlements due, so that the consumer group's next proposal includes them. */
  commitNow(): void {
    if (!this.settlements.isEmpty || this.#dispatcher.scan.hasSkipped) this.settlements.schedule(true)
  }

  release(release: Release): void {
    this.#releases.push(release)
  }

  /** Adds dead letters to the next change. */
  sendLetters(letters: TakeLetters): void {
    this.#letters.push(letters)
  }

  /** Advances the consumer group's timers. Must be called several times a second, and before `nextChange`. */
  tick(nowMs: number): void {
    this.members.tick(nowMs)
    const settings = this.#settings()
    this.#dispatcher.advance(this.members.nowMs, settings.order ?? 'key', settings)
    this.#followTransit()
  }

  /**
   * The consumer group change to propose now, if any. While others are in flight, only new hand-outs justify another
   * one.
   *
   * @param mayHandOut if false, records are only settled
   */
  nextChange(mayHandOut = true): GroupChange | undefined {
    const inFlight = this.#inFlight
    if (!this.exclusive.isEmpty || inFlight.isExclusive) return inFlight.isEmpty ? this.#nextExclusive() : undefined
    const { state, members, settlements, results, takeBacks } = this
    const dispatcher = this.#dispatcher
    const settings = this.#settings()

    const gone = members.lost(dispatcher)
    const unlocks = this.#cancelLocks.due(members.nowMs, gone, takeBacks.queued, offset => inFlight.unlocks(offset))
    const lost = lostMembers(gone, state, inFlight, results)
    const settled = settlements.otherEnds(settings)
    const ends = [...settled, ...lostEnds(lost, state, dispatcher.held, settings), ...takeBacks.ends()]
    const returning = this.#handOuts.returnedLocks(ends)
    this.#recalls.ofPostponedKeys(dispatcher.queues.keys)
    results.dropStale()
    const hasResults = !results.isEmpty && !results.isBlocked

    const holdsKey = settled.some(end => end.holdsKey || end.pauses !== undefined)
    const isAllowed = !results.stopsHandOuts && mayHandOut && !holdsKey && !inFlight.holdsKey
    const starts = this.#handOuts.plan(isAllowed, settings, inFlight.withReturning(returning))
    if (dispatcher.takeRefused()) this.commitNow()
    const { hasSkipped, isBlocked } = dispatcher.scan
    const interruptsSearch = starts.length === 0 && members.room > 0 && hasSkipped && isBlocked
    this.#scheduleSkipped()
    const mayDefer = mayHandOut && settings.mayDefer === true && !settings.isPaused && state.stoppedAt === 0
    const isDeferring = this.#deferrals.isDue(members.nowMs, mayDefer)
    const isDue = isDeferring || hasResults || lost.size + unlocks.size > 0 || this.#hasDueRequests
    if (starts.length === 0 && !(inFlight.isEmpty && isDue)) return undefined

    // Completed records are listed only now, because most calls propose nothing.
    ends.unshift(...settlements.doneEnds())
    const jobs = results.take()
    // Put completed jobs first, because returning a record for redelivery also revokes the later records of its key.
    if (jobs.length > 0) ends.unshift(...jobs.map(endWithResults))
    const releases = this.#releases.splice(0)
    const ready = this.#letters.splice(0)
    const letters = ready.flatMap(take => take())
    const queued = {
      settlements: settlements.take(),
      takeBacks: takeBacks.take(),
      results: jobs,
      releases,
      letters: ready,
    }
    const skipped = dispatcher.scan.takeSkipped()
    this.#handOuts.charge(starts)
    const deadlines = members.takeDeadlines()
    // There is nothing to propose if the settled records were taken back meanwhile.
    const count = ends.length + releases.length + letters.length + starts.length + deadlines.size + unlocks.size
    if (count === 0 && skipped.isEmpty && !isDeferring) return undefined
    inFlight.add({ ...queued, starts, unlocks, deadlines, skipped, lost, returning, holdsKey, interruptsSearch })
    return {
      group: this.#group,
      epoch: state.epoch,
      ends,
      releases,
      starts,
      ...(letters.length > 0 && { letters }),
      ...(unlocks.size > 0 && { unlocks: [...unlocks.keys()] }),
      ...(skipped.cancels.length > 0 && { cancels: skipped.cancels }),
      ...(skipped.gaps.length > 0 && { gaps: skipped.gaps }),
      ...(isDeferring && { defers: this.#deferrals.take(members.nowMs, skipped.gaps) }),
      ...(deadlines.size > 0 && { deadlines: [...deadlines.values()] }),
    }
  }

  /** Called when the consumer group's oldest in-flight change has been applied. */
  applied(change: GroupChange, effect: ChangeEffect): void {
    const { ended, started, cancelled, commit } = effect
    const { members } = this
    const proposed = this.#inFlight.takeOldest()
    const { starts = [], exclusive, results = [], deadlines } = proposed
    if (deadlines !== undefined) members.deadlinesStored(deadlines)
    this.results.applied(results)
    this.#handOuts.refundRates(ended, exclusive?.cancels)
    this.#applyCancelLocks(change, proposed)
    if (change.seek === undefined && commit !== 'back') this.#dispatcher.ended(ended, this.#inTransit)
    else this.#replaceDispatcher()
    const { blockers } = this.#dispatcher
    for (const { offsets, waiting } of change.releases ?? []) {
      if (waiting === true) blockers.endWait(offsets)
      else blockers.released(offsets)
    }
    blockers.dropRetries(cancelled)
    if (exclusive !== undefined) answerRequests(exclusive, effect)
    this.#answers.applied(ended, proposed)
    for (const handOut of started) members.notify(handOut.member, { type: 'handOut', handOut })
    this.#handOuts.rollBack(notStarted(starts, started))
    this.#followPauses(change, proposed)
  }

  /** Called when Raft refused the consumer group's newest proposal. Its contents are requeued for the next one. */
  refused(): void {
    const { exclusive, settlements, deadlines, skipped, ...lists } = this.#inFlight.takeNewest()
    const { releases = [], letters = [], takeBacks = [], results = [], starts = [] } = lists
    if (exclusive !== undefined) this.exclusive.putBack(exclusive)
    this.#releases.unshift(...releases)
    this.#letters.unshift(...letters)
    this.takeBacks.putBack(takeBacks)
    if (settlements !== undefined) this.settlements.putBack(settlements)
    this.results.putBack(results)
    if (deadlines !== undefined) this.members.deadlinesRefused(deadlines)
    const hasSkipped = skipped?.isEmpty === false
    if (hasSkipped) this.#dispatcher.scan.returnSkipped(skipped)
    if (!this.settlements.isEmpty || hasSkipped) this.settlements.schedule(true)
    this.#handOuts.rollBack(starts)
  }

  takeMessages(): readonly { readonly member: number; readonly message: MemberMessage }[] {
    return mergedAnswers(this.members.takeMessages())
  }

  get #inTransit(): GroupTransit {
    return this.#outbox.inTransit().of(this.#group)
  }

  /** The number of queued requests that may share a change with hand-outs. */
  get #requests(): number {
    return this.#releases.length + this.#letters.length + this.takeBacks.queued.length
  }

  get #hasDueRequests(): boolean {
    const { members, settlements } = this
    return this.#requests > 0 || members.hasUnstoredDeadlines || settlements.dueMs <= members.nowMs
  }

  #replaceDispatcher(): void {
    const { nowMs } = this.members
    const timeMs = this.#startTimeMs + nowMs
    this.#dispatcher = new Dispatcher(this.state, nowMs, timeMs, this.moved, this.#keyRates, this.#inTransit)
  }

  #nextExclusive(): GroupChange {
    const exclusive = this.exclusive.take(this.state)
    this.#inFlight.add({ exclusive })
    const settings = this.#settings()
    const isSeek = exclusive.change.seek !== undefined
    const locks = isSeek
      ? this.#cancelLocks.toKeepAtSeek(settings)
      : this.#cancelLocks.toKeep(exclusive.cancels, settings)
    return { group: this.#group, epoch: this.state.epoch, ...exclusive.change, ...locks }
  }

  /**
   * Schedules settling the undeliverable offsets (control records or compacted ones). This waits briefly to share an
   * entry, unless they block further hand-outs. Without members nothing is proposed, so a position set by a Kafka
   * client or an operator stays unchanged.
   */
  #scheduleSkipped(): void {
    if (this.members.size === 0) return
    const { hasSkipped, isBlocked } = this.#dispatcher.scan
    if (isBlocked) this.commitNow()
    else if (hasSkipped) this.settlements.schedule(false)
  }

  #leaseMsOfHolder(lock: number): number | undefined {
    const holder = this.#dispatcher.queues.locks.holderOf(lock)
    return holder === undefined ? undefined : this.members.leaseMsOf(holder)
  }

  /**
   * Completes the jobs whose results have reached their target partitions. A member starts a key's next record once its
   * acknowledgement is answered, so that answer waits for the results. If they are slow, the member's later records of
   * the key are revoked, which makes it safe to answer.
   */
  #followTransit(): void {
    const { version } = this.#outbox.inTransit()
    const { nowMs } = this.members
    const isOverdue = this.#withheld.nextDueMs <= nowMs
    if (version === this.#transitVersion && !isOverdue) return
    this.#transitVersion = version
    const { blockers, scan } = this.#dispatcher
    blockers.resultsArrived(this.#inTransit, scan.position)
    this.#answers.sendReady()
    if (isOverdue) this.takeBacks.addLocks(this.#withheld.takeOverdueLocks(nowMs), job => this.results.has(job))
  }

  /** Follows the keys that an applied change pauses or resumes. Must follow its hand-outs, which may have to be recalled. */
  #followPauses({ pauses = [], ends = [] }: GroupChange, { exclusive }: Proposed): void {
    const dispatcher = this.#dispatcher
    for (const { key, isPaused } of exclusive?.keys ?? []) {
      if (isPaused) continue
      this.#latePauses.resumed(key.digest)
      dispatcher.stopped.resumed(key)
    }
    const paused = this.state.paused.size === 0 ? [] : [...pauses, ...ends.flatMap(end => end.pauses ?? [])]
    if (paused.length === 0) return
    for (const key of paused) dispatcher.stopped.paused(key)
    dispatcher.queues.keys?.recallAgain()
    this.#recalls.ofPausedLocks()
  }

  /** Follows the keys that an applied change locks or unlocks. Must precede the ends of its hand-outs. */
  #applyCancelLocks({ keepsLocked = [] }: GroupChange, { unlocks, exclusive }: Proposed): void {
    const { blockers } = this.#dispatcher
    const { lockedByCancel } = this.state
    for (const [offset, takeBack] of unlocks ?? []) {
      blockers.unlock(offset)
      if (takeBack !== undefined) takeBack.taken++
    }
    const locked = keepsLocked.filter(offset => lockedByCancel.has(offset))
    for (const offset of locked) {
      blockers.keepLocked(offset)
      this.#cancelLocks.begin(offset, this.members.nowMs)
      // The cancellation has overtaken the handler's settlement.
      if (this.settlements.has(lockedByCancel.get(offset)!.fence, offset)) this.#cancelLocks.end(offset)
    }
    // An erasure may have cancelled the record before its node found that it could not be sent.
    for (const { offset, isUnsent } of exclusive?.cancels ?? []) if (isUnsent) this.#cancelLocks.end(offset)
    this.#recalls.ofCancelled(locked)
  }
}
