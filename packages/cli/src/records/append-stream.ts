/**
 * Appends a stream of records with a bounded window of batches in flight. The first failure stops the reading; batches
 * in flight are awaited, so that the counts are complete.
 */
import type { Outcome } from '@millrace/record'
import type { BatchResult } from './batch-result.ts'
import type { InputRecord, ParseRecord } from './record-input.ts'

export interface AppendCounts {
  readonly appended: number
  /** Number of appended records by partition. */
  readonly partitions: ReadonlyMap<number, number>
  /** Number of failed records by outcome. */
  readonly failed: Readonly<Record<Outcome, number>>
  readonly bytes: number
  /** The first error, whether from appending, reading or parsing. */
  readonly error: unknown
}

export interface AppendStreamOptions {
  readonly parse: ParseRecord
  /** Appends one batch, and resolves with its outcome even if it failed. */
  readonly append: (records: readonly InputRecord[]) => Promise<BatchResult>
  /** Aborting stops reading the input, and is not reported as an error. */
  readonly signal?: AbortSignal
  readonly onProgress?: (appended: number, bytes: number) => void
}

const BATCH_RECORDS_MAX = 1000
const BATCH_BYTES_MAX = 256 * 1024
const INFLIGHT_BYTES_MAX = 8 * 2 ** 20
const INFLIGHT_BATCHES_MAX = 64

export async function appendStream(
  input: AsyncIterable<readonly Uint8Array[]>,
  options: AppendStreamOptions,
): Promise<AppendCounts> {
  const run = new AppendRun(options)
  let error: unknown
  try {
    for await (const lines of input) {
      for (const batch of run.parse(lines)) {
        await run.waitForCapacity()
        if (run.error !== undefined || options.signal?.aborted === true) break
        run.send(batch)
      }
      if (run.error !== undefined || options.signal?.aborted === true) break
    }
  } catch (caught) {
    // An abort destroys the input stream during a read; ignore the resulting error.
    if (options.signal?.aborted !== true) error = caught
  }
  await run.settled()
  return { ...run.counts(), error: run.error ?? error }
}

class AppendRun {
  error: unknown
  private readonly options: AppendStreamOptions
  private readonly inflight = new Set<Promise<void>>()
  private inflightBytes = 0
  private number = 0
  private appended = 0
  private bytes = 0
  private readonly partitions = new Map<number, number>()
  private readonly failed: Record<Outcome, number> = { not_stored: 0, unknown: 0 }

  constructor(options: AppendStreamOptions) {
    this.options = options
  }

  /** Parses lines into batches. Records before an invalid line are yielded before its error is thrown. */
  *parse(lines: readonly Uint8Array[]): Generator<InputRecord[], void, undefined> {
    let batch: InputRecord[] = []
    let bytes = 0
    let failure: { readonly error: unknown } | undefined
    for (const line of lines) {
      this.number += 1
      let record: InputRecord | undefined
      try {
        record = this.options.parse(line, this.number)
      } catch (error) {
        failure = { error }
        break
      }
      if (record === undefined) continue
      if (batch.length === BATCH_RECORDS_MAX || (batch.length > 0 && bytes + line.length > BATCH_BYTES_MAX)) {
        yield batch
        batch = []
        bytes = 0
      }
      batch.push(record)
      bytes += line.length
    }
    if (batch.length > 0) yield batch
    if (failure !== undefined) throw failure.error
  }

  /** Resolves when another batch may be in flight. */
  async waitForCapacity(): Promise<void> {
    while (this.inflightBytes > INFLIGHT_BYTES_MAX || this.inflight.size >= INFLIGHT_BATCHES_MAX)
      await Promise.race(this.inflight)
  }

  send(records: readonly InputRecord[]): void {
    const bytes = records.reduce((sum, { value }) => sum + value.length, 0)
    this.inflightBytes += bytes
    const sent = this.options
      .append(records)
      .then(result => this.settle(result))
      .finally(() => {
        this.inflight.delete(sent)
        this.inflightBytes -= bytes
      })
    this.inflight.add(sent)
  }

  async settled(): Promise<void> {
    await Promise.all(this.inflight)
  }

  counts(): Omit<AppendCounts, 'error'> {
    const partitions = new Map([...this.partitions].toSorted(([a], [b]) => a - b))
    return { appended: this.appended, partitions, failed: this.failed, bytes: this.bytes }
  }

  private settle({ stored, partitions, bytes, failed, error }: BatchResult): void {
    this.appended += stored
    for (const [partition, count] of partitions)
      this.partitions.set(partition, (this.partitions.get(partition) ?? 0) + count)
    this.bytes += bytes
    this.failed.not_stored += failed.not_stored
    this.failed.unknown += failed.unknown
    this.error ??= error
    this.options.onProgress?.(this.appended, this.bytes)
  }
}
