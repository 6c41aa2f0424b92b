import { type FrameRecords, MillraceError, type RecordSetIndex } from '@millrace/record'

/** Undefined for a frame without records, and for a record set that no reader can open. Neither has keys. */
export function readableIndex(records: FrameRecords): RecordSetIndex | undefined {
  try {
    return records.count > 0 && records.set.count === records.count ? records.set.index : undefined
  } catch (error) {
    if (error instanceof MillraceError) return undefined
    throw error
  }
}
