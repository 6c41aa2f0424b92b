/** Options of `millrace consume` that turn the handler command's output into result records. */
import type { FlowName } from '@millrace/record'
import { type Command, Option } from 'commander'
import type { ResultForm } from '../records/command-results.ts'
import { jsonRecord, plainRecord } from '../records/record-input.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { encodingOption } from './common-options.ts'
import { partOfOption } from './flow-options.ts'

export interface ResultFlags {
  readonly append?: string
  readonly appendJson?: boolean
  readonly appendKey?: string
  readonly partOf?: FlowName
  readonly null?: boolean
  readonly encoding?: string
}

export interface ResultTarget extends ResultForm {
  readonly topic: string
}

export function addResultOptions(command: Command): Command {
  const options = [
    new Option(
      '--append <TOPIC>',
      'append each line that COMMAND prints to this topic, atomically with marking its record done; at most 2MiB',
    ),
    new Option('--append-json', 'the results are JSON'),
    new Option(
      '--append-key <FIELD>',
      'the field of each result that has its key, such as .user.id (implies --append-json; default: the key of the record)',
    ),
    partOfOption('results'),
    new Option('-0, --null', 'results end with a NUL byte instead of a line end'),
    encodingOption('the output of COMMAND'),
  ]
  for (const option of options) command.addOption(option.helpGroup('Results:'))
  return command
}

/**
 * @param note prints a warning; called at most once
 * @returns undefined without `--append`
 * @throws CliError if another result option is given without `--append`
 */
export function resultTargetOf(flags: ResultFlags, note: (line: string) => void): ResultTarget | undefined {
  const { append: topic, appendJson, appendKey, partOf, null: nul, encoding } = flags
  if (topic === undefined) {
    const others = { 'append-json': appendJson, 'append-key': appendKey, 'part-of': partOf, null: nul, encoding }
    const [given] = Object.entries(others).find(([, value]) => value !== undefined) ?? []
    if (given === undefined) return undefined
    throw new CliError(`--${given} needs --append`, EXIT.usage)
  }
  const json = appendJson === true || appendKey !== undefined
  const parse = json ? jsonRecord(appendKey, '--append-key') : plainRecord
  let isNoted = false
  const noteOnce = (line: string): void => {
    if (!isNoted) note(line)
    isNoted = true
  }
  return { topic, json, nul: nul === true, encoding, parse, partOf, note: noteOnce }
}
