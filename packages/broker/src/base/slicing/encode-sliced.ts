/**
 * Encodes large messages incrementally, yielding to the event loop. Protobuf-es encodes a message in one blocking call
 * and builds base64 one character at a time, which takes a hundred times the memory of the input.
 */
import {
  create,
  type DescField,
  type DescMessage,
  type Message,
  ScalarType,
  toBinary,
  toJson,
} from '@bufbuild/protobuf'
import { type ReflectMap, type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect'
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { runSliced, type Steps } from './run-sliced.ts'

export type Encoding = 'binary' | 'json'

/** Protobuf JSON options. Default values are emitted, so that offset 0 appears as 0 instead of being omitted. */
export const JSON_OPTIONS = { ignoreUnknownFields: false, alwaysEmitImplicit: true } as const

/**
 * Bytes of a message that are encoded between two yields; also the size up to which small output buffers are
 * concatenated.
 */
const PIECE_BYTES = 16_384
/** Estimated encoding overhead of a protobuf field, in addition to its text or bytes. */
const FIELD_BYTES = 8

/** Whether a message, or its JSON, is too large to convert in one synchronous step. */
export function isLarge(message: unknown): boolean {
  return budgetAfter(message, PIECE_BYTES) < 0
}

/** Subtracts the estimated size of `value` from a byte budget. Stops walking arrays once the result is negative. */
function budgetAfter(value: unknown, budget: number): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return budget - FIELD_BYTES - value.length
  let left = budget - FIELD_BYTES
  if (typeof value !== 'object' || value === null) return left
  if (Array.isArray(value)) for (let at = 0; at < value.length && left >= 0; at++) left = budgetAfter(value[at], left)
  else for (const name in value) left = budgetAfter((value as Readonly<Record<string, unknown>>)[name], left)
  return left
}

/** Collects the output buffers of an encoder. Small buffers are concatenated; large ones are kept by reference. */
export class Chunks {
  bytes = 0
  readonly #chunks: Uint8Array[] = []
  #small: Uint8Array[] = []
  #smallBytes = 0

  add(part: Uint8Array | string): void {
    const bytes = typeof part === 'string' ? Buffer.from(part) : part
    this.bytes += bytes.length
    if (this.#smallBytes + bytes.length > PIECE_BYTES) this.#join()
    this.#small.push(bytes)
    this.#smallBytes += bytes.length
  }

  all(): readonly Uint8Array[] {
    this.#join()
    return this.#chunks
  }

  #join(): void {
    if (this.#smallBytes > 0) this.#chunks.push(this.#small.length === 1 ? this.#small[0]! : Buffer.concat(this.#small))
    this.#small = []
    this.#smallBytes = 0
  }
}

export async function encodeSliced(
  type: DescMessage,
  message: Message,
  encoding: Encoding,
  signal?: AbortSignal,
): Promise<Chunks> {
  const chunks = new Chunks()
  await runSliced((encoding === 'json' ? writeJson : writeBinary)(reflect(type, message, false), chunks), signal)
  return chunks
}

/** Whether a field of a large message is encoded incrementally. Numeric fields are left to protobuf-es. */
function isBulky({ message, scalar }: DescField): boolean {
  return message !== undefined || scalar === ScalarType.BYTES || scalar === ScalarType.STRING
}

function without({ desc, message }: ReflectMessage, fields: readonly DescField[]): Message {
  const rest = reflect(desc, { ...message }, false)
  for (const field of fields) rest.clear(field)
  return rest.message
}

type Bulk = ReflectMessage | Uint8Array | string
type List = DescField & { readonly fieldKind: 'list' }

/** Splits a repeated field into large items and runs of small items. Each run is a message with only that field set. */
function* partsOf(message: ReflectMessage, list: List): Generator<{ readonly run: Message } | { readonly item: Bulk }> {
  const items = (message.message as unknown as Readonly<Record<string, readonly unknown[]>>)[list.localName]!
  for (let start = 0; start < items.length; ) {
    let end = start
    for (let budget = PIECE_BYTES; end < items.length; end++) {
      budget = budgetAfter(items[end], budget)
      if (budget < 0) break
    }
    if (end === start) yield { item: message.get(list).get(end++) as Bulk }
    else yield { run: { ...create(message.desc), [list.localName]: items.slice(start, end) } }
    start = end
  }
}

function* writeBinary(message: ReflectMessage, chunks: Chunks): Steps<void> {
  const { desc, fields } = message
  if (!isLarge(message.message)) return chunks.add(toBinary(desc, message.message))
  const bulky = fields.filter(field => isBulky(field) && field.fieldKind !== 'map' && message.isSet(field))
  chunks.add(toBinary(desc, without(message, bulky)))
  for (const field of bulky) {
    for (const part of field.fieldKind === 'list' ? partsOf(message, field) : [{ item: message.get(field) as Bulk }]) {
      if ('run' in part) chunks.add(toBinary(desc, part.run))
      else yield* writeBinaryValue(field, part.item, chunks)
      if (field.fieldKind === 'list') yield
    }
  }
}

function* writeBinaryValue({ number }: DescField, value: Bulk, chunks: Chunks): Steps<void> {
  const content = new Chunks()
  if (typeof value === 'string' || value instanceof Uint8Array) content.add(value)
  else yield* writeBinary(value, content)
  chunks.add(new BinaryWriter().tag(number, WireType.LengthDelimited).uint32(content.bytes).finish())
  for (const chunk of content.all()) chunks.add(chunk)
}

function* writeJson(message: ReflectMessage, chunks: Chunks): Steps<void> {
  const { desc, sortedFields } = message
  if (!isLarge(message.message)) return chunks.add(JSON.stringify(treeOf(desc, message.message)))
  const bulky = sortedFields.filter(field => isBulky(field) && message.isSet(field))
  const rest = treeOf(desc, without(message, bulky))
  const shown = sortedFields.filter(field => bulky.includes(field) || rest[field.jsonName] !== undefined)
  chunks.add('{')
  for (const [at, field] of shown.entries()) {
    chunks.add(`${at === 0 ? '' : ','}"${field.jsonName}":`)
    if (bulky.includes(field)) yield* writeJsonField(message, field, chunks)
    else chunks.add(JSON.stringify(rest[field.jsonName]))
  }
  chunks.add('}')
}

function* writeJsonField(message: ReflectMessage, field: DescField, chunks: Chunks): Steps<void> {
  if (field.fieldKind === 'list') yield* writeJsonList(message, field, chunks)
  else if (field.fieldKind === 'map') yield* writeJsonMap(message.get(field), chunks)
  else yield* writeJsonValue(message.get(field) as Bulk, chunks)
}

/** Writes a repeated field as a JSON array. The list must not be empty. */
function* writeJsonList(message: ReflectMessage, list: List, chunks: Chunks): Steps<void> {
  let before = '['
  for (const part of partsOf(message, list)) {
    chunks.add(before)
    before = ','
    if ('run' in part) chunks.add(JSON.stringify(treeOf(message.desc, part.run)[list.jsonName]).slice(1, -1))
    else yield* writeJsonValue(part.item, chunks)
    yield
  }
  chunks.add(']')
}

/** Writes a map field as a JSON object. The map must not be empty. */
function* writeJsonMap(map: ReflectMap, chunks: Chunks): Steps<void> {
  let before = '{'
  for (const [key, value] of map) {
    chunks.add(`${before}${JSON.stringify(String(key))}:`)
    before = ','
    yield* writeJsonValue(value as Bulk, chunks)
  }
  chunks.add('}')
}

function treeOf(type: DescMessage, message: Message): Readonly<Record<string, unknown>> {
  return toJson(type, message, JSON_OPTIONS) as Readonly<Record<string, unknown>>
}

function* writeJsonValue(value: Bulk, chunks: Chunks): Steps<void> {
  if (typeof value === 'string') chunks.add(JSON.stringify(value))
  else if (value instanceof Uint8Array)
    chunks.add(`"${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64')}"`)
  else yield* writeJson(value, chunks)
}
