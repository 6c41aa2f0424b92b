/**
 * Decodes the requests of one call. A request with many values is counted first, waits for memory, and is decoded
 * incrementally.
 */
import {
  create,
  type DescField,
  type DescMessage,
  fromBinary,
  fromJson,
  type JsonObject,
  type JsonValue,
  type Message,
  type MessageShape,
  mergeFromBinary,
  mergeFromJson,
} from '@bufbuild/protobuf'
import { type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect'
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'
import { Code, ConnectError } from '@connectrpc/connect'
import { MillraceError } from '@millrace/record'
import type { Hold } from '../../access/allowance.ts'
import type { CallRights } from '../../access/call-rights.ts'
import { FEW_VALUES, reserveForValues, VALUE_BYTES } from '../../access/reserve-for-values.ts'
import { isLarge } from '../../base/slicing/encode-sliced.ts'
import { countJsonValues, parseJsonSliced } from '../../base/slicing/json-sliced.ts'
import { runSliced, type Steps } from '../../base/slicing/run-sliced.ts'
import { fieldOf, ValueCounter } from '../../base/slicing/value-counter.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import { isList, itemsMaxOf, tooManyItems, tooManyValues, valuesMaxOf } from '../../calls/request-limits.ts'

/** Message fields and list items decoded between two yields to the event loop. */
const STEP_VALUES = 4_096
const PIECE_BYTES = 2 * STEP_VALUES
const ITEMS_PER_STEP = 64

const NONE: readonly JsonValue[] = []
const utf8 = new TextDecoder()

export class RequestDecoder<Desc extends DescMessage> {
  readonly #type: Desc
  readonly #access: Pick<CallRights, 'held'>
  readonly #signal: AbortSignal
  /**
   * Message fields and list items decoded since the last yield to the event loop: a streaming call may deliver many
   * small messages together.
   */
  #values = 0
  #hold: Hold | undefined

  /** @param signal fires when the call ends */
  constructor(type: Desc, access: Pick<CallRights, 'held'>, signal: AbortSignal) {
    this.#type = type
    this.#access = access
    this.#signal = signal
  }

  /**
   * Decodes a protobuf request, synchronously unless it is large. Payloads are views of `bytes`.
   *
   * @throws MillraceError INVALID_ARGUMENT, RECORD_TOO_LARGE, THROTTLED; ConnectError for malformed bytes
   */
  binary(bytes: Uint8Array): MessageShape<Desc> | Promise<MessageShape<Desc>> {
    this.release()
    const counter = new ValueCounter(this.#type, bytes)
    try {
      if (!counter.count(STEP_VALUES - this.#values) || counter.values > STEP_VALUES)
        return this.#largeBinary(bytes, counter)
      this.#values += counter.values + 1
      this.#count(counter.values)
      return fromBinary(this.#type, bytes)
    } catch (error) {
      throw undecodable('parse binary: ', error)
    }
  }

  /** Decodes a JSON request, with the same errors as {@link binary}. */
  async json(bytes: Uint8Array): Promise<MessageShape<Desc>> {
    this.release()
    try {
      if (bytes.length > PIECE_BYTES) await yieldIfDue()
      const text = utf8.decode(bytes)
      await this.#reserve(await runSliced(countJsonValues(text), this.#signal))
      const tree = await runSliced(parseJsonSliced(text), this.#signal)
      return (await runSliced(fromTree(this.#type, tree as JsonValue), this.#signal)) as MessageShape<Desc>
    } catch (error) {
      throw undecodable('', error)
    }
  }

  /** Releases the memory of the last decoded message. */
  release(): void {
    this.#hold?.release()
    this.#hold = undefined
  }

  async #largeBinary(bytes: Uint8Array, counter: ValueCounter): Promise<MessageShape<Desc>> {
    this.#values = 0
    const valuesMax = valuesMaxOf(this.#type)
    try {
      do await yieldIfDue()
      while (!counter.count(STEP_VALUES) && counter.values <= valuesMax)
      await this.#reserve(counter.values)
      return (await runSliced(fromBytes(this.#type, bytes), this.#signal)) as MessageShape<Desc>
    } catch (error) {
      throw undecodable('parse binary: ', error)
    }
  }

  async #reserve(values: number): Promise<void> {
    if (values <= STEP_VALUES) return this.#count(values)
    if (values > valuesMaxOf(this.#type)) throw tooManyValues(this.#type)
    this.#hold = await reserveForValues(this.#access.held, values, this.#signal)
  }

  /**
   * Charges a medium-sized message to the memory budget without waiting. The caller's later requests wait or are
   * rejected instead.
   */
  #count(values: number): void {
    if (values > FEW_VALUES) this.#hold = this.#access.held.count('unpacked', values * VALUE_BYTES)
  }
}

/** Builds a decode error in connect-es's wording, so that small and large messages get the same errors. */
function undecodable(prefix: string, error: unknown): Error {
  if (error instanceof MillraceError) return error
  const reason = error instanceof Error ? error.message : String(error)
  return new ConnectError(`${prefix}${reason}`, Code.InvalidArgument)
}

/** Decodes a protobuf message a few fields at a time, recursing into long nested messages. */
function* fromBytes(type: DescMessage, bytes: Uint8Array, message: Message = create(type)): Steps<Message> {
  const reader = new BinaryReader(bytes)
  let start = 0
  const mergeUpTo = (end: number): void => {
    mergeFromBinary(type, message, bytes.subarray(start, end))
    start = reader.pos
  }
  while (reader.pos < reader.len) {
    const before = reader.pos
    const [number, wireType] = reader.tag()
    const field = fieldOf(type, number)
    const content = wireType === WireType.LengthDelimited ? reader.bytes() : reader.skip(wireType, number)
    if (field?.message !== undefined && content.length > PIECE_BYTES) {
      mergeUpTo(before)
      yield* fromBytes(field.message, content, addChild(reflect(type, message), field))
    } else if (reader.pos - start > PIECE_BYTES) {
      mergeUpTo(reader.pos)
      yield
    }
  }
  mergeUpTo(reader.len)
  return message
}

/** Returns a field's nested message, creating it if unset. For a repeated field, appends a new item. */
function addChild(parent: ReflectMessage, field: DescField): Message {
  if (field.fieldKind === 'message' && parent.isSet(field)) return parent.get(field).message
  return putChild(parent, field, create(field.message!))
}

function putChild(parent: ReflectMessage, field: DescField, message: Message): Message {
  const child = reflect(field.message!, message)
  if (field.fieldKind === 'list') parent.get(field).add(child)
  else parent.set(field, child)
  return message
}

/** Decodes large JSON incrementally: first the scalar fields, then each list and nested message. */
function* fromTree(type: DescMessage, tree: JsonValue): Steps<Message> {
  if (!isObject(tree) || !isLarge(tree)) return fromJson(type, tree)
  const own = { ...tree }
  const children = type.fields.map(field => takeValues(own, field))
  const message = fromJson(type, own)
  for (const [at, field] of type.fields.entries()) yield* addValues(type, message, field, children[at]!)
  return message
}

function* addValues(type: DescMessage, message: Message, field: DescField, values: readonly JsonValue[]): Steps<void> {
  for (let at = 0; at < values.length; at += ITEMS_PER_STEP) {
    const some = values.slice(at, at + ITEMS_PER_STEP)
    yield
    if (field.message === undefined || (field.fieldKind === 'list' && !isLarge(some))) {
      mergeFromJson(type, message, { [field.jsonName]: some })
      continue
    }
    for (const value of some) {
      yield
      putChild(reflect(type, message), field, yield* fromTree(field.message, value))
    }
  }
}

/** Removes and returns the JSON values of a list or message field. Checks a list's length before it is decoded. */
function takeValues(tree: JsonObject, field: DescField): readonly JsonValue[] {
  if (field.message === undefined && !isList(field)) return NONE
  const name = Object.hasOwn(tree, field.jsonName) ? field.jsonName : field.name
  const value = tree[name]
  if (typeof value !== 'object' || value === null) return NONE
  const size = Array.isArray(value) ? value.length : Object.keys(value).length
  if (isList(field) && size > itemsMaxOf(field)) throw tooManyItems(field, size)
  if (field.fieldKind === 'map' || Array.isArray(value) !== (field.fieldKind === 'list')) return NONE
  tree[name] = Array.isArray(value) ? [] : {}
  return Array.isArray(value) ? value : [value]
}

function isObject(tree: JsonValue): tree is JsonObject {
  return typeof tree === 'object' && tree !== null && !Array.isArray(tree)
}
