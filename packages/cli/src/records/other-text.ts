/** Warns once if appended lines are not UTF-8, since readers that expect text would get bytes. */
import { isAscii, isUtf8 } from 'node:buffer'
import { describeOtherText, likelyEncoding } from '@millrace/broker/text'
import { encodingAdvice } from './input-error.ts'

/** Yields the records unchanged, and prints a note about the first one that is not UTF-8. */
export async function* noteOtherEncoding(
  input: AsyncIterable<Buffer[]>,
  note: (line: string) => void,
): AsyncGenerator<Buffer[], void, undefined> {
  let count = 0
  let noted = false
  for await (const records of input) {
    const other = noted ? -1 : records.findIndex(record => !isAscii(record) && !isUtf8(record))
    if (other !== -1) {
      noted = true
      const likely = likelyEncoding(records[other]!)
      const advice = likely === undefined ? '' : `; ${encodingAdvice(likely.name)}`
      const what = `record ${count + other + 1} of the input ${describeOtherText(likely)}`
      note(`millrace: ${what}: its bytes are appended as they are${advice}`)
    }
    count += records.length
    yield records
  }
}
