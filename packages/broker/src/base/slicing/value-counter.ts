/**
 * Counts the fields and list items in a protobuf message without decoding it, because two bytes can decode to a whole
 * object.
 */
import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'

const fieldsByNumber = new Map<DescMessage, ReadonlyMap<number, DescField>>()

export function fieldOf(type: DescMessage, number: number): DescField | undefined {
  let fields = fieldsByNumber.get(type)
  if (fields === undefined) {
    fields = new Map(type.fields.map(field => [field.number, field]))
    fieldsByNumber.set(type, fields)
  }
  return fields.get(number)
}

/** Incrementally counts the fields and list items of an encoded protobuf message. */
export class ValueCounter {
  values = 0
  readonly #bytes: Uint8Array
  readonly #reader: BinaryReader
  /** Stack of the messages that enclose the read position, innermost last. A map entry has no type. */
  readonly #open: { readonly type: DescMessage | undefined; readonly end: number }[]

  constructor(type: DescMessage, bytes: Uint8Array) {
    this.#bytes = bytes
    this.#reader = new BinaryReader(bytes)
    this.#open = [{ type, end: bytes.length }]
  }

  /**
   * Counts up to `more` further fields and list items.
   * @returns whether the end of the message was reached
   * @throws Error for malformed protobuf
   */
  count(more: number): boolean {
    const until = this.values + more
    for (let inner = this.#open.at(-1); inner !== undefined; inner = this.#open.at(-1)) {
      if (this.values >= until) return false
      if (this.#reader.pos < inner.end) this.#countField(inner.type)
      else if (this.#reader.pos === inner.end) this.#open.pop()
      else throw new Error('premature EOF')
    }
    return true
  }

  #countField(type: DescMessage | undefined): void {
    const reader = this.#reader
    const [number, wireType] = reader.tag()
    const field = type && fieldOf(type, number)
    this.values++
    // Reject mismatched wire types: the decoder follows the schema, so it would read other values than are counted
    // here.
    if (field !== undefined && !mayHave(field, wireType)) throw new Error(`${field.name} has wire type ${wireType}`)
    if (type === undefined && (number > 2 || wireType !== WireType.LengthDelimited))
      throw new Error(`an entry of a map has field ${number} of wire type ${wireType}`)
    if (wireType !== WireType.LengthDelimited) {
      reader.skip(wireType, number, GROUP_DEPTH_MAX)
      return
    }
    const end = reader.uint32() + reader.pos
    if (end > reader.len) throw new Error('premature EOF')
    if (field?.message !== undefined || field?.fieldKind === 'map') {
      this.#open.push({ type: field.message, end })
      return
    }
    if (field?.fieldKind === 'list' && !isDelimited(field))
      this.values += packedItems(field, this.#bytes, reader.pos, end)
    reader.pos = end
  }
}

const GROUP_DEPTH_MAX = 100
/** Byte widths of the fixed-size protobuf scalars. All other numbers are varints. */
const FIXED_WIDTHS = new Map<ScalarType | undefined, 4 | 8>([
  [ScalarType.FIXED32, 4],
  [ScalarType.SFIXED32, 4],
  [ScalarType.FLOAT, 4],
  [ScalarType.FIXED64, 8],
  [ScalarType.SFIXED64, 8],
  [ScalarType.DOUBLE, 8],
])

function isDelimited({ fieldKind, message, scalar }: DescField): boolean {
  return fieldKind === 'map' || message !== undefined || scalar === ScalarType.STRING || scalar === ScalarType.BYTES
}

function mayHave(field: DescField, wireType: WireType): boolean {
  if (wireType === WireType.LengthDelimited) return isDelimited(field) || field.fieldKind === 'list'
  if (isDelimited(field)) return false
  const width = FIXED_WIDTHS.get(field.scalar)
  if (width === undefined) return wireType === WireType.Varint
  return wireType === (width === 4 ? WireType.Bit32 : WireType.Bit64)
}

function packedItems({ scalar, name }: DescField, bytes: Uint8Array, start: number, end: number): number {
  const width = FIXED_WIDTHS.get(scalar)
  const isWhole = width === undefined ? end === start || bytes[end - 1]! < 0x80 : (end - start) % width === 0
  if (!isWhole) throw new Error(`the last item of ${name} is not complete`)
  if (width !== undefined) return (end - start) / width
  let items = 0
  for (let at = start; at < end; at++) if (bytes[at]! < 0x80) items++
  return items
}
