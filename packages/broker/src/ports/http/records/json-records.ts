/**
 * Parses records given as JSON objects, each with its topic. Pure. The fields match those that reads return, and
 * `value` is kept as the original JSON text (see `quoteMembers`).
 */
import { checkRecordBytes, MillraceError, type RecordHeader, type RecordInput } from '@millrace/record'
import * as v from 'valibot'
import { parseBase64 } from '../../../base/text/base64.ts'
import { closedObject, numberOf } from '../json-body.ts'

const text = v.string('must be text')

const members = {
  topic: text,
  partition: v.optional(numberOf('partition')),
  key: v.nullish(text),
  keyEncoding: v.optional(v.literal('base64', 'must be "base64"')),
  value: v.optional(v.string()),
  encoding: v.optional(v.picklist(['text', 'base64'], 'must be "text" or "base64"')),
  tombstone: v.optional(v.boolean('must be true or false')),
  contentType: v.optional(text),
  // Avoids valibot's `record` schema, which silently drops keys such as "constructor".
  headers: v.optional(
    v.custom<Readonly<Record<string, unknown>>>(isObject, 'must be an object such as {"name":"text"}'),
  ),
  partOf: v.optional(closedObject({ topic: text, id: text }, '{"topic":"reports","id":"import-7"}')),
}
const expect = v.optional(v.union([v.literal('none'), numberOf('offset')], 'must be an offset or "none"'))
const EXAMPLE = '{"topic":"mails","key":"ada","value":{"total":7}}'

export interface JsonRecord {
  readonly topic: string
  readonly partition?: number | undefined
  readonly key?: string | null | undefined
  readonly keyEncoding?: 'base64' | undefined
  /** The value as JSON text, not yet validated. */
  readonly value?: string | undefined
  readonly encoding?: 'text' | 'base64' | undefined
  readonly tombstone?: boolean | undefined
  readonly contentType?: string | undefined
  readonly headers?: Readonly<Record<string, unknown>> | undefined
  readonly partOf?: RecordInput['partOf']
  /** Makes the append conditional: the key must have no record after this offset. */
  readonly expect?: number | 'none' | undefined
}

/** Options of an ordinary append that atomic appends and results do not support. They get a specific error. */
const NOT_TOGETHER = ['id', 'idWindowMs', 'delayMs', 'at', 'cron', 'everyMs']

function recordSchema(schema: v.GenericSchema<unknown, JsonRecord>): v.GenericSchema<unknown, JsonRecord> {
  return v.lazy(record => {
    const name = isObject(record) ? NOT_TOGETHER.find(name => Object.hasOwn(record, name)) : undefined
    if (name === undefined) return schema
    return v.never(`atomically appended records cannot have ${name}; append this one by a request of its own`)
  })
}

/** Schema of a job's result record. */
export const resultSchema: v.GenericSchema<unknown, JsonRecord> = recordSchema(closedObject(members, EXAMPLE))

/** Schema of a record with an optional key condition. */
export const conditionalSchema: v.GenericSchema<unknown, JsonRecord> = recordSchema(
  closedObject({ ...members, expect }, EXAMPLE),
)

/**
 * @param where the record's path in the body, for error messages
 * @throws MillraceError INVALID_ARGUMENT, RECORD_TOO_LARGE
 */
export function recordInputOf(record: JsonRecord, where: string, createTime: number): RecordInput {
  const { key = null, keyEncoding, headers = {}, partOf } = record
  const { value, contentType } = contentOf(record, where)
  return {
    key: key === null ? null : keyEncoding === undefined ? Buffer.from(key) : fromBase64(key, `${where}.key`),
    value,
    contentType: record.contentType ?? contentType,
    headers: Object.entries(headers).map(([name, given]) => headerOf(name, given, `${where}.headers`)),
    createTime,
    partOf,
  }
}

function contentOf(
  { value, encoding, tombstone }: JsonRecord,
  where: string,
): Pick<RecordInput, 'value' | 'contentType'> {
  if (tombstone === true) {
    if (value === undefined || value === 'null') return { value: null }
    throw invalid(`${where}.value`, 'a tombstone has none')
  }
  if (value === undefined) throw invalid(`${where}.value`, 'is missing')
  if (encoding === undefined) {
    // Check the size before the expensive JSON parse.
    checkRecordBytes(Buffer.byteLength(value))
    parsed(value, where)
    return { value, contentType: 'application/json' }
  }
  const given = value.startsWith('"') ? parsed(value, where) : undefined
  if (typeof given !== 'string') throw invalid(`${where}.value`, `must be a string, since encoding is ${encoding}`)
  return encoding === 'text'
    ? { value: given, contentType: 'text/plain' }
    : { value: fromBase64(given, `${where}.value`) }
}

function parsed(json: string, where: string): unknown {
  try {
    return JSON.parse(json)
  } catch (cause) {
    throw new MillraceError('INVALID_ARGUMENT', `${where}.value: is not JSON: ${(cause as SyntaxError).message}`, {
      cause,
    })
  }
}

function headerOf(name: string, given: unknown, where: string): RecordHeader {
  if (typeof given === 'string') return { name, value: Buffer.from(given) }
  if (isObject(given) && typeof given.base64 === 'string') return { name, value: fromBase64(given.base64, where) }
  throw invalid(where, 'each must be text, or {"base64":"…"}')
}

/** @throws MillraceError INVALID_ARGUMENT, with `where` in its message */
export function fromBase64(base64: string, where: string): Uint8Array {
  const bytes = parseBase64(base64)
  if (bytes !== undefined) return bytes
  throw invalid(where, 'is not base64')
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function invalid(where: string, problem: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', `${where}: ${problem}`)
}
