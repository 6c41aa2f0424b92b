/**
 * A load generator that sends calls back to back or at a fixed rate, with a bounded number in flight. At a fixed rate,
 * latency counts from each call's planned send time, so a stall also shows in the calls that wait for a slot (no
 * coordinated omission). Unsent calls use no memory.
 */
import { Condition } from '@millrace/record'
import type { FailedBatch } from '../records/failed-batch.ts'
import { Histogram } from './histogram.ts'

export interface Load {
  readonly callRecords: number
  readonly callsInFlight: number
  /** Length of the period in which the benchmark's calls start or become due. */
  readonly durationMs: number
  /** The benchmark ends early after sending this many records. */
  readonly recordsMax: number
  /** Target rate in records per second. If absent, calls start as fast as the in-flight limit allows. */
  readonly ratePerSecond?: number | undefined
}

/** A monotonic millisecond clock that can also sleep. */
export interface Clock {
  now(): number
  /** Sleeps for `ms`, or until the signal aborts. */
  sleep(ms: number, signal: AbortSignal): Promise<unknown>
}

export interface Caller {
  /**
   * @param call the call's sequence number, from 0
   * @param dueMs planned send time, on the load generator's clock
   */
  send(call: number, dueMs: number): Promise<unknown>
  /** Counts the records of a failed call by outcome. */
  outcomeOf(error: unknown): FailedBatch
}

/** How long after a benchmark's planned end overdue calls may still wait to be sent. */
const LATE_MS = 5_000
/** A failed benchmark call counts as in flight for this long, so that immediate failures do not cause a busy loop. */
const AFTER_FAILURE_MS = 100

/** Counters of a benchmark run. They may be read while the run is in progress. */
export class Tally {
  /**
   * Time from each call's planned start to its acknowledgement, or to the end of the benchmark if it was never sent.
   */
  readonly latencies: Histogram = new Histogram()
  /** Number of calls started. */
  calls = 0
  /** Sequence numbers of the calls with unacknowledged records. */
  readonly failedCalls: Set<number> = new Set()
  /** Number of acknowledged records. */
  acknowledged = 0
  notStored = 0
  unknown = 0
  /** Benchmark records that were due but never sent, because too many calls were in flight. */
  unsent = 0
  /** The error of the first failed call. */
  error: unknown
  /** Time from the start of the benchmark to the last response. */
  ms = 0
}

/**
 * Runs the benchmark load, and resolves when every call has succeeded or failed. An abort ends it early without an
 * error.
 */
export async function runLoad(
  load: Load,
  caller: Caller,
  tally: Tally,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  await new LoadRun(load, caller, tally, clock, signal).run()
}

class LoadRun {
  readonly #load: Load
  readonly #caller: Caller
  readonly #tally: Tally
  readonly #clock: Clock
  readonly #signal: AbortSignal
  readonly #startedMs: number
  #inFlight = 0
  /** Notified when a call ends or the signal aborts. */
  readonly #progress = new Condition()

  constructor(load: Load, caller: Caller, tally: Tally, clock: Clock, signal: AbortSignal) {
    this.#load = load
    this.#caller = caller
    this.#tally = tally
    this.#clock = clock
    this.#signal = signal
    this.#startedMs = clock.now()
  }

  async run(): Promise<void> {
    const callsMax = this.#callsMax()
    this.#signal.addEventListener('abort', this.#progress.notify)
    while (this.#tally.calls < callsMax) {
      const dueMs = await this.#nextDueTime()
      if (dueMs === undefined) break
      this.#begin(dueMs)
    }
    this.#countUnsent(callsMax)
    const isIdle = (): boolean => this.#inFlight === 0
    if (!isIdle()) await this.#progress.until(isIdle)
    this.#signal.removeEventListener('abort', this.#progress.notify)
    this.#tally.ms = this.#clock.now() - this.#startedMs
  }

  /** Maximum number of calls in this run. At a fixed rate, the number that become due. */
  #callsMax(): number {
    const { recordsMax, callRecords, ratePerSecond, durationMs } = this.#load
    const due = ratePerSecond === undefined ? recordsMax : Math.ceil((durationMs * ratePerSecond) / 1_000)
    return Math.floor(Math.min(recordsMax, Math.max(due, callRecords)) / callRecords)
  }

  /**
   * Waits until the next call is due and the in-flight limit allows it.
   * @returns the call's due time, or undefined if the benchmark has ended
   */
  async #nextDueTime(): Promise<number | undefined> {
    const { ratePerSecond, callRecords, callsInFlight, durationMs } = this.#load
    const hasSlot = (): boolean => this.#inFlight < callsInFlight || this.#signal.aborted
    if (ratePerSecond === undefined) {
      if (!hasSlot()) await this.#progress.until(hasSlot)
      const nowMs = this.#clock.now()
      return this.#signal.aborted || nowMs - this.#startedMs >= durationMs ? undefined : nowMs
    }
    const dueMs = this.#startedMs + (this.#tally.calls * callRecords * 1_000) / ratePerSecond
    // A timer may fire a fraction of a millisecond early, but a call must never start early.
    for (let waitMs = dueMs - this.#clock.now(); waitMs > 0; waitMs = dueMs - this.#clock.now()) {
      await this.#clock.sleep(Math.max(1, waitMs), this.#signal)
      if (this.#signal.aborted) return undefined
    }
    if (!hasSlot()) await this.#progress.until(hasSlot)
    const isLate = this.#clock.now() - this.#startedMs > durationMs + LATE_MS
    return this.#signal.aborted || isLate ? undefined : dueMs
  }

  #begin(dueMs: number): void {
    const tally = this.#tally
    const call = tally.calls++
    this.#inFlight++
    this.#caller.send(call, dueMs).then(
      () => {
        tally.acknowledged += this.#load.callRecords
        tally.latencies.record(this.#clock.now() - dueMs)
        this.#end()
      },
      async error => {
        const { stored, not_stored: notStored, unknown } = this.#caller.outcomeOf(error)
        tally.error ??= error
        tally.failedCalls.add(call)
        tally.acknowledged += stored
        tally.notStored += notStored
        tally.unknown += unknown
        await this.#clock.sleep(AFTER_FAILURE_MS, this.#signal)
        this.#end()
      },
    )
  }

  #end(): void {
    this.#inFlight--
    this.#progress.notify()
  }

  /** Counts the calls that were due but never sent, and records their age as their latency. */
  #countUnsent(callsMax: number): void {
    const { ratePerSecond, callRecords } = this.#load
    if (ratePerSecond === undefined || this.#signal.aborted) return
    const nowMs = this.#clock.now()
    for (let call = this.#tally.calls; call < callsMax; call++) {
      this.#tally.latencies.record(nowMs - this.#startedMs - (call * callRecords * 1_000) / ratePerSecond)
      this.#tally.unsent += callRecords
    }
  }
}
