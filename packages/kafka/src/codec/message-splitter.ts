/**
 * Cuts the bytes of a connection into messages, each of which stands behind its length. The length is known before memory
 * is taken for the message, so that the caller can refuse it or wait for room.
 */
import { ProtocolError } from './protocol-error.ts'

const LENGTH_BYTES = 4
const NO_BYTES = new Uint8Array(0)

export class MessageSplitter {
  /** Received, and not yet part of a message. */
  #rest: Uint8Array = NO_BYTES
  #length: number | undefined
  /** Of a message that comes in several pieces. */
  #partial: Uint8Array | undefined
  #filled = 0

  add(bytes: Uint8Array): void {
    this.#rest = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes])
  }

  /**
   * Of the message that is coming; undefined: not known yet.
   *
   * @throws ProtocolError
   */
  nextLength(): number | undefined {
    if (this.#length !== undefined || this.#rest.length < LENGTH_BYTES) return this.#length
    const rest = this.#rest
    const length = (rest[0]! << 24) | (rest[1]! << 16) | (rest[2]! << 8) | rest[3]!
    if (length < 0) throw new ProtocolError(`a message cannot have ${length} bytes`)
    this.#cut(LENGTH_BYTES)
    this.#length = length
    return length
  }

  /**
   * Takes the memory for the message that is coming.
   *
   * @returns the message once it is whole, without its length; a view where it came in one piece
   * @throws ProtocolError
   */
  take(): Uint8Array | undefined {
    const length = this.nextLength()
    if (length === undefined) return undefined
    const message = this.#partial === undefined && this.#rest.length >= length ? this.#cut(length) : this.#fill(length)
    if (message !== undefined) this.#length = undefined
    return message
  }

  #fill(length: number): Uint8Array | undefined {
    const message = this.#partial ?? Buffer.allocUnsafe(length)
    const piece = this.#cut(length - this.#filled)
    message.set(piece, this.#filled)
    const isWhole = this.#filled + piece.length === length
    this.#partial = isWhole ? undefined : message
    this.#filled = isWhole ? 0 : this.#filled + piece.length
    return isWhole ? message : undefined
  }

  #cut(bytesMax: number): Uint8Array {
    const rest = this.#rest
    this.#rest = bytesMax < rest.length ? rest.subarray(bytesMax) : NO_BYTES
    return rest.subarray(0, bytesMax)
  }
}
