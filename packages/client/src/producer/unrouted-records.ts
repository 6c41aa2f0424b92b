/** Queues a topic's records in call order until its partitions are known. They count against the append buffer. */
import type { MillraceError, RecordInput } from '@millrace/record'
import type { AppendBuffer } from './append-buffer.ts'
import { estimateBytes } from './append-input.ts'
import type { AppendWaiter } from './append-waiter.ts'
import type { Route } from './route.ts'

export interface UnroutedRecord {
  readonly record: RecordInput
  readonly waiter: AppendWaiter
  readonly index: number
  readonly route: Route
  /** When the record's append times out. */
  readonly deadline: number
}

interface Entry extends UnroutedRecord {
  /** The record's sequence number in the queue. 0 for prepended records, which are older than all others. */
  readonly number: number
  readonly charge: number
}

export class UnroutedRecords {
  readonly #buffer: AppendBuffer
  #entries: Entry[] = []
  #lastNumber = 0
  #flushes: { readonly upTo: number; readonly done: () => void }[] = []

  constructor(buffer: AppendBuffer) {
    this.#buffer = buffer
  }

  get size(): number {
    return this.#entries.length
  }

  /** The earliest deadline of the queued records. */
  get deadline(): number {
    return this.#entries.reduce((first, { deadline }) => Math.min(first, deadline), Number.POSITIVE_INFINITY)
  }

  /** Whether any queued record has a key condition. */
  get hasKeyCondition(): boolean {
    return this.#entries.some(({ route }) => route.condition !== undefined)
  }

  /** Queues a copy of the record, because the caller may reuse its arrays. */
  add(unrouted: UnroutedRecord): void {
    this.#entries.push(this.#entry({ ...unrouted, record: owned(unrouted.record) }, ++this.#lastNumber))
  }

  /** Queues older records ahead of all others that await a partition. */
  prepend(older: readonly UnroutedRecord[]): void {
    this.#entries = [...older.map(unrouted => this.#entry(unrouted, 0)), ...this.#entries]
  }

  /** Removes and returns the matching records, in order. */
  take(which: (unrouted: UnroutedRecord) => boolean = () => true): readonly UnroutedRecord[] {
    const taken: Entry[] = []
    const kept: Entry[] = []
    for (const entry of this.#entries) (which(entry) ? taken : kept).push(entry)
    this.#entries = kept
    for (const { charge } of taken) this.#buffer.give(charge)
    return taken
  }

  /**
   * Wakes the callers that wait for records to leave the queue of unpartitioned records. Call it once the dequeued
   * records have a partition or have failed.
   */
  settled(): void {
    const oldest = this.#entries[0]?.number ?? Number.POSITIVE_INFINITY
    const over = this.#flushes.filter(({ upTo }) => upTo < oldest)
    this.#flushes = this.#flushes.filter(({ upTo }) => upTo >= oldest)
    for (const { done } of over) done()
  }

  fail(error: MillraceError, which?: (unrouted: UnroutedRecord) => boolean): void {
    for (const { waiter, index } of this.take(which)) waiter.failed(index, error)
    this.settled()
  }

  /** Resolves when all currently queued records have left the queue. */
  async flush(): Promise<void> {
    if (this.size === 0) return
    await new Promise<void>(done => {
      this.#flushes.push({ upTo: this.#lastNumber, done })
    })
  }

  #entry(unrouted: UnroutedRecord, number: number): Entry {
    const charge = estimateBytes(unrouted.record)
    this.#buffer.take(charge)
    return { ...unrouted, number, charge }
  }
}

/** Copies a record's bytes. Avoids `slice`, which returns a view for a Buffer. */
export function owned(record: RecordInput): RecordInput {
  const { key, value, headers } = record
  return {
    ...record,
    key: key === null || key === undefined ? null : new Uint8Array(key),
    value: value instanceof Uint8Array ? new Uint8Array(value) : value,
    headers: headers?.map(header => ({ ...header, value: new Uint8Array(header.value) })),
  }
}
