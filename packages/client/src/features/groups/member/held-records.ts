/**
 * The records of one partition that this member holds for a consumer group, and what it may do with them. Decisions
 * only: the caller runs handlers, sends what was settled, and passes on what the leader says.
 *
 * Records with the same lock are handled in the order of their offsets, one after the other. After a failure nothing of
 * that lock starts until the leader has answered, because it takes back the records behind the failed one. The same holds for a
 * record that is done with results, which the leader may refuse.
 *
 * Nothing starts either while the leader may have given the records to others: before it has said what is left of each
 * hand-out, after this member has joined it, and when it has not answered for a while.
 *
 * The leader is told which records begin, before they do. So when a member dies, it knows which ones may be the reason.
 */
import { Fifo } from '@millrace/record'
import {
  type HandledAs,
  type HeldRecord,
  isSettled,
  type Notice,
  type RecordState,
  type SettleDetails,
  type SettledRecord,
} from './held-record.ts'

/** Records that must be handled one after the other. */
interface Lane<R> {
  /** By offset, rising. */
  readonly waiting: R[]
  /** The one that is handled now, or whose results the leader has not answered. */
  running: R | undefined
  /** Records that were not done, and of which the leader has not confirmed it. */
  failures: number
}

const NO_LOCK = 0
const SENT: Notice = { isSent: true }
/** Others get the records of a member 5 s after its connection closed, which it may not know. */
const TRUST_MS = 4_500
/** Hand-outs that are remembered, so that one that comes twice counts once. */
const FENCES_MAX = 10_000
/** Nothing starts while results of this size wait for their answer: handlers may be faster than the leader. */
const RESULT_BYTES_MAX = 8 * 1_048_576

export class HeldRecords<R extends HeldRecord> {
  /** By offset, until they are over. */
  readonly #records = new Map<number, R>()
  readonly #counts = { waiting: 0, running: 0, settled: 0, announced: 0 }
  readonly #lanes = new Map<number, Lane<R>>()
  /** Records that could start when they were put here, and of which the leader does not know that they do. */
  readonly #ready = new Fifo<R>()
  /** The same, of those that the leader is told of. */
  readonly #next = new Fifo<R>()
  readonly #fences = new Set<number>()
  /** Hand-outs of which the leader has not spoken since this member joined it, with their records. */
  #unconfirmed = new Map<number, R[]>()
  /** When this member said what the leader has answered last. */
  #answeredMs = Number.NEGATIVE_INFINITY
  #term = 0
  #timeline = 0
  #resultBytes = 0

  /** Records that were not settled. */
  get size(): number {
    return this.#counts.waiting + this.#counts.running
  }

  get running(): number {
    return this.#counts.running
  }

  /** Records whose handlers run, or may run at any moment. */
  get begun(): readonly R[] {
    return this.#where(({ state, notice }) => state === 'running' || notice !== undefined)
  }

  /** Records that start as soon as a handler is free. */
  get announced(): number {
    return this.#counts.announced
  }

  /** Another leader has to know of the records that begin. */
  announceAgain(notice: Notice): void {
    for (const record of this.#records.values()) if (record.notice !== undefined) record.notice = notice
  }

  /** Whether the leader has answered everything that was settled. */
  get isAnswered(): boolean {
    return this.#counts.settled === 0
  }

  /** To be said again on a new stream. */
  get unanswered(): readonly SettledRecord[] {
    return this.isAnswered ? [] : [...this.#records.values()].filter(isSettled)
  }

  /** Everything that is not over. */
  get all(): Iterable<R> {
    return this.#records.values()
  }

  /** A stream to the leader begins. @returns the hand-outs that it has to know of */
  join(): readonly number[] {
    this.#unconfirmed = Map.groupBy(this.#records.values(), ({ fence }) => fence)
    return [...this.#unconfirmed.keys()]
  }

  /** Records of a hand-out that this member named when it joined, until the leader has spoken of it. */
  unconfirmed(fence: number): readonly R[] {
    return this.#unconfirmed.get(fence) ?? []
  }

  /** The leader has answered what this member said at `sentMs`. */
  answered(sentMs: number): void {
    this.#answeredMs = Math.max(this.#answeredMs, sentMs)
  }

  /** Whether it is certain that the leader counts this member as alive. */
  isTrusted(nowMs: number): boolean {
    return nowMs - this.#answeredMs < TRUST_MS
  }

  /** Whether it is certain that the records are still this member's, and there is room for their results. */
  mayStart(nowMs: number): boolean {
    return this.#unconfirmed.size === 0 && this.isTrusted(nowMs) && this.#resultBytes < RESULT_BYTES_MAX
  }

  /**
   * @param timeline terms of different timelines cannot be compared, since a restore goes back to a lower one
   * @returns false for a leader that was replaced by one that this member knows already: nothing that it says counts
   */
  follow(term: number, timeline: number): boolean {
    if (timeline === this.#timeline && term < this.#term) return false
    this.#term = term
    this.#timeline = timeline
    return true
  }

  /**
   * Takes in a hand-out; one that is known already changes nothing. A record that comes again is over as it was held
   * before, also where the answer to what was said about it is still on its way.
   *
   * @returns those that were held before: handlers that run for them are to stop
   */
  add(fence: number, records: readonly R[]): readonly R[] {
    if (this.#fences.has(fence)) return []
    this.#fences.add(fence)
    if (this.#fences.size > FENCES_MAX) this.#fences.delete(this.#fences.values().next().value!)
    const before: R[] = []
    for (const record of records) {
      const { offset, lock } = record
      const earlier = this.#records.get(offset)
      if (earlier !== undefined) before.push(...this.end(earlier.fence, [offset]))
      this.#records.set(offset, record)
      this.#counts.waiting++
      if (lock === NO_LOCK) {
        this.#ready.push(record)
        continue
      }
      const { waiting } = this.#laneOf(lock)
      const last = waiting.findLastIndex(other => other.offset < offset)
      waiting.splice(last + 1, 0, record)
      if (last === -1) this.#offer(lock)
    }
    return before
  }

  /**
   * The next records that can start, up to `count`. The caller has to tell the leader, and they start when that has left.
   *
   * @param withNext also those that can start when another one of them is done, for handlers that are over soon
   * @param notice absent: it leaves before `start` is called
   */
  begin(nowMs: number, count: number, withNext = false, notice: Notice = SENT): readonly R[] {
    const begun: R[] = []
    if (!this.mayStart(nowMs)) return begun
    while (begun.length < count) {
      const record = this.#ready.shift()
      if (record === undefined) break
      if (!this.#canStart(record) || record.notice !== undefined) continue
      this.#announce(record, notice)
      this.#next.push(record)
      begun.push(record)
    }
    if (!withNext || begun.length >= count) return begun
    const share = Math.ceil(count / this.#lanes.size)
    for (const { waiting, failures } of this.#lanes.values()) {
      if (begun.length >= count) break
      if (failures > 0) continue
      for (const record of waiting.slice(0, share)) {
        if (record.notice !== undefined) continue
        this.#announce(record, notice)
        begun.push(record)
      }
    }
    return begun
  }

  /**
   * Starts the next record that may be handled now.
   *
   * @param ifAnnounced only if the leader was told: false while there is none
   */
  start(nowMs: number, ifAnnounced = false): R | undefined {
    if (!this.mayStart(nowMs)) return undefined
    const started = this.#takeFrom(this.#next, ifAnnounced)
    return started === undefined && !ifAnnounced ? this.#takeFrom(this.#ready, false) : started
  }

  #takeFrom(queue: Fifo<R>, ifAnnounced: boolean): R | undefined {
    for (let record = queue.first; record !== undefined; record = queue.first) {
      const canStart = this.#canStart(record)
      if (canStart && ifAnnounced && record.notice?.isSent !== true) return undefined
      queue.shift()
      if (!canStart) continue
      this.#move(record, 'running')
      const lane = record.lock === NO_LOCK ? undefined : this.#lanes.get(record.lock)
      if (lane !== undefined) {
        lane.waiting.shift()
        lane.running = record
      }
      return record
    }
    return undefined
  }

  /** @returns undefined where the record was taken away meanwhile */
  settle(record: R, outcome: HandledAs, details?: SettleDetails): SettledRecord | undefined {
    if (record.state !== 'running') return undefined
    const settled = this.#settled(record, outcome, details)
    if (details?.results !== undefined) {
      this.#resultBytes += details.results.bytes
      return settled
    }
    const { lock } = record
    const lane = lock === NO_LOCK ? undefined : this.#lanes.get(lock)
    if (lane !== undefined) {
      lane.running = undefined
      if (outcome !== 'done') lane.failures++
      this.#offer(lock)
    }
    return settled
  }

  /**
   * The results of a record cannot be sent, so it has failed. Its lock stays taken until the leader has answered.
   *
   * @returns undefined where the record was taken away meanwhile
   */
  failResults(record: R, error: string): SettledRecord | undefined {
    if (record.state !== 'settled') return undefined
    this.#resultBytes -= record.details?.results?.bytes ?? 0
    return this.#settled(record, 'failed', { error })
  }

  /**
   * Gives back what was not started: everything, or the `count` records that come last. A record that came after a later
   * one of its key was started stays until that is done, because the leader takes back what is behind a record that it gets
   * back.
   *
   * @param test chooses among the records; default: all
   */
  giveBack(count: number = Number.POSITIVE_INFINITY, test?: (record: R) => boolean): readonly SettledRecord[] {
    const given: SettledRecord[] = []
    if (this.#counts.waiting === 0) return given
    const waiting = this.#where(record => record.state === 'waiting' && test?.(record) !== false)
    for (const record of waiting.sort((a, b) => b.offset - a.offset)) {
      if (given.length >= count) break
      const lane = this.#lanes.get(record.lock)
      if (lane?.running !== undefined && lane.running.offset > record.offset) continue
      given.push(this.#settled(record, 'returned'))
      if (lane === undefined) continue
      lane.waiting.splice(lane.waiting.lastIndexOf(record), 1)
      lane.failures++
    }
    return given
  }

  /**
   * The leader knows a hand-out, and these are all of its records that this member still holds. What was settled is said
   * again after a join, and answered by itself.
   *
   * @returns those that it lost
   */
  keepOnly(fence: number, kept: ReadonlySet<number>): readonly R[] {
    const lost = this.unconfirmed(fence).filter(record => !kept.has(record.offset) && !isSettled(record))
    this.#unconfirmed.delete(fence)
    return this.end(
      fence,
      lost.map(({ offset }) => offset),
    )
  }

  /** Records of a hand-out are over. @returns those that were held; handlers of those without an outcome are to stop */
  end(fence: number, offsets: readonly number[]): readonly R[] {
    const ended: R[] = []
    for (const offset of offsets) {
      const record = this.#records.get(offset)
      if (record?.fence !== fence) continue
      const { state, lock, outcome } = record
      this.#records.delete(offset)
      this.#move(record, 'over')
      ended.push(record)
      this.#resultBytes -= record.details?.results?.bytes ?? 0
      const lane = lock === NO_LOCK ? undefined : this.#lanes.get(lock)
      if (lane === undefined) continue
      if (state === 'waiting') lane.waiting.splice(lane.waiting.indexOf(record), 1)
      else if (lane.running === record) lane.running = undefined
      else if (outcome === 'done') continue
      else lane.failures--
      this.#offer(lock)
    }
    return ended
  }

  #where(test: (record: R) => boolean): R[] {
    return [...this.#records.values()].filter(test)
  }

  #announce(record: R, notice: Notice): void {
    record.notice = notice
    this.#counts.announced++
  }

  #settled(record: R, outcome: HandledAs, details?: SettleDetails): SettledRecord {
    this.#move(record, 'settled')
    record.outcome = outcome
    record.details = details
    return record as R & SettledRecord
  }

  #move(record: R, state: RecordState): void {
    const { state: before, notice } = record
    if (before !== 'over') this.#counts[before]--
    if (state !== 'over') this.#counts[state]++
    record.state = state
    if (notice === undefined) return
    record.notice = undefined
    this.#counts.announced--
  }

  #canStart(record: R): boolean {
    if (record.state !== 'waiting') return false
    const lane = record.lock === NO_LOCK ? undefined : this.#lanes.get(record.lock)
    return lane === undefined || (isFree(lane) && lane.waiting[0] === record)
  }

  /** Puts the next record of a lock where `start` finds it, and forgets a lock that is not used any more. */
  #offer(lock: number): void {
    const lane = this.#lanes.get(lock)
    if (lane === undefined || !isFree(lane)) return
    const [next] = lane.waiting
    if (next === undefined) this.#lanes.delete(lock)
    else if (next.notice !== undefined) this.#next.push(next)
    else this.#ready.push(next)
  }

  #laneOf(lock: number): Lane<R> {
    let lane = this.#lanes.get(lock)
    if (lane === undefined) {
      lane = { waiting: [], running: undefined, failures: 0 }
      this.#lanes.set(lock, lane)
    }
    return lane
  }
}

function isFree({ running, failures }: Lane<unknown>): boolean {
  return running === undefined && failures === 0
}
