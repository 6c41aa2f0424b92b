/**
 * Records of one topic that wait until it is known which partitions it has, in the order of their calls. They count against
 * the buffer.
 */
import type { MillraceError, RecordInput } from '@millrace/record'
import type { AppendWaiter } from './append-batch.ts'
import type { AppendBuffer } from './append-buffer.ts'
import { estimateBytes } from './append-input.ts'
import type { Route } from './route.ts'

export interface UnroutedRecord {
  readonly record: RecordInput
  readonly waiter: AppendWaiter
  readonly index: number
  readonly route: Route
  /** When it gives up. */
  readonly deadline: number
}

interface Entry extends UnroutedRecord {
  /** Rises from call to call; 0: it is older than all others. */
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

  /** When the first one gives up. */
  get deadline(): number {
    return this.#entries.reduce((first, { deadline }) => Math.min(first, deadline), Number.POSITIVE_INFINITY)
  }

  /** Whether one of them stands under a condition on its key. */
  get hasKeyCondition(): boolean {
    return this.#entries.some(({ route }) => route.condition !== undefined)
  }

  /** The bytes of the record are copied: the caller may use its arrays again. */
  add(unrouted: UnroutedRecord): void {
    this.#entries.push(this.#entry({ ...unrouted, record: owned(unrouted.record) }, ++this.#lastNumber))
  }

  /** Records that came before all that wait here. */
  prepend(older: readonly UnroutedRecord[]): void {
    this.#entries = [...older.map(unrouted => this.#entry(unrouted, 0)), ...this.#entries]
  }

  /** Takes out what `which` says, in order. */
  take(which: (unrouted: UnroutedRecord) => boolean = () => true): readonly UnroutedRecord[] {
    const taken: Entry[] = []
    const kept: Entry[] = []
    for (const entry of this.#entries) (which(entry) ? taken : kept).push(entry)
    this.#entries = kept
    for (const { charge } of taken) this.#buffer.give(charge)
    return taken
  }

  /** To be called when the taken records have a partition or a result: resolves the flushes that waited for them. */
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

  /** Resolves when nothing is left of what waits now. */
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

/** `slice` would copy arrays, and be a view of Buffers. */
export function owned(record: RecordInput): RecordInput {
  const { key, value, headers } = record
  return {
    ...record,
    key: key === null || key === undefined ? null : new Uint8Array(key),
    value: value instanceof Uint8Array ? new Uint8Array(value) : value,
    headers: headers?.map(header => ({ ...header, value: new Uint8Array(header.value) })),
  }
}
