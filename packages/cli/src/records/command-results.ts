/** Parses the handler output of `consume --append` into records, in the same way as the input of `append`. */
import { Readable } from 'node:stream'
import { type FlowName, LIMITS } from '@millrace/record'
import { CliError } from '../terminal/cli-error.ts'
import { formatCount } from '../terminal/quantities.ts'
import { noteOtherEncoding } from './other-text.ts'
import { CommandFailed } from './record-command.ts'
import type { ParseRecord } from './record-input.ts'
import { type InputForm, readRecords } from './record-stream.ts'

export interface ResultForm extends InputForm {
  readonly parse: ParseRecord
  readonly partOf?: FlowName | undefined
  /** Prints a warning about lines that are not UTF-8. */
  readonly note: (line: string) => void
}

export interface CommandResult {
  readonly key: Uint8Array | undefined
  readonly value: Uint8Array
  readonly contentType: string
  readonly partOf: FlowName | undefined
}

/**
 * @param jobKey default key for results without their own
 * @throws CommandFailed naming the invalid line
 */
export async function resultsOf(
  output: readonly Buffer[],
  jobKey: Uint8Array | null,
  form: ResultForm,
): Promise<readonly CommandResult[]> {
  const { json = false, nul = false, parse, partOf, note } = form
  const contentType = json ? 'application/json' : ''
  const records = readRecords(Readable.from(output), form)
  const results: CommandResult[] = []
  let number = 0
  try {
    for await (const lines of json || nul ? records : noteOtherEncoding(records, line => note(ofOutput(line)))) {
      for (const line of lines) {
        const record = parse(line, ++number)
        if (record === undefined) continue
        const key = record.key === undefined ? (jobKey ?? undefined) : Buffer.from(record.key)
        results.push({ key, value: record.value, contentType, partOf })
      }
      if (results.length > LIMITS.recordsPerSetMax)
        throw new CommandFailed(`the output has more than ${formatCount(LIMITS.recordsPerSetMax)} records`)
    }
  } catch (cause) {
    throw cause instanceof CliError ? new CommandFailed(ofOutput(cause.message), { cause }) : cause
  }
  return results
}

/** Adapts a parser message, whose "input" is here the handler command's output. */
function ofOutput(message: string): string {
  return message.replace('the input', 'the output')
}
