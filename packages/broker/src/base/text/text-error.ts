/** Error for unusable input text. The caller prefixes the message with the input's name and appends advice. */

interface TextErrorOptions {
  readonly cause?: unknown
  /** Number of the invalid record, from 1. */
  readonly record?: number
  /** The likely encoding, where the encoding is the problem. */
  readonly encoding?: string | undefined
}

export class TextError extends Error {
  readonly record: number | undefined
  readonly encoding: string | undefined

  /** @param message begins with a verb: `is not JSON: …` */
  constructor(message: string, { cause, record, encoding }: TextErrorOptions = {}) {
    super(message, { cause })
    this.name = 'TextError'
    this.record = record
    this.encoding = encoding
  }
}
