/**
 * Reads and edits the last record of a flow, for example to add the final job counts. `apply` calls these functions, so
 * they do not throw for bad bytes.
 */

import { FLOW_HEADER } from '@millrace/proto/plain-flow'
import { encodeRecordSet, type FlowName, keyHash, MillraceError, recordInputs, recordSetIndex } from '@millrace/record'
import { isSameKey } from '../../../base/map-key.ts'
import { flowsIn } from './flow-names.ts'

/** The outer flow that an inner flow's last record belongs to, if any. */
export function outerFlowOf(recordSet: Uint8Array): FlowName | undefined {
  return flowsIn(recordSet)[0]
}

export function withoutOuterFlow(recordSet: Uint8Array): Uint8Array {
  const encode = (): Uint8Array => encodeRecordSet([{ ...recordInputs(recordSet)[0]!, partOf: undefined }]).bytes
  // Copy the bytes: a view would keep the encoder's buffer in memory.
  return new Uint8Array(unlessInvalid(encode, recordSet))
}

/** The key hash of a flow's last record; 0 if it has no key. */
export function keyHashOf(recordSet: Uint8Array): number {
  const key = unlessInvalid(() => recordSetIndex(recordSet).key(0), null)
  return key === null ? 0 : keyHash(key)
}

export function hasKey(recordSet: Uint8Array, key: Uint8Array): boolean {
  return unlessInvalid(() => isSameKey(recordSetIndex(recordSet).key(0), key), false)
}

/** Adds the header with the flow's counts. A record that is at a limit of bytes or headers stays as it is. */
export function withSummary(recordSet: Uint8Array, summary: string): Uint8Array {
  if (summary === '') return recordSet
  return unlessInvalid(() => {
    const record = recordInputs(recordSet)[0]!
    const others = (record.headers ?? []).filter(({ name }) => name !== FLOW_HEADER)
    return encodeRecordSet([{ ...record, headers: [...others, { name: FLOW_HEADER, value: Buffer.from(summary) }] }])
      .bytes
  }, recordSet)
}

function unlessInvalid<T>(read: () => T, fallback: T): T {
  try {
    return read()
  } catch (error) {
    if (error instanceof MillraceError) return fallback
    throw error
  }
}
