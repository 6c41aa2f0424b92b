/** Reads the control records of streams from entries, without decoding the values of data records. */

import { isUtf8 } from 'node:buffer'
import {
  type Frame,
  FrameRecords,
  MillraceError,
  type RecordSetIndex,
  RecordSetReader,
  recordSetHasStreams,
} from '@millrace/record'
import { isEnding } from './stream-change.ts'
import { decodeStreamState, type StreamNote } from './stream-state.ts'

export interface ControlRecord {
  readonly name: string
  readonly note: StreamNote
}

const NONE: readonly ControlRecord[] = []

/** The stream control records in a frame of the kind `records`. */
export function controlRecordsIn(frame: Frame): readonly ControlRecord[] {
  const records = new FrameRecords(frame)
  return readStreams(records.setBytes, ({ index }) => controlRecordsOf(index, records)) ?? NONE
}

/** The stream name for a record key; undefined unless the key is valid UTF-8. */
export function streamNameOf(key: Uint8Array | undefined): string | undefined {
  return key !== undefined && isUtf8(key) ? Buffer.from(key).toString() : undefined
}

/** Whether each record of the set closes or deletes a stream. */
export function onlyEndsStreams(payload: Uint8Array): boolean {
  return readStreams(payload, areAllEndings) ?? false
}

/** @returns undefined for a record set without streams, and for an invalid one, which no stream leader writes */
function readStreams<T>(payload: Uint8Array, read: (set: RecordSetReader) => T): T | undefined {
  try {
    return recordSetHasStreams(payload) ? read(new RecordSetReader(payload)) : undefined
  } catch (error) {
    if (error instanceof MillraceError) return undefined
    throw error
  }
}

function controlRecordsOf(set: RecordSetIndex, records: FrameRecords): readonly ControlRecord[] {
  const found: ControlRecord[] = []
  for (let i = 0; i < set.count; i++) {
    if (!set.isControl(i)) continue
    const note = decodeStreamState(set.streamState(i)!, records.offset(i), true)
    found.push({ name: Buffer.from(set.key(i)!).toString(), note })
  }
  return found
}

function areAllEndings(set: RecordSetReader): boolean {
  for (let i = 0; i < set.count; i++)
    if (!set.index.isControl(i) || !isEnding(Buffer.from(set.headers(i)[0]?.value ?? []).toString())) return false
  return true
}
