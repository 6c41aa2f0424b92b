/**
 * The subset of pino's logger that Millrace uses. The published declarations use it because pino's types depend on
 * Node's.
 */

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
