/** Errors of the log store. Their messages say which file or Raft group is meant, and what to do. */
import type { Hole } from './log-position.ts'

export type LogErrorCode =
  | 'COMPACTED'
  | 'OUT_OF_RANGE'
  | 'DAMAGED'
  | 'REPLICA_LOST'
  | 'IO'
  | 'FORMAT_VERSION'
  | 'FOLDER_IN_USE'
  | 'FOLDER_NOT_WRITABLE'
  | 'IDENTITY'
  | 'EXISTS'
  | 'CLOSED'

/** The remedy for a replica that cannot be repaired on its own node, below feature level 21. */
export const REPLACE_NODE_ADVICE =
  'replace this node with one that has an empty data folder: stop it, and millrace cluster replace-node, with the number of this node, prints the steps'

/** An error of the store with a code. Its message says which file is affected, what is wrong, and what to do. */
export class LogError extends Error {
  /** The kind of failure. Match on this instead of the message. */
  readonly code: LogErrorCode

  constructor(code: LogErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.name = 'LogError'
    this.code = code
  }

  /** Matches by error name, so that `instanceof` also works across copies of this package. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof Error && (value.name === 'LogError' || value.name === 'LogDamaged')
  }
}

/** The requested entries are in a hole. Other replicas have them: fetch them there and call `patch`. */
export class LogDamaged extends LogError {
  /** Id of the Raft group whose log is damaged. */
  readonly group: number
  /** The unreadable entries: those after `before`, up to and including `last`. */
  readonly hole: Hole
  /** Whether an operator has abandoned the entries, and the log has fillers in their place instead of a hole. */
  readonly isAbandoned: boolean

  constructor(group: number, hole: Hole, isAbandoned = false) {
    const first = hole.before.index + 1
    super(
      'DAMAGED',
      isAbandoned
        ? `group ${group}: entry ${first} was damaged on all replicas, and is abandoned`
        : `group ${group}: entries ${first} to ${hole.last.index} are damaged on this disk. Nothing was changed; other replicas may have them`,
    )
    this.name = 'LogDamaged'
    this.group = group
    this.hole = hole
    this.isAbandoned = isAbandoned
  }

  static override [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof Error && value.name === 'LogDamaged'
  }
}

/** Turns whatever was thrown into an `Error`. */
export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown))
}
