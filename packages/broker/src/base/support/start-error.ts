/**
 * Reasons why a node could not start. The CLI prints the one-line message and maps the code to an exit code. Nothing on
 * disk has changed unless the message says so.
 */
import { errnoOf, LogError, spaceLack } from '@millrace/log-store'
import { StateStoreError } from '@millrace/topics'

/** Why a node cannot start. */
export type StartErrorCode =
  /** A setting is unknown, missing or has a wrong value. */
  | 'CONFIG_INVALID'
  /** A listener that is not on loopback, without `listen.plaintext: true`. */
  | 'PLAINTEXT_REFUSED'
  | 'PORT_IN_USE'
  /** A listener's address does not belong to this machine, or its port is privileged. */
  | 'ADDRESS_UNAVAILABLE'
  /** Another process runs on the data folder. */
  | 'FOLDER_IN_USE'
  | 'FOLDER_NOT_WRITABLE'
  | 'DISK_FULL'
  /** `serve` on a folder for which `init` was not run, or did not finish. */
  | 'FOLDER_EMPTY'
  /** `init` ran on a data folder that contains more than the leftovers of this node's interrupted `init`. */
  | 'FOLDER_NOT_EMPTY'
  /**
   * `serve` would bootstrap a cluster that already exists: either without this node, or this node has lost its data
   * folder.
   */
  | 'CLUSTER_EXISTS'
  /**
   * The node was removed from its cluster. Reported through `ServeHooks.onRemoved`, because the node is already
   * serving.
   */
  | 'NODE_REMOVED'
  /** The folder belongs to another node or cluster than the config says. */
  | 'IDENTITY_MISMATCH'
  /** The data was written by a later version, in a format that this one does not know. */
  | 'VERSION_TOO_OLD'
  /** Files are damaged in a way that cannot be repaired here. */
  | 'STORAGE_DAMAGED'

/** A failed start. `message` is one line with the value, the rule and the next step. */
export class StartError extends Error {
  readonly code: StartErrorCode

  constructor(code: StartErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.name = 'StartError'
    this.code = code
  }

  /**
   * Converts OS and log store failures to a StartError; returns other errors unchanged.
   *
   * @param what the resource that was being opened, for the message
   */
  static from(error: unknown, what: string): unknown {
    if (error instanceof StartError) return error
    if (error instanceof LogError) return new StartError(fromLogCode(error), error.message, error)
    if (error instanceof StateStoreError) {
      return new StartError('STORAGE_DAMAGED', `${what}: ${error.message}`, error)
    }
    const code = systemCode(error)
    if (code === undefined) return error
    return new StartError(code, `${what}: ${reasonOf(error)}`, error)
  }

  /** Compares the error name, so that `instanceof` also works across copies of this package. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof Error && value.name === 'StartError'
  }
}

function reasonOf(error: unknown): string {
  // Node.js has no error message for EDQUOT.
  if (errnoOf(error) === 'EDQUOT') return spaceLack(error)
  return error instanceof Error ? error.message : String(error)
}

function fromLogCode(error: LogError): StartErrorCode {
  switch (error.code) {
    case 'FOLDER_IN_USE':
      return 'FOLDER_IN_USE'
    case 'FOLDER_NOT_WRITABLE':
      return 'FOLDER_NOT_WRITABLE'
    case 'IDENTITY':
      return 'IDENTITY_MISMATCH'
    case 'EXISTS':
      return 'FOLDER_NOT_EMPTY'
    case 'IO':
      return systemCode(error.cause) ?? 'STORAGE_DAMAGED'
    case 'COMPACTED':
    case 'OUT_OF_RANGE':
    case 'DAMAGED':
    case 'REPLICA_LOST':
    case 'FORMAT_VERSION':
    case 'CLOSED':
      return 'STORAGE_DAMAGED'
  }
}

const SYSTEM_CODES: Readonly<Record<string, StartErrorCode>> = {
  EADDRINUSE: 'PORT_IN_USE',
  EADDRNOTAVAIL: 'ADDRESS_UNAVAILABLE',
  EACCES: 'FOLDER_NOT_WRITABLE',
  EPERM: 'FOLDER_NOT_WRITABLE',
  EROFS: 'FOLDER_NOT_WRITABLE',
  ENOTDIR: 'FOLDER_NOT_WRITABLE',
  ENOENT: 'FOLDER_NOT_WRITABLE',
  ENOSPC: 'DISK_FULL',
  EDQUOT: 'DISK_FULL',
}

function systemCode(error: unknown): StartErrorCode | undefined {
  const code = errnoOf(error)
  if (code === undefined) return undefined
  if (code === 'EACCES' && error instanceof Error && 'syscall' in error && error.syscall === 'listen')
    return 'ADDRESS_UNAVAILABLE'
  return SYSTEM_CODES[code]
}
