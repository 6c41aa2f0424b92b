/**
 * Splits JSON that spans several lines into records, chunk by chunk: the items of an array, or a sequence of objects. A
 * record keeps its text, without the line breaks. Holds at most one incomplete record, whose size is bounded.
 *
 * Only finds where records begin and end, and rejects text in which a missing bracket would swallow all that follows.
 * `parseJson` checks that each record is JSON.
 */
import type { Splitter, SplitterOptions } from './line-splitter.ts'
import { onOneLine } from './record-line.ts'
import { TextError } from './text-error.ts'
import { checkRecordSize, UnfinishedRecord } from './unfinished-record.ts'

const LF = 0x0a
const CR = 0x0d
const QUOTE = 0x22
const ARRAY = 0x5b
const BACKSLASH = 0x5c
/** Difference between the codes of `[` and `]`, and of `{` and `}`. */
const TO_CLOSING = 2

type Kind = 'blank' | 'separator' | 'opening' | 'closing' | 'quote' | 'scalar'
const KINDS: Readonly<Record<string, Kind>> = {
  ' ': 'blank',
  '\t': 'blank',
  '\n': 'blank',
  '\r': 'blank',
  ',': 'separator',
  ':': 'separator',
  '[': 'opening',
  '{': 'opening',
  ']': 'closing',
  '}': 'closing',
  '"': 'quote',
}
const KIND_OF_BYTE: readonly Kind[] = Array.from(
  { length: 256 },
  (_, byte) => KINDS[String.fromCharCode(byte)] ?? 'scalar',
)

/** Whether a JSON record ends before or after the byte being parsed. */
type End = 'before' | 'after'

export class JsonItems implements Splitter {
  readonly #recordBytesMax: number
  /** Byte value of the outermost opening bracket. */
  #outermost = 0
  /** Number of open JSON arrays and objects. */
  #depth = 0
  #inString = false
  #isEscaped = false
  #inScalar = false
  /** The kind of the last JSON token, which decides what may follow. */
  #last: 'opening' | 'value' | 'separator' = 'opening'
  readonly #unfinished = new UnfinishedRecord()
  #count = 0

  constructor({ recordBytesMax }: SplitterOptions) {
    this.#recordBytesMax = recordBytesMax
  }

  /** Whether a top-level JSON array or object has begun and is not complete. */
  get isOpen(): boolean {
    return this.#depth > 0
  }

  /**
   * Parses more JSON text.
   * @param records receives the completed records; omit it to only track whether a JSON value is unfinished
   */
  push(bytes: Uint8Array, records?: Buffer[]): void {
    const chunk = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    /** Index in the chunk at which the unfinished record starts. */
    let start = 0
    for (let i = 0; i < chunk.length; i++) {
      if (this.#inString) {
        i = this.#stringEnd(chunk, i)
        continue
      }
      if (this.#depth === 0) {
        start = this.#begin(chunk[i]!) ? i : i + 1
        continue
      }
      const end = this.#take(chunk[i]!)
      if (end === undefined) continue
      if (records !== undefined) this.#cut(chunk.subarray(start, end === 'before' ? i : i + 1), records)
      start = i + 1
    }
    if (this.#depth > 0 && start < chunk.length) {
      this.#unfinished.add(chunk.subarray(start))
      this.#checkSize(this.#unfinished.bytes)
    }
  }

  end(): void {
    if (this.#depth > 0) throw this.#error('is not complete: a closing bracket is missing')
  }

  /** Handles a byte between top-level JSON values. Returns whether the byte starts a record. */
  #begin(byte: number): boolean {
    const kind = KIND_OF_BYTE[byte]!
    if (kind === 'blank') return false
    if (kind !== 'opening') throw this.#error(`is neither an object nor an array: it begins with ${show(byte)}`)
    this.#outermost = byte
    this.#depth = 1
    this.#last = 'opening'
    return byte !== ARRAY
  }

  /** Parses one byte of a JSON value, outside of strings. */
  #take(byte: number): End | undefined {
    const kind = KIND_OF_BYTE[byte]!
    if (kind === 'scalar' && this.#inScalar) return undefined
    this.#inScalar = kind === 'scalar'
    if (kind === 'blank') return undefined
    if (kind === 'closing') return this.#close(byte)
    if (kind === 'separator') {
      if (this.#last !== 'value') throw this.#error(`is not JSON: a value is missing before ${show(byte)}`)
      this.#last = 'separator'
      return this.#depth === 1 && this.#outermost === ARRAY ? 'before' : undefined
    }
    if (this.#last === 'value') throw this.#error(`is not JSON: a comma or a bracket is missing before ${show(byte)}`)
    this.#last = kind === 'opening' ? 'opening' : 'value'
    if (kind === 'opening') this.#depth += 1
    this.#inString = kind === 'quote'
    return undefined
  }

  #close(byte: number): End | undefined {
    if (this.#last === 'separator') throw this.#error(`is not JSON: a value is missing before ${show(byte)}`)
    const isEmpty = this.#last === 'opening'
    this.#last = 'value'
    this.#depth -= 1
    if (this.#depth > 0) return undefined
    // Only the outermost bracket pair is matched here; `parseJson` checks the inner ones.
    if (byte !== this.#outermost + TO_CLOSING) throw this.#error(`is not JSON: ${show(byte)} closes another bracket`)
    if (this.#outermost !== ARRAY) return 'after'
    if (!isEmpty) return 'before'
    this.#unfinished.take()
    return undefined
  }

  /** Index of the JSON string's closing quote, or the buffer's length if the string continues beyond it. */
  #stringEnd(chunk: Buffer, from: number): number {
    // Hot loop: most bytes are inside strings, so avoid writing a property per byte.
    let i = this.#isEscaped ? from + 1 : from
    this.#isEscaped = false
    for (; i < chunk.length; i++) {
      const byte = chunk[i]!
      if (byte === BACKSLASH) i += 1
      else if (byte === QUOTE) {
        this.#inString = false
        return i
      } else if (byte === LF || byte === CR)
        throw this.#error('is not JSON: a text has a line break, or no closing quote')
    }
    this.#isEscaped = i > chunk.length
    return chunk.length
  }

  #cut(last: Buffer, records: Buffer[]): void {
    const record = this.#unfinished.take(last)
    this.#checkSize(record.length)
    // Latin-1 maps each byte to one character and back.
    records.push(Buffer.from(onOneLine(record.toString('latin1').trim()), 'latin1'))
    this.#count += 1
  }

  #checkSize(bytes: number): void {
    checkRecordSize(bytes, this.#recordBytesMax, this.#count + 1)
  }

  #error(message: string): TextError {
    return new TextError(message, { record: this.#count + 1 })
  }
}

function show(byte: number): string {
  return JSON.stringify(String.fromCharCode(byte))
}
