/**
 * Parses the envelopes of Connect streams: one byte of flags, four bytes of length (big-endian), then the message. A
 * message that arrives in one chunk is a view on that chunk; others are copied once.
 */

export const ENVELOPE_HEADER_BYTES = 5

/** The bits of an envelope's flags byte. */
export const EnvelopeFlag: { readonly compressed: 1; readonly end: 2 } = { compressed: 1, end: 2 }

export interface Envelope {
  readonly flags: number
  /** The message bytes, which are never modified later. A small message may keep its whole chunk in memory. */
  readonly message: Uint8Array
  /**
   * Whether the message has its own buffer, which the receiver may modify, including the padding around the message.
   */
  readonly owned: boolean
}

/** Thrown when a message exceeds the size limit. */
export class EnvelopeTooLongError extends RangeError {
  readonly length: number
  readonly lengthMax: number

  constructor(length: number, lengthMax: number) {
    super(`message size ${length} is larger than the limit of ${lengthMax} bytes`)
    this.name = 'EnvelopeTooLongError'
    this.length = length
    this.lengthMax = lengthMax
  }
}

export class EnvelopeReader {
  readonly #messageBytesMax: number
  readonly #allocate: (bytes: number) => Uint8Array
  readonly #header = new Uint8Array(ENVELOPE_HEADER_BYTES)
  #headerLength = 0
  #message: Uint8Array | null = null
  #messageLength = 0

  /** @param allocate returns memory for a message, which need not be zeroed */
  constructor(messageBytesMax: number, allocate: (bytes: number) => Uint8Array) {
    this.#messageBytesMax = messageBytesMax
    this.#allocate = allocate
  }

  /** Whether the received bytes end within an envelope. */
  get inside(): boolean {
    return this.#headerLength > 0
  }

  /** The full length of the partly received message, or 0. */
  get pendingBytes(): number {
    return this.#message?.length ?? 0
  }

  /** Frees the partly received message. The reader must not be used afterwards. */
  discard(): void {
    this.#message = null
  }

  /**
   * Parses the next chunk, and passes completed envelopes to `take`.
   *
   * @param chunk must not be changed later, since messages may be views on it
   * @throws EnvelopeTooLongError as soon as the length is known; the reader must not be used afterwards
   */
  push(chunk: Uint8Array, take: (envelope: Envelope) => void): void {
    let at = 0
    while (at < chunk.length) {
      if (this.#headerLength < ENVELOPE_HEADER_BYTES) at = this.#takeHeader(chunk, at)
      if (this.#headerLength < ENVELOPE_HEADER_BYTES) return
      const flags = this.#header[0]!
      const length = this.#length()
      if (this.#message === null) {
        if (chunk.length - at >= length) {
          this.#headerLength = 0
          take({ flags, message: chunk.subarray(at, at + length), owned: false })
          at += length
          continue
        }
        this.#message = this.#allocate(length)
        this.#messageLength = 0
      }
      const part = chunk.subarray(at, at + length - this.#messageLength)
      this.#message.set(part, this.#messageLength)
      this.#messageLength += part.length
      at += part.length
      if (this.#messageLength < length) return
      const message = this.#message
      this.#message = null
      this.#headerLength = 0
      take({ flags, message, owned: true })
    }
  }

  #takeHeader(chunk: Uint8Array, from: number): number {
    let at = from
    while (this.#headerLength < ENVELOPE_HEADER_BYTES && at < chunk.length) {
      this.#header[this.#headerLength++] = chunk[at++]!
    }
    if (this.#headerLength === ENVELOPE_HEADER_BYTES && this.#length() > this.#messageBytesMax) {
      throw new EnvelopeTooLongError(this.#length(), this.#messageBytesMax)
    }
    return at
  }

  #length(): number {
    const [, a = 0, b = 0, c = 0, d = 0] = this.#header
    return a * 0x1000000 + ((b << 16) | (c << 8) | d)
  }
}
