/** The newest records of a key. Offsets do not count those, so the key's whole history is read. */
import type { ReadBatch, ReadFrom } from '@millrace/client'
import type { ShownRecord } from './record-text.ts'

export interface LastLines {
  /** The oldest first. */
  readonly lines: readonly Uint8Array[]
  /** Where a read goes on behind them. */
  readonly from: ReadFrom
}

/**
 * @param history a read by key from the earliest record on, which brings its records in order of time
 * @param lineOf must copy: a record keeps its whole batch in memory
 */
export async function lastOfKey(
  history: AsyncIterable<ReadBatch<Uint8Array>>,
  count: number,
  lineOf: (record: ShownRecord) => Uint8Array,
): Promise<LastLines> {
  let lines: Uint8Array[] = []
  let from: ReadFrom = 'earliest'
  for await (const { records, position } of history) {
    for (const record of [...records].slice(-count)) lines.push(lineOf(record))
    if (lines.length > 2 * count) lines = lines.slice(-count)
    from = position
  }
  return { lines: lines.slice(-count), from }
}
