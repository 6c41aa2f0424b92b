/** What a caller appends, and how it becomes a record. */
import { checkOptions, type FlowName, MillraceError, type RecordHeader, type RecordInput } from '@millrace/record'
import type { Codec } from '../base/codec.ts'
import { RECORD_OVERHEAD_BYTES } from './append-batch.ts'
import type { Expectation } from './expectation.ts'

/**
 * Headers as they are read, as an object, or as pairs of name and value, which a Map and the `Headers` of fetch have too.
 * Strings are stored as UTF-8.
 */
export type HeadersInput =
  | readonly RecordHeader[]
  | Readonly<Record<string, string | Uint8Array>>
  | Iterable<readonly [string, string | Uint8Array]>

/** A record to be appended. */
export interface AppendInput<T, K = string> {
  /** Decides the partition, and the order: records of one key are in one partition. Absent or null: no key. */
  readonly key?: K | null | undefined
  /** `null`: a tombstone. */
  readonly value: T
  readonly headers?: HeadersInput | undefined
  /** Overrules the codec's. */
  readonly contentType?: string | undefined
  /** Milliseconds since 1970; now where absent. */
  readonly createTime?: number | undefined
  /** Overrules the partitioner. A record that was read, and is passed on as it is, keeps its partition only if it has no key. */
  readonly partition?: number | undefined
  /**
   * Stores the record once: for `idWindowMs` of the topic, further ones with this id and key are not stored, and resolve with
   * `duplicate: true` and the place of the first one. Without a key the id decides the partition.
   */
  readonly id?: string | undefined
  /** Makes it a job of a flow: topic and id of the record that is scheduled with `after`. */
  readonly partOf?: FlowName | undefined
  /** Store it only if this holds; otherwise EXPECTATION_FAILED, and it is not stored. */
  readonly expect?: Expectation | undefined
  /** Gives up: not stored where it was not sent yet, otherwise unknown. */
  readonly signal?: AbortSignal | undefined
}

/** Where a record was stored. */
export interface Appended {
  readonly partition: number
  readonly offset: number
  /** Leader's time of the append, milliseconds since 1970; the same for all records of a batch. */
  readonly timestamp: number
  /** A record with its id was there before, and this is where. Otherwise absent. */
  readonly duplicate?: true
}

/** How the records of a topic are written. */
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
const OF_READ_RECORDS = ['topic', 'partition', 'offset', 'timestamp', 'createTime', 'scheduledFor']

/** A record that was read may be passed on as it is, or as a copy: what says where it was is no option. */
export function passedMembers(input: unknown): readonly string[] | undefined {
  return typeof input === 'object' && input !== null && 'offset' in input ? OF_READ_RECORDS : undefined
}

/** @throws INVALID_ARGUMENT */
export function checkRecord(call: string, input: AppendInput<unknown, unknown>): void {
  if (typeof input !== 'object' || input === null) {
    throw new MillraceError('INVALID_ARGUMENT', `append takes an object such as { key, value }, not ${String(input)}`)
  }
  checkOptions(call, input, MEMBERS, passedMembers(input))
}

/**
 * Encodes.
 *
 * @throws INVALID_ARGUMENT with the codec's error as its cause
 */
export function encodeInput<T, K>(
  input: AppendInput<T, K>,
  { value, key, idWindowMs }: RecordCodecs<T, K>,
): RecordInput {
  const { id, partOf } = input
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
 * The key that a call asks for, as a copy: the caller may use its array again while the call waits.
 *
 * @throws INVALID_ARGUMENT
 */
export function askedKey<K>(codec: Codec<K>, key: K): Uint8Array {
  if (key == null) throw new MillraceError('INVALID_ARGUMENT', `key: ${key} is no key`)
  return new Uint8Array(encodeKey(codec, key))
}

function tombstone(value: unknown): null {
  if (value === null) return null
  throw new MillraceError('INVALID_ARGUMENT', 'value: undefined (a tombstone is null)')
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
  throw new MillraceError('INVALID_ARGUMENT', `${what}: the codec takes no ${typeof value}`)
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
    // Others keep what they have where nobody finds it.
    if (entries.length > 0 || prototype === null || prototype === Object.prototype) return entries
  }
  throw new MillraceError('INVALID_ARGUMENT', `headers: ${String(headers)} is no object with names and values`)
}

/** What a record takes of the buffer, before it is encoded: exact for bytes and ASCII. */
export function estimateBytes(record: RecordInput): number {
  let bytes = (record.key?.length ?? 0) + (record.value?.length ?? 0) + RECORD_OVERHEAD_BYTES
  if (record.headers !== undefined) for (const { name, value } of record.headers) bytes += name.length + value.length
  return bytes
}
