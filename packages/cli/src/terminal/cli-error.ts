/**
 * Maps thrown errors to exit codes and messages. Users see each error as one line on stderr, so messages must contain
 * no stack trace or line break.
 */
import type { StartErrorCode } from '@millrace/broker'
import { withoutTokens } from '@millrace/credentials/secret-text'
import { isErrorCode, MillraceError } from '@millrace/record'
import { EXIT, type ExitCode } from './exit-code.ts'

/** An error with a complete user-facing message: the offending value, the rule, and any remedy. */
export class CliError extends Error {
  readonly exitCode: ExitCode

  constructor(message: string, exitCode: ExitCode = EXIT.failed, options: { readonly cause?: unknown } = {}) {
    super(message, options)
    this.name = 'CliError'
    this.exitCode = exitCode
  }
}

/** Thrown when Ctrl-C or SIGTERM ended a command early: no message, only the exit code. */
export class Interrupted extends CliError {
  constructor() {
    super('interrupted', EXIT.interrupted)
    this.name = 'Interrupted'
  }
}

/** Thrown to end a command whose output nobody reads any more. It is no failure, and has no message for the user. */
export class OutputClosed extends CliError {
  constructor() {
    super('the output is closed', EXIT.done)
    this.name = 'OutputClosed'
  }
}

const START_EXIT: Readonly<Record<StartErrorCode, ExitCode>> = {
  CONFIG_INVALID: EXIT.usage,
  PLAINTEXT_REFUSED: EXIT.usage,
  PORT_IN_USE: EXIT.inUse,
  ADDRESS_UNAVAILABLE: EXIT.usage,
  FOLDER_IN_USE: EXIT.inUse,
  FOLDER_NOT_WRITABLE: EXIT.failed,
  DISK_FULL: EXIT.failed,
  FOLDER_EMPTY: EXIT.usage,
  FOLDER_NOT_EMPTY: EXIT.usage,
  CLUSTER_EXISTS: EXIT.usage,
  NODE_REMOVED: EXIT.usage,
  IDENTITY_MISMATCH: EXIT.usage,
  VERSION_TOO_OLD: EXIT.failed,
  STORAGE_DAMAGED: EXIT.failed,
}

/** The exit code that a thrown value stands for. */
export function exitCodeOf(error: unknown): ExitCode {
  if (error instanceof CliError) return error.exitCode
  const code = errorCodeOf(error)
  if (code !== undefined && isStartError(error, code)) return START_EXIT[code]
  if (code === 'UNREACHABLE') return EXIT.unreachable
  if (code === 'INVALID_ARGUMENT' || code === 'INVALID_NAME') return EXIT.usage
  if (code === 'EXPECTATION_FAILED') return EXIT.conditionFailed
  if (code === 'EADDRINUSE') return EXIT.inUse
  return EXIT.failed
}

/** Formats a thrown value as one line, with its Millrace error code if it has one. */
export function describeError(error: unknown): string {
  // Redact tokens: the error for a mistyped option quotes its value.
  const message = withoutTokens(oneLine(error instanceof Error ? error.message : String(error)))
  const code = errorCodeOf(error)
  return code !== undefined && isErrorCode(code) && !message.includes(code) ? `${message} (${code})` : message
}

/** The code of an error of Millrace or of Node, such as `ENOENT`. */
export function errorCodeOf(error: unknown): string | undefined {
  if (error instanceof MillraceError) return error.code
  if (error instanceof Error && 'code' in error && typeof error.code === 'string') return error.code
  return undefined
}

/** Recognises a StartError by name, since loading the broker for `instanceof` would slow every command. */
function isStartError(error: unknown, code: string): code is StartErrorCode {
  return error instanceof Error && error.name === 'StartError' && Object.hasOwn(START_EXIT, code)
}

function oneLine(text: string): string {
  return text.replaceAll(/\s*\n\s*/g, ' ').trim() || 'unknown error'
}
