/** What Millrace calls of a logger of pino. The declarations of `millrace` have this instead of pino's, which need Node's. */

interface Log {
  (message: string): void
  (details: object, message?: string): void
}

export interface Logger {
  readonly debug: Log
  readonly info: Log
  readonly warn: Log
  readonly error: Log
  readonly fatal: Log
}
