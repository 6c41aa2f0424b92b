/** Copies records out of their batch. A view would pin the whole batch in memory without being accounted for. */

import type { RecordData } from '@millrace/record'
import { retainable } from '@millrace/topics'

/**
 * Copies a record, so that it does not pin a much larger batch in memory.
 *
 * @param key the record's key, if the caller already has a copy of it
 */
export function copyOf(data: RecordData, key: Uint8Array | null = data.key && Buffer.from(data.key)): RecordData {
  const { value, headers } = data
  return {
    ...data,
    key,
    value: value && retainable(value),
    headers: headers.map(header => ({ ...header, value: Buffer.from(header.value) })),
  }
}
