import { encodeStoredCommand, type NewPartitionCommand } from '@millrace/proto'
import { FrameKind } from '@millrace/record'
import { submitEntry } from '../base/leader-entries.ts'
import type { CoreReplica } from './core-replica.ts'

/**
 * Resolves when the command is applied.
 * @throws MillraceError from `submitEntry`; UNSUPPORTED if the feature level is too low
 */
export function proposeCommand(
  { handle, name, level }: Pick<CoreReplica, 'handle' | 'name' | 'level'>,
  command: NewPartitionCommand,
  kind: FrameKind = FrameKind.command,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const payload = level.encode(current => encodeStoredCommand(command, current))
    const entry = { kind, payload, effect: `have stored the command ${command.case}` }
    submitEntry(handle, name, entry, error => (error === undefined ? resolve() : reject(error)))
  })
}
