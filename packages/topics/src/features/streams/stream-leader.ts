/**
 * Decides stream operations (*steps*) on a partition's leader, for one term. The operations of one turn share an entry.
 *
 * Invariants:
 * - Only this object writes stream records in its term, so its cache has the newest state.
 * - Deciding and proposing happen synchronously. The cache changes only if the proposal is accepted.
 * - A response is sent once everything that it depends on is committed, and this replica has led since the request
 *   arrived: either an entry proposed since then is applied, or a majority has confirmed the leadership.
 */

import type { Clock } from '@millrace/raft-node'
import { type EncodedRecordSet, Fifo, invariants, MillraceError } from '@millrace/record'
import { type KnownStream, KnownStreams } from './known-streams.ts'
import type { Lease } from './open-leases.ts'
import { isEnding, type Stream } from './stream-change.ts'
import { type Decision, decideStep, type Question, useGraceMs } from './stream-decision.ts'
import { StreamEntry } from './stream-entry.ts'
import { loadStream, type StreamLog } from './stream-history.ts'
import { hasOpenLease, type StreamState } from './stream-state.ts'

/** The view of a partition that `StreamLeader` needs. */
export interface LedLog extends StreamLog {
  readonly clock: Pick<Clock, 'monotonicMs' | 'nextTurn' | 'setTimer'>
  timeMs(): number
  highWatermark(): number
  leases(): ReadonlyMap<string, Lease>
  /** The offset that the next record gets. */
  acceptedOffset(): number
  /** The end of the partition at its last restore or recovery, or 0. */
  restoredEnd(): number
  /** Resolves when the appends that are in flight now are applied or have failed. */
  settled(): Promise<void> | undefined
  /** Returns an error unless this replica leads in `term`. */
  notLeading(term: number): MillraceError | undefined
  /** Resolves when a majority has confirmed this replica's leadership after the call. */
  confirm(): Promise<unknown>
  /** If the entry is refused, `done.failed` is called synchronously. */
  propose(set: EncodedRecordSet, done: { stored(): void; failed(error: unknown): void }): void
}

interface PendingStep extends Question {
  readonly known: KnownStream<PendingStep>
  readonly resolve: (decision: Decision) => void
  readonly reject: (error: unknown) => void
}

interface Decided {
  readonly pending: PendingStep
  readonly decision: Decision
}

const STEPS_PER_TURN = 1_024
const OPEN_STEPS_MAX = 65_536
/** An unused stream is evicted after one to two of these intervals. */
const SWEEP_MS = 30_000

export class StreamLeader {
  readonly term: number
  readonly #log: LedLog
  readonly #known = new KnownStreams<PendingStep>()
  readonly #queue = new Fifo<PendingStep>()
  /** Resolves when the proposals of an earlier `StreamLeader` have ended. Streams must not be loaded before that. */
  readonly #started: Promise<void> | undefined
  /** Resolves when the last entry with streams is applied or has failed. */
  #inFlight: Promise<void> | undefined
  #open = 0
  #isDue = false
  #isOver = false
  #sweep: { cancel(): void } | undefined

  constructor(log: LedLog, term: number) {
    this.#log = log
    this.term = term
    this.#started = log.settled()
  }

  /** Whether further stream operations are refused because the cached streams may be stale. */
  get isOver(): boolean {
    return this.#isOver
  }

  /** Number of cached streams. */
  get size(): number {
    return this.#known.size
  }

  /**
   * Validates a stream operation against the stream's state, and appends its records, if any.
   * @throws MillraceError THROTTLED, or an error of an append or a read by key
   */
  decide({ name, step, data }: Question): Promise<Decision> {
    if (this.#open >= OPEN_STEPS_MAX)
      return Promise.reject(new MillraceError('THROTTLED', `${this.#open} calls for streams wait in one partition`))
    const known = this.#known.get(name) ?? this.#load(name)
    known.open++
    this.#open++
    return new Promise((resolve, reject) => {
      const pending = { name, step, data, known, resolve, reject }
      if (known.waiting === undefined) this.#enqueue(pending)
      else known.waiting.push(pending)
    })
  }

  /**
   * Must be called in the tick that proposes an erasing tombstone. Later operations find no stream, and their responses
   * wait for the tombstone.
   */
  erased(name: string, stored: Promise<unknown>): void {
    const known = this.#known.get(name) ?? this.#add(name)
    known.open++
    this.#resume(known, undefined)
    this.#inFlight = stored.then(
      () => void known.open--,
      () => this.end(),
    )
  }

  /** Evicts unused streams early to free memory. They are reloaded from the log on demand. */
  forgetUnused(): void {
    this.#known.sweep()
  }

  /** Ends the term. Operations that are not proposed yet will fail. */
  end(): void {
    this.#isOver = true
    this.#sweep?.cancel()
  }

  #add(name: string): KnownStream<PendingStep> {
    const known: KnownStream<PendingStep> = {
      key: Buffer.from(name),
      stream: undefined,
      usedAtMs: 0,
      waiting: [],
      open: 0,
    }
    this.#known.add(name, known)
    this.#sweepLater()
    return known
  }

  /** Loads a stream from the log. The result is discarded if the stream is erased meanwhile. */
  #load(name: string): KnownStream<PendingStep> {
    const known = this.#add(name)
    const loaded = (stream: Stream | undefined): void => {
      if (known.waiting !== undefined) this.#resume(known, stream)
    }
    const failed = (error: unknown): void => {
      if (known.waiting === undefined) return
      this.#known.delete(name)
      for (const pending of known.waiting) this.#fail(pending, error)
    }
    Promise.resolve(this.#started)
      .then(() => loadStream(this.#log, known.key))
      .then(loaded, failed)
    return known
  }

  #resume(known: KnownStream<PendingStep>, stream: Stream | undefined): void {
    const { waiting = [] } = known
    known.stream = stream
    known.waiting = undefined
    if (stream !== undefined)
      known.usedAtMs = Math.min(this.#log.timeMs(), stream.updateTimeMs + useGraceMs(stream.state))
    for (const pending of waiting) this.#enqueue(pending)
  }

  #sweepLater(): void {
    if (this.#sweep !== undefined || this.#isOver || this.#known.size === 0) return
    this.#sweep = this.#log.clock.setTimer(SWEEP_MS, () => {
      this.#sweep = undefined
      this.#known.sweep()
      this.#sweepLater()
    })
  }

  #enqueue(pending: PendingStep): void {
    this.#queue.push(pending)
    this.#workSoon()
  }

  #workSoon(): void {
    if (this.#isDue || this.#queue.length === 0) return
    this.#isDue = true
    this.#log.clock.nextTurn(() => {
      this.#isDue = false
      this.#work(this.#queue)
      this.#workSoon()
    })
  }

  #work(queue: Fifo<PendingStep>): void {
    const refusal = this.#refusal()
    if (refusal !== undefined) {
      while (queue.length > 0) this.#fail(queue.shift()!, refusal)
      return
    }
    const nowMs = this.#log.timeMs()
    const entry = new StreamEntry(this.#log.acceptedOffset(), nowMs)
    const newest = new Map<KnownStream<PendingStep>, Decision>()
    const steps: Decided[] = []
    let set: EncodedRecordSet | undefined
    try {
      while (queue.length > 0 && steps.length < STEPS_PER_TURN) {
        const pending = queue.first!
        const decision = this.#decide(pending, newest.get(pending.known) ?? pending.known, entry.nextOffset, nowMs)
        if (!entry.add(pending.known.key, decision.records)) break
        queue.shift()
        newest.set(pending.known, decision)
        steps.push({ pending, decision })
      }
      set = entry.build()
    } catch (error) {
      // Only a bug gets here. Fail the operations, so that it neither stops the node nor recurs in every turn.
      for (const { pending } of steps) this.#fail(pending, error)
      if (queue.length > 0) this.#fail(queue.shift()!, error)
      return
    }
    const problem = set === undefined ? undefined : this.#propose(set, steps)
    if (problem !== undefined) {
      this.#refused(steps, problem.error, nowMs)
      return
    }
    for (const [known, { stream, usedAtMs }] of newest) {
      known.stream = stream
      known.usedAtMs = usedAtMs
    }
    if (set === undefined) void this.#answerWhenCertain(steps)
  }

  #decide(
    pending: PendingStep,
    before: Pick<Decision, 'stream' | 'usedAtMs'>,
    offset: number,
    nowMs: number,
  ): Decision {
    const stream = retained(before.stream, this.#log.logStartOffset())
    const isLeaseLost = hasOpenLease(stream?.state) && this.#isLeaseLost(pending.name, stream.state)
    return decideStep(pending, { stream, usedAtMs: before.usedAtMs, nowMs, offset, isLeaseLost })
  }

  /**
   * Whether a stream has lost its lease: it predates a restore, or a loss of entries has dropped the replicated leases.
   */
  #isLeaseLost(name: string, { id, created }: StreamState): boolean {
    const log = this.#log
    return created < log.restoredEnd() || (created < log.highWatermark() && log.leases().get(name)?.id !== id)
  }

  /** @returns the error if the entry was refused; undefined if it is in flight */
  #propose(set: EncodedRecordSet, steps: readonly Decided[]): { readonly error: unknown } | undefined {
    const ended = Promise.withResolvers<void>()
    let isAccepted = false
    let problem: { readonly error: unknown } | undefined
    this.#log.propose(set, {
      stored: () => {
        ended.resolve()
        for (const step of steps) this.#answer(step)
      },
      failed: error => {
        problem = { error }
        if (!isAccepted) return
        this.end()
        ended.resolve()
        for (const { pending, decision } of steps) this.#fail(pending, decision.stored > 0 ? error : this.#refusal())
      },
    })
    isAccepted = problem === undefined
    if (isAccepted) this.#inFlight = ended.promise
    return problem
  }

  /**
   * Handles a refused entry. On a full disk, operations that only end streams are retried separately, because they may
   * use the reserve.
   */
  #refused(steps: readonly Decided[], error: unknown, nowMs: number): void {
    const { endings = [], others = [] } = Object.groupBy(steps, ({ decision: { records } }) =>
      isDiskFull(error) && records.length > 0 && records.every(({ label }) => isEnding(label)) ? 'endings' : 'others',
    )
    if (others.length === 0) {
      this.#decideWithoutWriting(steps, error, nowMs)
      return
    }
    this.#decideWithoutWriting(others, error, nowMs)
    const again = new Fifo<PendingStep>()
    for (const { pending } of endings) again.push(pending)
    while (again.length > 0) this.#work(again)
  }

  /**
   * After a log write has failed, still answers the stream operations that need none, such as reads and duplicate
   * appends. On a full disk that includes those that would only persist a stream's last use or expiry.
   */
  #decideWithoutWriting(steps: readonly Decided[], error: unknown, nowMs: number): void {
    const answerable: Decided[] = []
    const failed = new Set<KnownStream<PendingStep>>()
    const isFull = isDiskFull(error)
    for (const { pending } of steps) {
      const { known, step } = pending
      const decision = this.#decide(pending, known, this.#log.acceptedOffset(), nowMs)
      // If the stream's previous operation failed, report that error: this append's own refusal may be just a
      // consequence.
      const isConsequence = failed.has(known) && step.type === 'append' && decision.refusal !== undefined
      if (isConsequence || (isFull ? decision.stored : decision.records.length) > 0) {
        failed.add(known)
        this.#fail(pending, error)
        continue
      }
      known.usedAtMs = decision.usedAtMs
      const isUnchanged = decision.records.length === 0 || decision.stream?.state.isDeleted !== false
      const stream = isUnchanged ? decision.stream : retained(known.stream, this.#log.logStartOffset())
      answerable.push({ pending, decision: { ...decision, stream } })
    }
    if (answerable.length > 0) void this.#answerWhenCertain(answerable)
  }

  async #answerWhenCertain(steps: readonly Decided[]): Promise<void> {
    let error: unknown
    try {
      await Promise.all([this.#log.confirm(), this.#inFlight])
      // Check the term too: leadership may have been confirmed for a later term than the one in which these operations
      // were decided.
      error = this.#refusal()
    } catch (cause) {
      error = this.#refusal() ?? cause
    }
    for (const step of steps) {
      if (error === undefined) this.#answer(step)
      else this.#fail(step.pending, error)
    }
  }

  #refusal(): MillraceError | undefined {
    const refusal = this.#log.notLeading(this.term)
    if (refusal !== undefined || !this.#isOver) return refusal
    return new MillraceError('LEADER_STARTING', 'the leader is reloading its streams; try again')
  }

  #answer({ pending, decision }: Decided): void {
    this.#close(pending)
    pending.resolve(decision)
  }

  #fail(pending: PendingStep, error: unknown): void {
    this.#close(pending)
    pending.reject(error)
  }

  #close({ known }: PendingStep): void {
    known.open--
    this.#open--
    invariants?.check(known.open >= 0 && this.#open >= 0, 'a step of a stream ends once')
  }
}

function isDiskFull(error: unknown): boolean {
  return error instanceof MillraceError && error.code === 'DISK_FULL'
}

/** Drops the parts of a cached stream that retention has removed, so that it matches a fresh load from the log. */
function retained(stream: Stream | undefined, logStartOffset: number): Stream | undefined {
  if (stream === undefined || stream.newest < logStartOffset) return undefined
  return stream.origin !== undefined && stream.state.created < logStartOffset
    ? { ...stream, origin: undefined }
    : stream
}
