/**
 * A record as a reader gets it. Key, value and headers are decoded when they are asked for, the value once; bytes are
 * views on the batch, so keeping a record keeps its batch in memory.
 */
import { FLOW_HEADER, type FlowSummary } from '@millrace/proto/plain-flow'
import { type ErrorCode, MillraceError, type RecordHeader } from '@millrace/record'
import type { Codec } from '../base/codec.ts'

/** Columns of decoded records: a record set, or records that a broker has decoded. */
export interface RecordColumns {
  readonly count: number
  /** False: no record is a control record. */
  readonly mayHaveControl: boolean
  isControl(i: number): boolean
  key(i: number): Uint8Array | null
  value(i: number): Uint8Array | null
  headers(i: number): readonly RecordHeader[]
  contentType(i: number): string
  createTime(i: number): number
  scheduledFor(i: number): number | undefined
}

/** What all records of a batch share. */
export interface RecordOrigin<T, K> {
  readonly topic: string
  readonly partition: number
  readonly valueCodec: Codec<T>
  readonly keyCodec: Codec<K>
  /** Position of the read behind the record with this offset. */
  positionAfter(offset: number): string
}

export class ReceivedRecord<T, K = string> {
  readonly offset: number
  /** Leader's time of the append, milliseconds since 1970. */
  readonly timestamp: number
  readonly #origin: RecordOrigin<T, K>
  readonly #columns: RecordColumns
  readonly #index: number
  #value: T | undefined
  #decoded = false

  constructor(origin: RecordOrigin<T, K>, columns: RecordColumns, index: number, offset: number, timestamp: number) {
    this.#origin = origin
    this.#columns = columns
    this.#index = index
    this.offset = offset
    this.timestamp = timestamp
  }

  get topic(): string {
    return this.#origin.topic
  }

  get partition(): number {
    return this.#origin.partition
  }

  /** Null where the record has none. @throws UNDECODABLE, with the record's position in its details */
  get key(): K | null {
    const bytes = this.#columns.key(this.#index)
    return bytes === null ? null : this.#decode(this.#origin.keyCodec, bytes, 'key')
  }

  /**
   * `null` for a tombstone, even if `T` does not include it.
   *
   * @throws UNDECODABLE, CORRUPT_BATCH, UNSUPPORTED, with the record's position in its details: a read goes on behind it
   */
  get value(): T {
    if (!this.#decoded) {
      const bytes = this.valueBytes
      this.#value = bytes === null ? (null as T) : this.#decode(this.#origin.valueCodec, bytes, 'value')
      this.#decoded = true
    }
    return this.#value as T
  }

  /** Says that older records of this key are obsolete. */
  get isTombstone(): boolean {
    return this.valueBytes === null
  }

  /**
   * A tombstone whose header `millrace-stream` says what has happened to the stream with this key. Only reads with
   * `streams: 'all'` have those.
   */
  get isControl(): boolean {
    return this.#columns.isControl(this.#index)
  }

  /** The value as stored; null for a tombstone. A view on the batch. @throws CORRUPT_BATCH, UNSUPPORTED */
  get valueBytes(): Uint8Array | null {
    return this.#stored('value', () => this.#columns.value(this.#index))
  }

  /** The key as stored; null where there is none. A view on the batch. */
  get keyBytes(): Uint8Array | null {
    return this.#columns.key(this.#index)
  }

  get headers(): readonly RecordHeader[] {
    return this.#stored('headers', () => this.#columns.headers(this.#index))
  }

  /** The first header of this name, as text. */
  header(name: string): string | undefined {
    const found = this.headers.find(header => header.name === name)
    return found === undefined ? undefined : decoder.decode(found.value)
  }

  /** Media type of the value; empty: unknown. */
  get contentType(): string {
    return this.#stored('content type', () => this.#columns.contentType(this.#index))
  }

  /** Producer's time of the record, milliseconds since 1970. */
  get createTime(): number {
    return this.#columns.createTime(this.#index)
  }

  /** When a record that was scheduled was due, milliseconds since 1970. */
  get scheduledFor(): number | undefined {
    return this.#columns.scheduledFor(this.#index)
  }

  /** The counts of the flow whose last record this is, from feature level 16 on. @throws UNDECODABLE */
  get flow(): FlowSummary | undefined {
    const json = this.header(FLOW_HEADER)
    try {
      return json === undefined ? undefined : JSON.parse(json)
    } catch (error) {
      throw this.#failure('UNDECODABLE', FLOW_HEADER, error)
    }
  }

  /** Resume token: `read({ from: record.position })` goes on behind this record, in all partitions of this read. */
  get position(): string {
    return this.#origin.positionAfter(this.offset)
  }

  toJSON(): object {
    const { topic, partition, offset, timestamp, createTime, scheduledFor, key, value, contentType } = this
    const headers = this.headers.map(header => ({ name: header.name, value: decoder.decode(header.value) }))
    const json = { topic, partition, offset, timestamp, createTime, scheduledFor, key, value, headers, contentType }
    return this.isControl ? { ...json, isControl: true } : json
  }

  #decode<V>(codec: Codec<V>, bytes: Uint8Array, what: string): V {
    try {
      return codec.decode(bytes)
    } catch (error) {
      // The codec cannot work at all: no record is to blame.
      const isUnsupported = error instanceof MillraceError && error.code === 'UNSUPPORTED'
      const code = isUnsupported ? 'UNSUPPORTED' : 'UNDECODABLE'
      throw this.#failure(code, what, error, { contentType: this.contentType })
    }
  }

  /** Values and what belongs to them are opened late, and that can fail. */
  #stored<V>(what: string, open: () => V): V {
    try {
      return open()
    } catch (error) {
      throw this.#failure(error instanceof MillraceError ? error.code : 'INTERNAL', what, error)
    }
  }

  /** The error has the position behind this record, from which a read can continue in all partitions. */
  #failure(code: ErrorCode, what: string, cause: unknown, more: Readonly<Record<string, string>> = {}): MillraceError {
    const { topic, partition, offset, position } = this
    const reason = cause instanceof Error ? cause.message : String(cause)
    const details = { topic, partition, offset, position, ...more }
    return new MillraceError(code, `${what} of ${topic}/${partition} offset ${offset}: ${reason}`, { cause, details })
  }
}

const decoder = new TextDecoder()
