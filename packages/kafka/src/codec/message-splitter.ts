/**
 * Splits a connection's bytes into length-prefixed messages. The length is exposed before allocation, so that the
 * caller can reject the message or wait for memory budget.
 */
import { ProtocolError } from './protocol-error.ts'

const LENGTH_BYTES = 4
const NO_BYTES = new Uint8Array(0)

export class MessageSplitter {
  /** Received bytes that have not been consumed yet. */
  #rest: Uint8Array = NO_BYTES
  #length: number | undefined
  /** Reassembly buffer for a message that arrives in several chunks. */
  #partial: Uint8Array | undefined
  #filled = 0

  add(bytes: Uint8Array): void {
    this.#rest = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes])
  }

  /**
   * Returns the next message's length, or undefined if its prefix has not arrived.
   *
   * @throws ProtocolError for a negative length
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
   * Assembles the next message, and allocates its buffer if needed.
   *
   * @returns the complete message without its length prefix, uncopied if it arrived in one chunk; undefined while it is
   * incomplete
   * @throws ProtocolError for a negative length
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
