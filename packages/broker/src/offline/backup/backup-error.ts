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
  /** The address of an archive, its credentials or its key file cannot be used. */
  | 'INVALID_STORE'
  /** The store of an archive refuses a call, for example because of a wrong key, bucket or region. */
  | 'STORE_REFUSED'
  /** The store of an archive does not answer, or fails temporarily. */
  | 'STORE_UNAVAILABLE'
  /** An archive has no cut that fits the request. */
  | 'NO_CUT'
  /** The key does not fit an archive's objects. */
  | 'WRONG_KEY'
  /** The program is too old for an archive or a cluster, or the cluster is too old for an archive. */
  | 'TOO_OLD'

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
