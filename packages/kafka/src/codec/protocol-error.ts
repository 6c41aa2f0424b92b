/** A malformed Kafka request. The start of the next request is unknown, so the connection must be closed. */
export class ProtocolError extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'ProtocolError'
  }
}

/** A request exceeds a limit. Its header was parsed, so an error response can be sent. */
export class LimitError extends ProtocolError {
  constructor(what: string, max: number) {
    super(`a request may have at most ${max} ${what}`)
    this.name = 'LimitError'
  }
}
