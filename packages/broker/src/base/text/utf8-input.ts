/**
 * Converts text to UTF-8, chunk by chunk: removes the byte-order mark, and converts from the encoding that the mark or
 * the caller names. Other bytes pass unchanged, even if they are not UTF-8. Holds back at most the bytes of one
 * character.
 */
import { refusePackedFile } from './packed-files.ts'
import { TextError } from './text-error.ts'
import { decodeWindows1252 } from './windows-1252.ts'

/** Byte-order marks, longest first because the UTF-32 mark starts with the UTF-16 mark. */
const MARKS: readonly { readonly bytes: readonly number[]; readonly encoding: string }[] = [
  { bytes: [0xff, 0xfe, 0, 0], encoding: 'utf-32' },
  { bytes: [0, 0, 0xfe, 0xff], encoding: 'utf-32' },
  { bytes: [0xef, 0xbb, 0xbf], encoding: 'utf-8' },
  { bytes: [0xff, 0xfe], encoding: 'utf-16le' },
  { bytes: [0xfe, 0xff], encoding: 'utf-16be' },
]

/** Bytes scanned for NULs to detect UTF-16 without a byte-order mark. */
const SAMPLE_BYTES = 4_096
/** Minimum number of NUL bytes, all at odd or all at even positions, that indicates UTF-16. */
const NULS_MIN = 3

type Convert = (chunk: Uint8Array, isLast: boolean) => Uint8Array

export interface Utf8InputOptions {
  /**
   * Input encoding, as named by {@link encodingNamed}. A byte-order mark overrides it, unless it is `utf-8`, which only
   * strips its own mark. Default: from the mark, else UTF-8.
   */
  readonly encoding?: string | undefined
  /** The text may contain NUL bytes: they are not taken as a sign of UTF-16. */
  readonly hasNuls?: boolean
}

/** The encoding that a label stands for (`latin1`: `windows-1252`), or undefined for an unknown one. */
export function encodingNamed(name: string): string | undefined {
  try {
    return new TextDecoder(name).encoding
  } catch {
    return undefined
  }
}

export class Utf8Input {
  readonly #encoding: string | undefined
  readonly #hasNuls: boolean
  /** Buffered bytes that may be the start of a byte-order mark. */
  #head: Uint8Array = new Uint8Array()
  #convert: Convert | undefined

  constructor({ encoding, hasNuls = false }: Utf8InputOptions = {}) {
    this.#encoding = encoding
    this.#hasNuls = hasNuls
  }

  /**
   * Converts the next chunk; the result may be empty.
   *
   * @throws TextError where the text is not valid in its encoding, or the encoding is not supported
   */
  push(chunk: Uint8Array): Uint8Array {
    if (this.#convert !== undefined) return this.#convert(chunk, false)
    const head = this.#head.length === 0 ? chunk : Buffer.concat([this.#head, chunk])
    if (MARKS.some(mark => isBeginning(head, mark.bytes))) {
      this.#head = head
      return new Uint8Array()
    }
    return this.#begin(head)(head.subarray(this.#markLength(head)), false)
  }

  /**
   * Flushes the buffered bytes.
   * @throws TextError for invalid text or an incomplete last character
   */
  end(): Uint8Array {
    const head = this.#convert === undefined ? this.#head : new Uint8Array()
    this.#convert ??= this.#begin(head)
    return this.#convert(head.subarray(this.#markLength(head)), true)
  }

  #begin(head: Uint8Array): Convert {
    const encoding = this.#markOf(head)?.encoding ?? this.#encoding
    if (encoding === 'utf-32') throw new TextError('is UTF-32, which is not converted: save it as UTF-8')
    if (encoding === undefined && !this.#hasNuls) {
      refusePackedFile(head)
      refuseUnmarkedUtf16(head)
    }
    this.#convert = encoding === undefined || encoding === 'utf-8' ? unchanged : converterFrom(encoding)
    return this.#convert
  }

  #markLength(head: Uint8Array): number {
    return this.#markOf(head)?.bytes.length ?? 0
  }

  #markOf(head: Uint8Array): (typeof MARKS)[number] | undefined {
    const mark = MARKS.find(({ bytes }) => bytes.every((byte, i) => head[i] === byte))
    return this.#encoding === 'utf-8' && mark?.encoding !== 'utf-8' ? undefined : mark
  }
}

/**
 * Converts a complete text to UTF-8.
 * @throws TextError for invalid text or an unsupported encoding
 */
export function toUtf8(bytes: Uint8Array, options?: Utf8InputOptions): Uint8Array {
  const input = new Utf8Input(options)
  const text = input.push(bytes)
  const rest = input.end()
  return rest.length === 0 ? text : Buffer.concat([text, rest])
}

/** Whether `head` is a proper prefix of the byte-order mark. */
function isBeginning(head: Uint8Array, mark: readonly number[]): boolean {
  return head.length < mark.length && head.every((byte, i) => mark[i] === byte)
}

const unchanged: Convert = chunk => chunk

function converterFrom(encoding: string): Convert {
  if (encoding === 'windows-1252') return chunk => Buffer.from(decodeWindows1252(chunk))
  const decoder = new TextDecoder(encoding, { fatal: true, ignoreBOM: true })
  return (chunk, isLast) => {
    try {
      return Buffer.from(decoder.decode(chunk, { stream: !isLast }))
    } catch (cause) {
      throw new TextError(`is not ${encoding}, or not all of it`, { cause })
    }
  }
}

/**
 * Rejects UTF-16 without a byte-order mark: many of its characters contain a newline byte, so line splitting would cut
 * them.
 */
function refuseUnmarkedUtf16(head: Uint8Array): void {
  const nuls = [0, 0]
  const sample = head.subarray(0, SAMPLE_BYTES)
  for (let at = sample.indexOf(0); at !== -1; at = sample.indexOf(0, at + 1)) nuls[at % 2]! += 1
  const [even = 0, odd = 0] = nuls
  if (Math.min(even, odd) > 0 || even + odd < NULS_MIN) return
  const encoding = odd > 0 ? 'utf-16le' : 'utf-16be'
  throw new TextError(`looks like UTF-16 without a byte-order mark`, { encoding })
}
