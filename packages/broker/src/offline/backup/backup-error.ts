/** Errors of creating, verifying and restoring backups. The message is one line with the problem and what to do. */

/** The `code` of a `BackupError`. */
export type BackupErrorCode =
  /** The target of the backup exists already. */
  | 'OUT_EXISTS'
  /** There is no backup, or an incomplete one. */
  | 'NOT_A_BACKUP'
  /** A backup file differs from what was written. */
  | 'DAMAGED'
  /** The cluster has no topic of a requested name. */
  | 'UNKNOWN_TOPIC'
  /** A Raft group could not be copied from any node. */
  | 'SOURCE_FAILED'
  /** There is not enough space for the backup, or a quota is exhausted. */
  | 'DISK_FULL'

/** A backup could not be created, read or restored. `code` says why. */
export class BackupError extends Error {
  readonly code: BackupErrorCode

  constructor(code: BackupErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.name = 'BackupError'
    this.code = code
  }

  /** Compares the error name, so that `instanceof` also works across copies of this package. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof Error && value.name === 'BackupError'
  }
}
