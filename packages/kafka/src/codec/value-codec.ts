/** Reads and writes single values of a message: numbers, texts and bytes. */
import type { Scalar } from '../messages/fields.ts'
import { REQUEST_LIMITS } from '../messages/request-limits.ts'
import { LimitError } from './protocol-error.ts'
import type { Reader } from './reader.ts'
import type { Writer } from './writer.ts'

/** A codec for values without arrays, which never needs to yield. */
export interface ValueCodec<T = unknown> {
  readonly hasSteps: false
  read(reader: Reader): T
  write(writer: Writer, value: T): void
}

export interface Dialect {
  readonly version: number
  /** Whether the version is flexible (KIP-482): compact lengths, and tagged fields after each struct. */
  readonly isFlexible: boolean
  readonly isRequest: boolean
}

const utf8 = new TextEncoder()

export function valueCodec(type: Scalar, mayBeNull: boolean, dialect: Dialect): ValueCodec {
  if (type === 'text' || type === 'bytes') return lengthCodec(type, mayBeNull, dialect)
  return { hasSteps: false, ...NUMBERS[type] }
}

const NUMBERS: Readonly<Record<Exclude<Scalar, 'text' | 'bytes'>, Omit<ValueCodec<never>, 'hasSteps'>>> = {
  bool: {
    read: reader => (reader.int8() !== 0) as never,
    write: (writer, value) => writer.int8(value ? 1 : 0),
  },
  int8: { read: reader => reader.int8() as never, write: (writer, value) => writer.int8(value) },
  int16: { read: reader => reader.int16() as never, write: (writer, value) => writer.int16(value) },
  int32: { read: reader => reader.int32() as never, write: (writer, value) => writer.int32(value) },
  int64: { read: reader => reader.int64() as never, write: (writer, value) => writer.int64(value) },
  uuid: {
    read: reader => Buffer.from(reader.bytes(16)).toString('hex') as never,
    write: (writer, value) => writer.bytes(Buffer.from(value, 'hex')),
  },
}

/** Reads a length, where −1 means null. Flexible versions encode it as an unsigned varint of length + 1. */
export function readLength(reader: Reader, isFlexible: boolean, isShort: boolean): number {
  if (isFlexible) return reader.uvarint() - 1
  return isShort ? reader.int16() : reader.int32()
}

export function writeLength(writer: Writer, length: number, isFlexible: boolean, isShort: boolean): void {
  if (isFlexible) writer.uvarint(length + 1)
  else if (isShort) writer.int16(length)
  else writer.int32(length)
}

function lengthCodec(
  type: 'text' | 'bytes',
  mayBeNull: boolean,
  { isFlexible, isRequest }: Dialect,
): ValueCodec<string | Uint8Array | null> {
  const isText = type === 'text'
  return {
    hasSteps: false,
    read(reader) {
      const length = readLength(reader, isFlexible, isText)
      if (length < 0) return noValue(mayBeNull, isText ? '' : new Uint8Array(0))
      if (!isText) return reader.bytes(length)
      if (isRequest) checkText(reader, length)
      return reader.text(length)
    },
    write(writer, value) {
      const written = typeof value === 'string' ? textBytes(value, isRequest) : value
      writeLength(writer, written?.length ?? (mayBeNull ? -1 : 0), isFlexible, isText)
      if (written !== null) writer.bytes(written)
    },
  }
}

function checkText(reader: Reader, length: number): void {
  const { textBytesMax, textsBytesMax } = REQUEST_LIMITS
  if (length > textBytesMax) throw new LimitError('bytes in one text', textBytesMax)
  if (reader.textBytes + length > textsBytesMax) throw new LimitError('bytes in all its texts', textsBytesMax)
}

/**
 * Encodes a string. Truncates it in responses, since quoting a maximum-length string would exceed what clients can
 * read.
 */
function textBytes(text: string, isRequest: boolean): Uint8Array {
  const bytes = utf8.encode(text)
  const { textBytesMax } = REQUEST_LIMITS
  return isRequest || bytes.length <= textBytesMax ? bytes : bytes.subarray(0, textBytesMax)
}

/** Decodes null as empty in non-nullable fields, where some clients send it anyway. */
export function noValue<T>(mayBeNull: boolean, empty: T): T | null {
  return mayBeNull ? null : empty
}
