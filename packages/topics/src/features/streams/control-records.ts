/** Reads the control records of streams from entries. Never opens the values of data. */

import {
  type Frame,
  framePayload,
  MillraceError,
  RecordSetReader,
  recordSetHasStreams,
  recordSetIndex,
} from '@millrace/record'
import { isEnding } from './stream-change.ts'
import { decodeStreamState, type StreamNote } from './stream-state.ts'

export interface ControlRecord {
  readonly name: string
  readonly note: StreamNote
}

const NONE: readonly ControlRecord[] = []

/** @param frame of the kind `records`. Bytes that are no record set were not written by a leader, and have none */
export function controlRecordsIn(frame: Frame): readonly ControlRecord[] {
  const payload = framePayload(frame)
  try {
    if (!recordSetHasStreams(payload)) return NONE
    const set = recordSetIndex(payload)
    const found: ControlRecord[] = []
    for (let i = 0; i < set.count; i++) {
      if (!set.isControl(i)) continue
      const note = decodeStreamState(set.streamState(i)!, frame.header.baseOffset + i, true)
      found.push({ name: Buffer.from(set.key(i)!).toString(), note })
    }
    return found
  } catch (error) {
    if (error instanceof MillraceError) return NONE
    throw error
  }
}

/** Whether each record of the set closes or deletes a stream. */
export function onlyEndsStreams(payload: Uint8Array): boolean {
  try {
    if (!recordSetHasStreams(payload)) return false
    const set = new RecordSetReader(payload)
    for (let i = 0; i < set.count; i++) if (!set.index.isControl(i) || !isEnding(set.headers(i))) return false
    return true
  } catch (error) {
    if (error instanceof MillraceError) return false
    throw error
  }
}
