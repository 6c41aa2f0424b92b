/** Decodes a record set back into builder inputs, so that its records can be added to another set. */
import type { RecordInput } from './record-data.ts'
import { recordSetNotes } from './record-set-notes.ts'
import { RecordSetReader } from './record-set-reader.ts'

/** @throws CORRUPT_BATCH if the record set is malformed */
export function recordInputs(bytes: Uint8Array): readonly RecordInput[] {
  const set = new RecordSetReader(bytes)
  const { ids = [], idWindowMs } = (set.index.hasNotes && recordSetNotes(bytes)) || { idWindowMs: 0 }
  return Array.from({ length: set.count }, (_, i) => {
    const record = set.recordWithoutId(i)
    const id = ids[i]
    return id === undefined ? record : { ...record, id: utf8.decode(id), idWindowMs }
  })
}

const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })
