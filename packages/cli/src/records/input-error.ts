/** Error messages for invalid input, with the option that fixes it. */
import type { TextError } from '@millrace/broker/text'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

/** @param record number of the invalid record; defaults to the one in the error */
export function inputError(error: TextError, record: number | undefined = error.record): CliError {
  const place = record === undefined ? 'the input' : `record ${record} of the input`
  const advice = error.encoding === undefined ? '' : `: ${encodingAdvice(error.encoding)}`
  return new CliError(`${place} ${error.message}${advice}`, EXIT.usage, { cause: error })
}

/** Suggests the `--encoding` option that converts the input. */
export function encodingAdvice(encoding: string): string {
  return `--encoding ${encoding} converts it`
}
