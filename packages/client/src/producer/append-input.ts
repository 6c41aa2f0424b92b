/** The input of `topic.append()`, and its validation and encoding. */
import { type FlowName, MillraceError, optionsError, type RecordHeader, type RecordInput } from '@millrace/record'
import { bytes as bytesCodec, type Codec, text } from '../base/codec.ts'
import type { Expectation } from './expectation.ts'

/**
 * Record headers: a plain object, a received record's `headers`, or name-value pairs such as a `Map` or fetch's
 * `Headers`. Strings are stored as UTF-8.
 */
export type HeadersInput =
  | readonly RecordHeader[]
  | Readonly<Record<string, string | Uint8Array>>
  | Iterable<readonly [string, string | Uint8Array]>

/** A record to be appended. */
export interface AppendInput<T, K = string> {
  /**
   * Selects the partition: records with the same key go to one partition and stay in order. Omit it or pass null for no
   * key.
   */
  readonly key?: K | null | undefined
  /** The record's value. `null` appends a tombstone. */
  readonly value: T
  /** Named values that are stored with the record. Default: none. */
  readonly headers?: HeadersInput | undefined
  /** Media type of the value. Default: the codec's content type. */
  readonly contentType?: string | undefined
  /** The record's creation time, in milliseconds since 1970. Default: now. */
  readonly createTime?: number | undefined
  /**
   * Overrides the partitioner. A received record that is appended as it is keeps its partition only if it has no key.
   */
  readonly partition?: number | undefined
  /**
   * Deduplication id. Within the topic's `idWindowMs`, later records with the same id and key are not stored; they
   * resolve with `duplicate: true` and the first record's position. Without a key, the id selects the partition.
   */
  readonly id?: string | undefined
  /** Makes the record a job of a flow. Give the topic and id of the record that is scheduled with `after`. */
  readonly partOf?: FlowName | undefined
  /** Stores the record only if this condition holds. Otherwise the append rejects with EXPECTATION_FAILED. */
  readonly expect?: Expectation | undefined
  /** Cancels the append. The outcome is `not_stored` if the record was still unsent, and `unknown` otherwise. */
  readonly signal?: AbortSignal | undefined
}

/** Where a record was stored. */
export interface Appended {
  /** The partition that stores the record, from 0. */
  readonly partition: number
  /** The record's offset in its partition, from 0. */
  readonly offset: number
  /** Leader's time of the append, milliseconds since 1970; the same for all records of a batch. */
  readonly timestamp: number
  /** Set if a record with the same id was already stored. The other fields then describe that record. */
  readonly duplicate?: true
}

/** The codecs and settings with which a topic's records are encoded. */
export interface RecordCodecs<T, K> {
  readonly value: Codec<T>
  readonly key: Codec<K>
  readonly idWindowMs: number
}

const utf8 = new TextEncoder()

const MEMBERS = [
  'value',
  'key',
  'headers',
  'id',
  'partOf',
  'partition',
  'contentType',
  'createTime',
  'expect',
  'signal',
] as const
const RECEIVED_RECORD_PROPERTIES = ['topic', 'partition', 'offset', 'timestamp', 'createTime', 'scheduledFor']

/** Properties to ignore when a received record, or a copy of one, is passed as input. */
export function passedMembers(input: unknown): readonly string[] | undefined {
  return typeof input === 'object' && input !== null && 'offset' in input ? RECEIVED_RECORD_PROPERTIES : undefined
}

/**
 * The `id` or `partOf` that the caller chose. Those that a received record was stored with do not count: its copy would
 * be dropped as a duplicate, or be counted as another job of the flow.
 */
export function chosen<Name extends 'id' | 'partOf'>(
  input: object,
  name: Name,
): AppendInput<unknown>[Name] | undefined {
  const isReceived = passedMembers(input) !== undefined && 'keyBytes' in input
  return isReceived && !Object.hasOwn(input, name) ? undefined : (input as AppendInput<unknown> | undefined)?.[name]
}

/** @throws INVALID_ARGUMENT if the input is not an object or has an unknown property */
export function checkRecord(call: string, input: AppendInput<unknown, unknown>): void {
  if (typeof input !== 'object' || input === null) {
    throw new MillraceError('INVALID_ARGUMENT', `append takes an object such as { key, value }, not ${String(input)}`)
  }
  const error = optionsError(call, input, MEMBERS, passedMembers(input))
  if (error === undefined) return
  refuseScheduling(call, input)
  throw error
}

const SCHEDULE_OPTIONS = ['delayMs', 'at', 'cron', 'everyMs', 'after']

/** @throws INVALID_ARGUMENT if `options` has an option that only `topic.schedule()` accepts */
export function refuseScheduling(call: string, options: unknown, advice = ''): void {
  // Skip arrays, whose method `at` would be mistaken for the scheduling option.
  if (typeof options !== 'object' || options === null || Array.isArray(options)) return
  const name = SCHEDULE_OPTIONS.find(key => Reflect.get(options, key) !== undefined)
  if (name === undefined) return
  const condition = name === 'after' ? '; for a condition, use expect: { after }' : ''
  const remedy = `to append later, use topic.schedule({ value, ${name} })${advice}${condition}`
  throw new MillraceError('INVALID_ARGUMENT', `${call} takes no ${name}: ${remedy}`)
}

/**
 * Encodes a record's key, value and headers.
 *
 * @throws INVALID_ARGUMENT with the codec's error as its cause
 */
export function encodeInput<T, K>(
  input: AppendInput<T, K>,
  { value, key, idWindowMs }: RecordCodecs<T, K>,
): RecordInput {
  // `chosen` looks properties up by name, which is too slow for every record.
  const { id, partOf } =
    passedMembers(input) === undefined ? input : { id: chosen(input, 'id'), partOf: chosen(input, 'partOf') }
  return {
    ...(id !== undefined && { id, idWindowMs }),
    ...(partOf !== undefined && { partOf: { topic: partOf?.topic, id: partOf?.id } }),
    key: input.key == null ? null : encodeKey(key, input.key),
    value: input.value == null ? tombstone(input.value) : encode(value, input.value as T & {}, 'value'),
    headers: input.headers === undefined ? undefined : toHeaders(input.headers),
    contentType: input.contentType ?? value.contentType,
    createTime: input.createTime ?? Date.now(),
  }
}

/** @throws INVALID_ARGUMENT with the codec's error as its cause */
export function encodeKey<K>(codec: Codec<K>, key: K): Uint8Array {
  return toBytes(encode(codec, key as K & {}, 'key'))
}

/**
 * Encodes a lookup key into a fresh array, because the caller may reuse its own while the call is pending.
 *
 * @throws INVALID_ARGUMENT
 */
export function lookupKey<K>(codec: Codec<K>, key: K): Uint8Array {
  if (key == null) throw new MillraceError('INVALID_ARGUMENT', `key: must not be ${key}`)
  return new Uint8Array(encodeKey(codec, key))
}

function tombstone(value: unknown): null {
  if (value === null) return null
  throw new MillraceError('INVALID_ARGUMENT', 'value: undefined; for a tombstone, pass null and use nullable(codec)')
}

/** @throws INVALID_ARGUMENT with the codec's error as its cause */
export function encode<T>(codec: Codec<T>, value: T & {}, what: string): Uint8Array | string {
  let encoded: unknown
  try {
    encoded = codec.encode(value)
  } catch (error) {
    if (error instanceof MillraceError) throw error
    throw new MillraceError('INVALID_ARGUMENT', `${what}: the codec cannot encode it: ${String(error)}`, {
      cause: error,
    })
  }
  if (typeof encoded === 'string' || encoded instanceof Uint8Array) return encoded
  throw new MillraceError('INVALID_ARGUMENT', `${what}: ${wrongType(codec, typeof encoded, what)}`)
}

/** Explains why a codec returned neither a string nor bytes. `text` and `bytes` return their input unchanged. */
function wrongType(codec: unknown, type: string, what: string): string {
  if (codec !== text && codec !== bytesCodec)
    return `the codec's encode() must return a string or Uint8Array, not ${type}`
  const accepts = codec === text ? 'text codec accepts strings' : 'bytes codec accepts Uint8Array'
  return `the ${accepts}, not ${type}; convert it, or pass { ${what}: json() } to client.topic()`
}

function toBytes(value: Uint8Array | string): Uint8Array {
  return typeof value === 'string' ? utf8.encode(value) : value
}

function toHeaders(headers: HeadersInput): readonly RecordHeader[] {
  const pairs = Array.from(entriesOf(headers), entry => {
    if (!Array.isArray(entry)) return entry as RecordHeader
    const [name, value] = entry as unknown as readonly [string, string | Uint8Array]
    return { name, value: toBytes(value) }
  })
  for (const header of pairs) {
    if (typeof header?.name === 'string' && header.value instanceof Uint8Array) continue
    const name = String(header?.name)
    throw new MillraceError('INVALID_ARGUMENT', `headers: the value of ${name} is neither text nor bytes`)
  }
  return pairs
}

function entriesOf(headers: HeadersInput): Iterable<RecordHeader | readonly [string, string | Uint8Array]> {
  if (typeof headers === 'object' && headers !== null) {
    if (Symbol.iterator in headers) return headers
    const prototype: unknown = Object.getPrototypeOf(headers)
    const entries = Object.entries(headers)
    // A class instance without enumerable properties may hide its headers, which would be lost silently.
    if (entries.length > 0 || prototype === null || prototype === Object.prototype) return entries
  }
  throw new MillraceError('INVALID_ARGUMENT', `headers: ${String(headers)} is not an object with names and values`)
}

/** Estimates a record's size in the append buffer. Exact for bytes and ASCII strings. */
export function estimateBytes(record: RecordInput): number {
  let bytes = (record.key?.length ?? 0) + (record.value?.length ?? 0) + RECORD_OVERHEAD_BYTES
  if (record.headers !== undefined) for (const { name, value } of record.headers) bytes += name.length + value.length
  return bytes
}

/** Estimated bookkeeping memory per record: its promise and its entry in the batch. */
export const RECORD_OVERHEAD_BYTES = 64
