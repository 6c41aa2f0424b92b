/**
 * Splits text into lines, chunk by chunk. Holds at most one incomplete line, whose size is bounded, so a text may have
 * any length. The last line needs no line end.
 *
 * Lines end with LF or CRLF or, in a text without any LF, with CR, as on old Macs. Whether CR ends a line is known only
 * at the first LF, at the end of the text, or once more bytes have come than a line may have. Until then the text is
 * held.
 */
import { checkRecordSize, UnfinishedRecord } from './unfinished-record.ts'

const LF = 0x0a
const CR = 0x0d
const NUL = 0x00

export interface SplitterOptions {
  /** Largest size of one record. */
  readonly recordBytesMax: number
}

/** Splits text into records. */
export interface Splitter {
  /**
   * Appends the records that this chunk completes to `records`. They may be views of the chunk.
   *
   * @throws TextError with the number of the invalid record; earlier records have been appended
   */
  push(chunk: Uint8Array, records: Buffer[]): void
  /**
   * Flushes the last record at the end of the input.
   * @throws TextError if that record is invalid
   */
  end(records: Buffer[]): void
}

export interface LineSplitterOptions extends SplitterOptions {
  /** Records end with a NUL byte, and line ends are part of them. */
  readonly nul?: boolean
}

export class LineSplitter implements Splitter {
  readonly #recordBytesMax: number
  /** The byte that ends a record. Undefined while it may still be LF or CR. */
  #end: typeof LF | typeof CR | typeof NUL | undefined
  readonly #unfinished = new UnfinishedRecord()
  #count = 0
  /** The previous chunk ended with a CR that was taken as a line end. */
  #afterCr = false

  constructor({ recordBytesMax, nul = false }: LineSplitterOptions) {
    this.#recordBytesMax = recordBytesMax
    if (nul) this.#end = NUL
  }

  push(bytes: Uint8Array, records: Buffer[]): void {
    const chunk = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    if (this.#end === undefined && !this.#findEnd(chunk)) {
      this.#unfinished.add(chunk)
      return
    }
    this.#cut(chunk, records)
  }

  end(records: Buffer[]): void {
    if (this.#end === undefined && this.#unfinished.includes(CR)) {
      this.#end = CR
      this.#cut(Buffer.of(), records)
    }
    if (this.#unfinished.bytes === 0) return
    this.#check(this.#unfinished.bytes)
    records.push(this.#finish(Buffer.of()))
  }

  /** Decides which byte ends a line. Returns false while that is not known. */
  #findEnd(chunk: Buffer): boolean {
    if (chunk.includes(LF)) this.#end = LF
    else if (this.#unfinished.bytes + chunk.length > this.#recordBytesMax)
      this.#end = this.#unfinished.includes(CR) || chunk.includes(CR) ? CR : LF
    return this.#end !== undefined
  }

  #cut(piece: Buffer, records: Buffer[]): void {
    // If lines end with CR, also split the text that was buffered while the line ending was still unknown.
    const chunk = this.#end === CR ? this.#withLf(this.#unfinished.take(piece)) : piece
    const delimiter = this.#end === NUL ? NUL : LF
    let start = 0
    for (let end = chunk.indexOf(delimiter); end !== -1; end = chunk.indexOf(delimiter, start)) {
      const line = this.#finish(chunk.subarray(start, end))
      const record = this.#end === LF && line.at(-1) === CR ? line.subarray(0, -1) : line
      this.#check(record.length)
      records.push(record)
      this.#count += 1
      start = end + 1
    }
    if (start === chunk.length) return
    this.#unfinished.add(chunk.subarray(start))
    const mayBeCrlf = this.#end === LF && chunk.at(-1) === CR
    this.#check(this.#unfinished.bytes - (mayBeCrlf ? 1 : 0))
  }

  /** Removes a byte-order mark: concatenated files have them at the beginning of lines. */
  #finish(last: Buffer): Buffer {
    const line = this.#unfinished.take(last)
    return line[0] === 0xef && line[1] === 0xbb && line[2] === 0xbf ? line.subarray(3) : line
  }

  #check(bytes: number): void {
    checkRecordSize(bytes, this.#recordBytesMax, this.#count + 1)
  }

  /** Copies a chunk with CR and CRLF normalised to LF, including a CRLF that spans two chunks. */
  #withLf(chunk: Buffer): Buffer {
    // Latin-1 maps each byte to one character and back.
    const text = chunk.toString('latin1')
    const isRestOfCrlf = this.#afterCr && chunk[0] === LF
    if (chunk.length > 0) this.#afterCr = chunk.at(-1) === CR
    return Buffer.from((isRestOfCrlf ? text.slice(1) : text).replaceAll(/\r\n?/g, '\n'), 'latin1')
  }
}
