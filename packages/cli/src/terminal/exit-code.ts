/** Exit codes of all commands. A test checks the table in docs/reference/cli.md against them. */
export const EXIT = {
  /** The command succeeded. */
  done: 0,
  /** The command failed, wholly or in part; stderr has the details. */
  failed: 1,
  /** The command line, a setting or the input is wrong; nothing was changed because of it. */
  usage: 2,
  /** No node of the cluster could be reached. */
  unreachable: 3,
  /** A port or a folder is in use by another process. */
  inUse: 4,
  /** `get`, `groups find`: the key has no record. */
  unknownKey: 5,
  /** `get`: the newest record of the key is a tombstone. */
  tombstone: 6,
  /** `append --expect`: the key has a conflicting record; nothing was stored. */
  conditionFailed: 7,
  /** The command was interrupted by Ctrl-C. */
  interrupted: 130,
} as const

export type ExitCode = (typeof EXIT)[keyof typeof EXIT]

/** The help text of each exit code. */
export const EXIT_MEANINGS: Readonly<Record<ExitCode, string>> = {
  0: 'Success.',
  1: 'The command failed, wholly or in part; see stderr.',
  2: 'The command line, a setting or the input is wrong.',
  3: 'No node of the cluster could be reached.',
  4: 'A port or a folder is in use by another process.',
  5: 'get, groups find: the key has no record.',
  6: 'get: the key is deleted; its newest record is a tombstone.',
  7: 'append --expect: the key has a conflicting record; nothing was stored.',
  130: 'Interrupted by Ctrl-C.',
}
