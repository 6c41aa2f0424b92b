/** The flags that set where a consumer group sends its dead letters. */
import type { GroupSettings } from '@millrace/client'
import type { Command } from 'commander'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

export interface LetterFlags {
  /** False with `--no-dead-letters`. */
  readonly deadLetters?: string | false
  readonly drop?: boolean
}

export function addLetterOptions(command: Command): Command {
  return command
    .option('--dead-letters <TOPIC>', 'copy each parked record to this topic')
    .option('--drop', 'with --dead-letters: then drop the record')
}

/** @throws CliError */
export function lettersOf({ deadLetters, drop = false }: LetterFlags): Pick<GroupSettings, 'deadLetters'> {
  if (typeof deadLetters === 'string') return { deadLetters: { topic: deadLetters, drop } }
  if (drop) throw new CliError('--drop needs --dead-letters', EXIT.usage)
  return deadLetters === false ? { deadLetters: null } : {}
}
