/**
 * A record before encoding and after decoding, and the limits of its parts. All checks are here, so that client, broker
 * and HTTP routes refuse the same records with the same messages.
 */
import { MillraceError } from '../base/errors.ts'
import { LIMITS } from '../base/limits.ts'
import { shownNumber } from '../base/number-ranges.ts'
import { validateTopicName } from '../base/topic-name.ts'
import { utf8Length } from './wire.ts'

/** A record header: a name of up to `headerNameBytesMax` bytes, and any bytes as value. Names may repeat. */
export interface RecordHeader {
  /** The header's name, of at most 256 bytes of UTF-8. */
  readonly name: string
  /** The header's bytes. A null value is read as empty, with `isNull` set. */
  readonly value: Uint8Array
  /** Whether the header's value is null, which only Kafka clients distinguish from empty. */
  readonly isNull?: true
}

/** A decoded record. Its byte fields are views of the record set. */
export interface RecordData {
  readonly key: Uint8Array | null
  /** `null` is a tombstone, which marks older records with the same key as obsolete. */
  readonly value: Uint8Array | null
  readonly headers: readonly RecordHeader[]
  /** Media type of the value; empty if unknown. */
  readonly contentType: string
  /** Time of the record according to its producer, milliseconds since 1970. */
  readonly createTime: number
  /** A scheduled record's due time, in milliseconds since 1970. Undefined if the record was not scheduled. */
  readonly scheduledFor?: number
  /** The deduplication id that the producer gave. */
  readonly id?: string
  /** The flow that this record belongs to as a job. */
  readonly partOf?: FlowName
  /** Marks a control record: a tombstone that records a stream's lifecycle event. Topic readers skip it by default. */
  readonly isControl?: true
}

/** Identifies a flow by the topic and id of its last record. */
export interface FlowName {
  readonly topic: string
  readonly id: string
}

/** A record to encode. Its bytes are copied, so the caller may reuse its arrays immediately. */
export interface RecordInput {
  readonly key?: Uint8Array | null | undefined
  /** The record's value. A string is encoded as UTF-8, and null is a tombstone. */
  readonly value: Uint8Array | string | null
  readonly headers?: readonly RecordHeader[] | undefined
  readonly contentType?: string | undefined
  readonly createTime: number
  /**
   * Deduplication id, 1 to `recordIdBytesMax` bytes. Within `idWindowMs`, only the first record with this id and key is
   * stored.
   */
  readonly id?: string | undefined
  /** Minimum time for which the record's id is remembered for deduplication. */
  readonly idWindowMs?: number | undefined
  /** A scheduled record's due time, in milliseconds since 1970. */
  readonly scheduledFor?: number | undefined
  /** The flow that this record belongs to as a job. */
  readonly partOf?: FlowName | undefined
}

/** The default deduplication window for record ids. */
export const ID_WINDOW_MS = 300_000

/** Why a schedule with `cron` or `everyMs` is refused without an id. */
export const RECURRING_NEEDS_ID = 'a recurring record needs a fixed id, or each call would add another schedule'

/** @throws INVALID_ARGUMENT if the id is not a non-empty string, RECORD_TOO_LARGE if it is too long */
export function checkRecordId(id: string): void {
  if (typeof id !== 'string' || id === '')
    throw new MillraceError('INVALID_ARGUMENT', `id: ${JSON.stringify(id)} is empty or not text`)
  const bytes = utf8Length(id)
  if (bytes > LIMITS.recordIdBytesMax) throw tooLarge('id bytes', bytes, 'recordIdBytesMax')
}

/**
 * Refuses an empty id prefix, which would match all records and usually comes from an unset variable.
 * @throws INVALID_ARGUMENT
 */
export function checkIdPrefix(prefix: string): void {
  if (typeof prefix !== 'string' || prefix === '')
    throw new MillraceError('INVALID_ARGUMENT', `prefix: ${JSON.stringify(prefix)} is empty or not text`)
}

function checkFlowName(flow: FlowName): void {
  if (typeof flow?.topic !== 'string' || typeof flow.id !== 'string')
    throw new MillraceError('INVALID_ARGUMENT', 'partOf: needs { topic, id } of the last record of the flow')
  validateTopicName(flow.topic)
  checkRecordId(flow.id)
}

export const NO_HEADERS: readonly RecordHeader[] = []

/** The per-record bits in a record set's `flags` column. */
export const RecordFlag = { hasKey: 1, tombstone: 2 } as const

/** The latest time that `Date` supports, milliseconds since 1970. */
export const CREATE_TIME_MAX = 8.64e15

/** Creates the error for a record part or record set that exceeds a limit. */
export function tooLarge(what: string, size: number, limit: keyof typeof LIMITS): MillraceError {
  return new MillraceError('RECORD_TOO_LARGE', `${what}: ${size} is above the limit of ${LIMITS[limit]} (${limit})`, {
    details: { limit, size, max: LIMITS[limit] },
  })
}

/**
 * Checks a record's key, headers, content type and time against {@link LIMITS}.
 *
 * @returns the size of all header names and values in bytes
 * @throws RECORD_TOO_LARGE or INVALID_ARGUMENT naming the field
 */
export function checkRecordParts(record: RecordInput): number {
  const { key, headers, contentType, createTime, id } = record
  if (id !== undefined) checkRecordId(id)
  if (record.partOf !== undefined) checkFlowName(record.partOf)
  if (key != null && key.length > LIMITS.keyBytesMax) throw tooLarge('key bytes', key.length, 'keyBytesMax')
  if (!Number.isInteger(createTime) || createTime < 0 || createTime > CREATE_TIME_MAX) {
    const message = `createTime: ${shownNumber(createTime)} is no whole number of ms since 1970`
    throw new MillraceError('INVALID_ARGUMENT', message)
  }
  if (contentType !== undefined && !isContentType(contentType)) throw contentTypeError(contentType)
  if (headers === undefined || headers.length === 0) return 0
  return checkHeaders(headers)
}

/** Caches the last validated content type, because producers usually repeat it. */
let lastContentType = ''

/** Whether the text is printable ASCII within `LIMITS.contentTypeBytesMax`. */
export function isContentType(text: string): boolean {
  if (text === lastContentType) return true
  if (text.length > LIMITS.contentTypeBytesMax || !/^[\x20-\x7e]*$/.test(text)) return false
  lastContentType = text
  return true
}

function contentTypeError(text: string): MillraceError {
  return text.length > LIMITS.contentTypeBytesMax
    ? tooLarge('content type bytes', text.length, 'contentTypeBytesMax')
    : new MillraceError('INVALID_ARGUMENT', `content type ${JSON.stringify(text)}: not printable ASCII`)
}

function checkHeaders(headers: readonly RecordHeader[]): number {
  if (headers.length > LIMITS.headersPerRecordMax) throw tooLarge('headers', headers.length, 'headersPerRecordMax')
  let bytes = 0
  for (const { name, value } of headers) {
    const nameBytes = utf8Length(name)
    if (nameBytes > LIMITS.headerNameBytesMax) throw tooLarge('header name bytes', nameBytes, 'headerNameBytesMax')
    bytes += nameBytes + value.length
  }
  return bytes
}

/**
 * Checks the size of a whole record: key, value, header names and header values.
 *
 * @throws RECORD_TOO_LARGE with the name `recordBytesMax`
 */
export function checkRecordBytes(bytes: number): void {
  if (bytes > LIMITS.recordBytesMax) throw tooLarge('record bytes', bytes, 'recordBytesMax')
}

/** The size of a record's key, value and headers. */
export function recordBytes({ key, value, headers }: RecordData): number {
  const headerBytes = headers.reduce((sum, header) => sum + header.name.length + header.value.length, 0)
  return (key?.length ?? 0) + (value?.length ?? 0) + headerBytes
}
