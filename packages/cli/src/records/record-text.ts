/** Records as `tail` prints them. */
import { renderRecord } from '@millrace/broker/text'

/** A record of the SDK, or anything like it. Bytes are views: they are written at once. */
export interface ShownRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** Milliseconds since 1970. */
  readonly timestamp: number
  readonly keyBytes: Uint8Array | null
  /** Null: a tombstone. */
  readonly valueBytes: Uint8Array | null
  readonly contentType: string
  readonly headers: readonly { readonly name: string; readonly value: Uint8Array }[]
  readonly scheduledFor?: number | undefined
  readonly isControl?: boolean
}

const NEWLINE = Buffer.from('\n')

/** The value's own bytes and a line end. */
export function plainLine({ valueBytes }: ShownRecord): Uint8Array {
  return Buffer.concat([valueBytes ?? new Uint8Array(), NEWLINE])
}

/** One line of JSON, the same as the HTTP routes give. */
export function jsonLine(record: ShownRecord): string {
  // One by one: a record of the SDK has getters, which a spread would leave out.
  const { topic, partition, offset, timestamp, keyBytes: key, valueBytes: value, contentType, headers } = record
  const due = record.scheduledFor === undefined ? {} : { scheduledFor: record.scheduledFor }
  const data = { key, value, contentType, headers, ...due, ...(record.isControl && { isControl: true as const }) }
  return `${renderRecord({ topic, partition, offset, timestamp, record: data })}\n`
}
