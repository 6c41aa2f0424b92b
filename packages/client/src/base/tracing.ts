/** Tracing hooks around appends and handlers. `millrace/opentelemetry` implements them. */
import { MillraceError, type RecordHeader, type RecordInput } from '@millrace/record'

/** Describes a traced call of `append`, `appendMany` or `schedule`. */
export interface SentRecords {
  readonly topic: string
  readonly count: number
}

/** A record that a worker handles. */
export interface HandledRecord {
  readonly topic: string
  readonly group: string
  readonly partition: number
  readonly headers: readonly RecordHeader[]
}

/** Hooks that wrap appends and handlers in spans. `millrace/opentelemetry` implements them. */
export interface Tracing {
  /**
   * Wraps an append. Must call `send` exactly once, synchronously, and return its result.
   *
   * @param send appends the records, adding each given header unless a record already has one of that name
   */
  send<R>(records: SentRecords, send: (headers: readonly RecordHeader[]) => Promise<R>): Promise<R>
  /** Wraps a handler. Must call `handle` exactly once, synchronously, and return its result. */
  handle<R>(record: HandledRecord, handle: () => R): R
}

export function checkTracing(tracing: unknown): void {
  const { send, handle } = (tracing ?? {}) as Partial<Tracing>
  if (tracing === undefined || (typeof send === 'function' && typeof handle === 'function')) return
  throw new MillraceError('INVALID_ARGUMENT', 'option tracing: must be openTelemetry() from `millrace/opentelemetry`')
}

export function withHeaders(record: RecordInput, added: readonly RecordHeader[]): RecordInput {
  if (added.length === 0) return record
  const { headers = [] } = record
  const missing = added.filter(({ name }) => headers.every(header => header.name !== name))
  return missing.length === 0 ? record : { ...record, headers: [...headers, ...missing] }
}
