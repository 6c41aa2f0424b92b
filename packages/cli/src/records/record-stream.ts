/**
 * Splits a file or stdin into records at line ends, NUL bytes or JSON items, in any encoding that Node.js supports.
 * Only one record and one chunk are buffered.
 */
import { JsonSplitter, LineSplitter, TextError, Utf8Input } from '@millrace/broker/text'
import { LIMITS } from '@millrace/record'
import { inputError } from './input-error.ts'

export interface InputForm {
  /** Records end with a NUL byte instead of a line end. */
  readonly nul?: boolean
  /** Records are JSON values, which may span several lines. */
  readonly json?: boolean
  /** The items of a JSON array are the records, even if the array is on one line. */
  readonly items?: boolean
  /** An encoding name from `encodingNamed`. Defaults to the byte-order mark's encoding, or UTF-8. */
  readonly encoding?: string | undefined
  /** Maximum record size. Defaults to the broker's limit. */
  readonly recordBytesMax?: number
}

/**
 * Yields the records that each input chunk completes, never an empty list.
 *
 * @throws CliError for an invalid record, after yielding the records before it
 */
export async function* readRecords(
  input: AsyncIterable<Uint8Array>,
  { nul = false, json = false, items = false, encoding, recordBytesMax = LIMITS.recordBytesMax }: InputForm = {},
): AsyncGenerator<Buffer[], void, undefined> {
  const text = new Utf8Input({ encoding, hasNuls: nul })
  const lines = json && !nul ? new JsonSplitter({ recordBytesMax, items }) : new LineSplitter({ recordBytesMax, nul })
  function* recordsOf(step: (records: Buffer[]) => void): Generator<Buffer[], void, undefined> {
    const records: Buffer[] = []
    let failure: TextError | undefined
    try {
      step(records)
    } catch (error) {
      if (!(error instanceof TextError)) throw error
      failure = error
    }
    if (records.length > 0) yield records
    if (failure !== undefined) throw inputError(failure)
  }
  for await (const chunk of input) yield* recordsOf(records => lines.push(text.push(chunk), records))
  yield* recordsOf(records => {
    lines.push(text.end(), records)
    lines.end(records)
  })
}
