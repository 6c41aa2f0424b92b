/** Error for unusable input text. The caller prefixes the message with the input's name and appends advice. */

interface TextErrorOptions {
  readonly cause?: unknown
  /** Number of the invalid record, from 1. */
  readonly record?: number
  /** The input's likely character encoding, if a wrong encoding caused the error. */
  readonly encoding?: string | undefined
}

export class TextError extends Error {
  readonly record: number | undefined
  readonly encoding: string | undefined

  /** @param message begins with a verb, because callers prefix the input's name: `is not JSON: …` */
  constructor(message: string, { cause, record, encoding }: TextErrorOptions = {}) {
    super(message, { cause })
    this.name = 'TextError'
    this.record = record
    this.encoding = encoding
  }
}
