/**
 * Appends for a set time, then verifies that all acknowledged records are stored: by the topic's offsets, and
 * optionally by reading them back.
 */

import { MillraceError } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import { waitFor } from '../process/wait-for.ts'
import { failedBatch } from '../records/failed-batch.ts'
import { CliError } from '../terminal/cli-error.ts'
import { benchRecords } from './bench-records.ts'
import type { BenchTopic } from './bench-topic.ts'
import { type Caller, type Clock, type Load, runLoad, Tally } from './load.ts'
import { describeFaults, SequenceCheck, type StampedRecords } from './stamped-records.ts'

export interface AppendPlan extends Load {
  readonly recordBytes: number
  /** Duration of the unmeasured warm-up, which runs the same load. */
  readonly warmUpMs: number
}

/** A benchmark's acknowledged records, compared with the growth of the topic's offsets. */
export interface Stored {
  /** Acknowledged records, including the warm-up. */
  readonly acknowledged: number
  /** Records whose append has an unknown outcome. */
  readonly unknown: number
  readonly stored: number
}

export const CLOCK: Clock = {
  now: () => performance.now(),
  sleep,
}

/** Substitutes for the value of a tombstone, which another client may have appended. */
const NO_VALUE = new Uint8Array(0)
/** Maximum time that the node that reports offsets may lag behind the leader. */
const FOLLOWER_LAG_MS = 5_000

export class AppendBench implements Caller {
  /** Counters of the benchmark's measured phase. */
  readonly tally: Tally = new Tally()
  readonly records: StampedRecords
  readonly #plan: AppendPlan
  readonly #topic: BenchTopic
  readonly #warmUp = new Tally()
  #isMeasuring = false
  /** Called before each record is sent. */
  readonly #onSend: (sequence: number, dueMs: number) => void

  constructor(
    topic: BenchTopic,
    plan: AppendPlan,
    onSend: (sequence: number, dueMs: number) => void = () => undefined,
  ) {
    this.#topic = topic
    this.#plan = plan
    this.#onSend = onSend
    this.records = benchRecords(plan.recordBytes)
  }

  /** Whether the warm-up has ended. */
  get isMeasuring(): boolean {
    return this.#isMeasuring
  }

  /** Counters of the current phase: warm-up or measurement. */
  get current(): Tally {
    return this.#isMeasuring ? this.tally : this.#warmUp
  }

  /** Sequence number of the first measured record. Valid after the warm-up. */
  get firstMeasured(): number {
    return this.#warmUp.calls * this.#plan.callRecords
  }

  async run(signal: AbortSignal): Promise<void> {
    const { warmUpMs } = this.#plan
    const warmUp = { ...this.#plan, durationMs: warmUpMs }
    if (warmUpMs > 0) await runLoad(warmUp, this, this.#warmUp, CLOCK, signal)
    this.#isMeasuring = true
    if (!signal.aborted) await runLoad(this.#plan, this, this.tally, CLOCK, signal)
  }

  send(call: number, dueMs: number): Promise<unknown> {
    const { callRecords } = this.#plan
    const overall = this.#isMeasuring ? this.#warmUp.calls + call : call
    const partition = overall % this.#topic.ranges.length
    const inputs = Array.from({ length: callRecords }, (_, at) => {
      const sequence = overall * callRecords + at
      this.#onSend(sequence, dueMs)
      return { value: this.records.make(sequence), partition }
    })
    const { handle } = this.#topic
    return callRecords === 1 ? handle.append(inputs[0]!) : handle.appendMany(inputs)
  }

  outcomeOf(error: unknown): ReturnType<typeof failedBatch> {
    return failedBatch(error, this.#plan.callRecords)
  }

  /** Compares the topic's offsets with the number of acknowledged records. */
  async stored(): Promise<Stored> {
    const both = [this.#warmUp, this.tally]
    const acknowledged = both.reduce((sum, tally) => sum + tally.acknowledged, 0)
    const unknown = both.reduce((sum, tally) => sum + tally.unknown, 0)
    const before = this.#topic.ranges.reduce((sum, { end }) => sum + end, 0)
    let stored = 0
    const enough = async (): Promise<boolean> => {
      stored = (await this.#topic.rangesNow()).reduce((sum, { end }) => sum + end, 0) - before
      return stored >= acknowledged
    }
    try {
      await waitFor(enough, { what: 'all acknowledged records to be visible', timeoutMs: FOLLOWER_LAG_MS })
    } catch (error) {
      // A timeout is not an error: the benchmark's report shows the missing records.
      if (!(error instanceof CliError)) throw error
    }
    return { acknowledged, unknown, stored }
  }

  /**
   * Reads back what the benchmark appended.
   * @returns `ok`, or what is wrong
   */
  async check(signal: AbortSignal, onProgress: (records: number) => void): Promise<string> {
    const { callRecords } = this.#plan
    const warmCalls = this.#warmUp.calls
    const isAcknowledged = (sequence: number): boolean => {
      const call = Math.floor(sequence / callRecords)
      return call < warmCalls ? !this.#warmUp.failedCalls.has(call) : !this.tally.failedCalls.has(call - warmCalls)
    }
    const check = new SequenceCheck(this.records, (warmCalls + this.tally.calls) * callRecords, isAcknowledged)
    try {
      for (const { partition, end } of this.#topic.ranges) {
        for await (const batch of this.#topic.handle.read({ from: { partition, offset: end }, signal })) {
          for (const record of batch.records) check.see(partition, record.value ?? NO_VALUE)
          onProgress(check.total)
        }
      }
    } catch (error) {
      if (error instanceof MillraceError && error.code === 'OFFSET_OUT_OF_RANGE')
        return 'not checked: the retention of the topic has removed records meanwhile'
      throw error
    }
    return describeFaults(check.faults())
  }
}
