/**
 * Encodes and decodes Kafka messages from their schemas, with one cached codec per version. Arrays are processed
 * incrementally, and their lengths in requests are checked before allocation.
 */
import { type Api, type DraftOf, type Field, type Fields, initialOf, type MessageOf } from '../messages/fields.ts'
import { itemsMaxOf, REQUEST_LIMITS } from '../messages/request-limits.ts'
import { ProtocolError } from './protocol-error.ts'
import type { Reader } from './reader.ts'
import { finish, type Steps } from './steps.ts'
import { type Dialect, noValue, readLength, type ValueCodec, valueCodec, writeLength } from './value-codec.ts'
import { Writer } from './writer.ts'

/** An incremental codec for an array, or a struct that contains one. `D` is the type accepted for writing. */
interface SteppedCodec<T = unknown, D = T> {
  readonly hasSteps: true
  read(reader: Reader): Steps<T>
  write(writer: Writer, value: D): Steps<void>
}

type Codec = ValueCodec | SteppedCodec

/** Number of array items processed between yields. */
const STEP_ITEMS = 2_048
/** The codec also yields after this many bytes of strings read or data copied. */
const STEP_BYTES = 262_144

const cache = new WeakMap<Fields, Map<number, SteppedCodec>>()

/** @throws ProtocolError for a malformed request; LimitError for one that exceeds a limit */
export function requestSteps<Q extends Fields>(api: Api<Q>, version: number, reader: Reader): Steps<MessageOf<Q>> {
  return codecOf(api, api.request, version).read(reader)
}

export function writeRequest<Q extends Fields>(api: Api<Q>, version: number, request: DraftOf<Q>, to: Writer): void {
  finish(codecOf(api, api.request, version).write(to, request))
}

export function readAnswer<A extends Fields>(api: Api<Fields, A>, version: number, reader: Reader): MessageOf<A> {
  return finish(codecOf(api, api.answer, version).read(reader))
}

export function answerSteps<A extends Fields>(
  api: Api<Fields, A>,
  version: number,
  answer: DraftOf<A>,
  to: Writer,
): Steps<void> {
  return codecOf(api, api.answer, version).write(to, answer)
}

function codecOf<F extends Fields>(api: Api, fields: F, version: number): SteppedCodec<MessageOf<F>, DraftOf<F>> {
  let versions = cache.get(fields)
  if (versions === undefined) {
    versions = new Map()
    cache.set(fields, versions)
  }
  let codec = versions.get(version)
  if (codec === undefined) {
    const dialect = { version, isFlexible: version >= api.flexibleSince, isRequest: fields === api.request }
    codec = steppedGroup(layoutOf(fields, dialect))
    versions.set(version, codec)
  }
  return codec as SteppedCodec<MessageOf<F>, DraftOf<F>>
}

interface Member<C extends Codec = Codec> {
  readonly name: string
  readonly codec: C
  readonly initial: unknown
  readonly tag: number
}

/** The fields of a struct in one protocol version. */
interface Layout {
  readonly plain: readonly Member[]
  /** The struct's tagged fields. Undefined if the Kafka protocol version has none. */
  readonly tagged: readonly Member[] | undefined
  readonly initial: object
}

type Group = Record<string, unknown>

function layoutOf(fields: Fields, dialect: Dialect): Layout {
  const { version, isFlexible } = dialect
  const present = Object.entries(fields).filter(([, { since, until }]) => version >= since && version <= until)
  const members = present.map(([name, field]): Member => {
    return { name, codec: fieldCodec(name, field, dialect), initial: field.initial, tag: field.tag ?? -1 }
  })
  return {
    plain: members.filter(({ tag }) => tag < 0),
    tagged: isFlexible ? members.filter(({ tag }) => tag >= 0).sort((a, b) => a.tag - b.tag) : undefined,
    initial: initialOf(fields),
  }
}

function groupCodec(layout: Layout): Codec {
  const { plain, tagged, initial } = layout
  if (!plain.every((member): member is Member<ValueCodec> => !member.codec.hasSteps)) return steppedGroup(layout)
  return {
    hasSteps: false,
    read(reader) {
      const group: Group = { ...initial }
      for (const { name, codec } of plain) group[name] = codec.read(reader)
      if (tagged !== undefined) readTagged(reader, tagged, group)
      return group
    },
    write(writer, value) {
      const group = value as Group
      for (const { name, codec, initial: unset } of plain) codec.write(writer, group[name] ?? unset)
      if (tagged !== undefined) writeTagged(writer, tagged, group)
    },
  }
}

function steppedGroup({ plain, tagged, initial }: Layout): SteppedCodec {
  return {
    hasSteps: true,
    *read(reader) {
      const group: Group = { ...initial }
      for (const { name, codec } of plain) group[name] = codec.hasSteps ? yield* codec.read(reader) : codec.read(reader)
      if (tagged !== undefined) readTagged(reader, tagged, group)
      return group
    },
    *write(writer, value) {
      const group = value as Group
      for (const { name, codec, initial: unset } of plain) {
        if (codec.hasSteps) yield* codec.write(writer, group[name] ?? unset)
        else codec.write(writer, group[name] ?? unset)
      }
      if (tagged !== undefined) writeTagged(writer, tagged, group)
    },
  }
}

/** Skips the tagged fields of a request header, for which none are defined. */
export function skipTagged(reader: Reader): void {
  readTagged(reader, [], {})
}

/** Reads tagged fields, and skips unknown tags. */
function readTagged(reader: Reader, known: readonly Member[], group: Group): void {
  const count = reader.uvarint()
  reader.announce('tagged fields', count, REQUEST_LIMITS.taggedFieldsMax)
  for (let i = 0; i < count; i++) {
    const tag = reader.uvarint()
    const end = reader.uvarint() + reader.at
    const member = known.find(other => other.tag === tag)
    if (member !== undefined)
      group[member.name] = member.codec.hasSteps ? finish(member.codec.read(reader)) : member.codec.read(reader)
    if (end < reader.at) throw new ProtocolError(`tagged field ${tag} is longer than it says`)
    reader.bytes(end - reader.at)
  }
}

function writeTagged(writer: Writer, known: readonly Member[], group: Group): void {
  const set = known.filter(({ name }) => group[name] !== undefined)
  writer.uvarint(set.length)
  for (const { name, codec, tag } of set) {
    const own = new Writer()
    if (codec.hasSteps) finish(codec.write(own, group[name]))
    else codec.write(own, group[name])
    writer.uvarint(tag)
    writer.uvarint(own.length)
    for (const part of own.finish()) writer.bytes(part)
  }
}

function fieldCodec(name: string, field: Field<unknown>, dialect: Dialect): Codec {
  const { type, item, fields, nullSince } = field
  const mayBeNull = dialect.version >= nullSince
  if (type === 'group') return groupCodec(layoutOf(fields!, dialect))
  if (type === 'list') return listCodec(name, fieldCodec(name, item!, dialect), mayBeNull, dialect)
  return valueCodec(type, mayBeNull, dialect)
}

function listCodec(name: string, item: Codec, mayBeNull: boolean, { isFlexible, isRequest }: Dialect): SteppedCodec {
  const itemsMax = isRequest ? itemsMaxOf(name) : Number.POSITIVE_INFINITY
  return {
    hasSteps: true,
    *read(reader) {
      const count = readLength(reader, isFlexible, false)
      if (count < 0) return noValue(mayBeNull, [])
      reader.announce(name, count, itemsMax)
      const items: unknown[] = []
      for (let i = 0; i < count; i++) {
        const before = reader.textBytes
        items.push(item.hasSteps ? yield* item.read(reader) : item.read(reader))
        if (endsStep(++reader.items, before, reader.textBytes)) yield
      }
      return items
    },
    *write(writer, value) {
      const items = value as readonly unknown[] | null
      writeLength(writer, items?.length ?? (mayBeNull ? -1 : 0), isFlexible, false)
      for (const one of items ?? []) {
        const before = writer.copiedLength
        if (item.hasSteps) yield* item.write(writer, one)
        else item.write(writer, one)
        if (endsStep(++writer.items, before, writer.copiedLength)) yield
      }
    },
  }
}

function endsStep(items: number, bytesBefore: number, bytes: number): boolean {
  return items % STEP_ITEMS === 0 || Math.floor(bytesBefore / STEP_BYTES) !== Math.floor(bytes / STEP_BYTES)
}
