/** Bytes that are no request of this protocol. Where the next one begins is not known, so the connection has to end. */
export class ProtocolError extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'ProtocolError'
  }
}

/** A request contains more than is allowed. Its head was read, so it can be answered. */
export class LimitError extends ProtocolError {
  constructor(what: string, max: number) {
    super(`a request may have at most ${max} ${what}`)
    this.name = 'LimitError'
  }
}
