/** Finds a key's newest N records. Their offsets cannot be computed, so the key's whole history is read. */
import type { ReadBatch, ReadFrom } from '@millrace/client'
import type { ShownRecord } from './record-text.ts'

export interface LastLines {
  /** The formatted records, oldest first. */
  readonly lines: readonly Uint8Array[]
  /** The position from which to follow the key's later records. */
  readonly from: ReadFrom
}

/**
 * @param history all records of the key, in time order
 * @param lineOf formats a record. It must copy the bytes, since a record keeps its whole batch in memory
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
