/**
 * Reads the benchmark topic live, and measures each record's latency from planned send time to arrival on one clock.
 * Keeps send times only for records that have not arrived.
 */

import { MillraceError } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import type { BenchTopic } from './bench-topic.ts'
import { Histogram } from './histogram.ts'
import type { StampedRecords } from './stamped-records.ts'

/** How long records may take to arrive after the last acknowledgement. */
const ARRIVAL_MS = 5_000

export class DeliveryWatch {
  readonly latencies: Histogram = new Histogram()
  readonly #dueMs = new Map<number, number>()
  /** Sequence number of the first measured record. Earlier ones belong to the benchmark's warm-up. */
  #firstMeasured = Number.POSITIVE_INFINITY
  #failure: unknown

  expect(sequence: number, dueMs: number): void {
    this.#dueMs.set(sequence, dueMs)
  }

  measureFrom(sequence: number): void {
    this.#firstMeasured = sequence
  }

  /** Stops expecting a record whose append was not acknowledged. */
  forget(sequence: number): void {
    this.#dueMs.delete(sequence)
  }

  /** Reads the topic's only partition until the signal aborts. */
  async follow(topic: BenchTopic, records: StampedRecords, signal: AbortSignal): Promise<void> {
    const [range] = topic.ranges
    const from = { partition: 0, offset: range!.end }
    try {
      for await (const batch of topic.handle.read({ from, live: true, signal }))
        for (const { value } of batch.records) this.#see(value === null ? undefined : records.sequenceOf(value))
    } catch (error) {
      const isEnd = error instanceof MillraceError && error.code === 'CANCELLED'
      if (!isEnd) this.#failure = error
    }
  }

  /**
   * Waits for outstanding records.
   * @returns the number of measured records that never arrived; their age is recorded as their latency
   */
  async missing(signal: AbortSignal): Promise<number> {
    const deadlineMs = performance.now() + ARRIVAL_MS
    while (this.#dueMs.size > 0 && performance.now() < deadlineMs && !signal.aborted && this.#failure === undefined)
      await sleep(10)
    if (this.#failure !== undefined) throw this.#failure
    let missing = 0
    for (const [sequence, dueMs] of this.#dueMs) {
      if (sequence < this.#firstMeasured) continue
      missing++
      this.latencies.record(performance.now() - dueMs)
    }
    return missing
  }

  #see(sequence: number | undefined): void {
    const dueMs = sequence === undefined ? undefined : this.#dueMs.get(sequence)
    if (sequence === undefined || dueMs === undefined) return
    this.#dueMs.delete(sequence)
    if (sequence >= this.#firstMeasured) this.latencies.record(performance.now() - dueMs)
  }
}
