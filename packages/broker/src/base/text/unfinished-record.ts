/** Buffers the input bytes of a record until its end arrives. */
import { TextError } from './text-error.ts'

/**
 * An incomplete record's input chunks are concatenated above this count, so that byte-by-byte input cannot pile up
 * buffers.
 */
const JOIN_AFTER_PIECES = 256

export class UnfinishedRecord {
  #pieces: Buffer[] = []
  #bytes = 0

  get bytes(): number {
    return this.#bytes
  }

  add(piece: Buffer): void {
    this.#pieces.push(piece)
    this.#bytes += piece.length
    if (this.#pieces.length > JOIN_AFTER_PIECES) this.#pieces = [Buffer.concat(this.#pieces)]
  }

  includes(byte: number): boolean {
    return this.#pieces.some(piece => piece.includes(byte))
  }

  /** Returns the buffered record with its final bytes `last` appended, and clears the buffer. */
  take(last: Buffer = Buffer.of()): Buffer {
    if (this.#pieces.length === 0) return last
    const all = Buffer.concat([...this.#pieces, last])
    this.#pieces = []
    this.#bytes = 0
    return all
  }
}

/** @param record the record's 1-based number, for the error */
export function checkRecordSize(bytes: number, bytesMax: number, record: number): void {
  if (bytes > bytesMax) throw new TextError(`is larger than ${bytesMax} bytes, the limit of a record`, { record })
}
