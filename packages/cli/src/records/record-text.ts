/** Records as `tail` prints them. */
import { renderRecord } from '@millrace/broker/text'

/** The fields of an SDK record that are printed. The byte arrays are views into a batch, and are not retained. */
export interface ShownRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** The record's timestamp in Unix milliseconds. */
  readonly timestamp: number
  readonly keyBytes: Uint8Array | null
  /** The record's value, or null for a tombstone. */
  readonly valueBytes: Uint8Array | null
  readonly contentType: string
  readonly headers: readonly { readonly name: string; readonly value: Uint8Array }[]
  readonly scheduledFor?: number | undefined
  readonly isControl?: boolean
}

const NEWLINE = Buffer.from('\n')

/** Formats a record as its raw value and a newline. */
export function plainLine({ valueBytes }: ShownRecord): Uint8Array {
  return Buffer.concat([valueBytes ?? new Uint8Array(), NEWLINE])
}

/** Formats a record as one line of JSON, in the same form as the HTTP API. */
export function jsonLine(record: ShownRecord): string {
  // Copy the fields explicitly: an SDK record has getters, which a spread would omit.
  const { topic, partition, offset, timestamp, keyBytes: key, valueBytes: value, contentType, headers } = record
  const due = record.scheduledFor === undefined ? {} : { scheduledFor: record.scheduledFor }
  const data = { key, value, contentType, headers, ...due, ...(record.isControl && { isControl: true as const }) }
  return `${renderRecord({ topic, partition, offset, timestamp, record: data })}\n`
}
