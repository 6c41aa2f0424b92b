/** Frames as a leader seals them, and the records in them. */

import type { BaseRecord, LogPosition } from '@millrace/log-store'
import { BIRTH_INDEX } from '@millrace/raft-node'
import {
  type FlowName,
  type Frame,
  type FrameBody,
  FrameCodec,
  type FrameKind,
  framePayload,
  keyHash,
  NO_PRODUCER,
  nextOffsetAfter,
  RecordSetReader,
  recordSetFlows,
  recordSetNotes,
  sealFrame,
} from '@millrace/record'
import { isErasure } from '@millrace/topics/partitions'

/** Where every log begins. */
export const BIRTH: BaseRecord = {
  index: BIRTH_INDEX,
  term: 1,
  chain: 7,
  timestamp: 1,
  nextOffset: 0,
  configuration: new Uint8Array(0),
  configurationIndex: BIRTH_INDEX,
  voidBelow: 0,
}

/** Timestamps go back only where the last one is further ahead than this. */
const AHEAD_MS = 5_000

/** What a leader puts into the header of a frame. */
export interface Stamp {
  readonly group: number
  readonly term: number
  readonly timeMs: number
  readonly level: number
}

export function sealAfter(end: LogPosition, body: FrameBody, { group, term, timeMs, level }: Stamp): Frame {
  const timestamp = Math.floor(end.timestamp > timeMs + AHEAD_MS ? timeMs : Math.max(end.timestamp, timeMs))
  const at = { index: end.index + 1, baseOffset: end.nextOffset, previousChain: end.chain }
  return sealFrame(body, { ...at, group, term, timestamp, level })
}

export function emptyBody(kind: FrameKind): FrameBody {
  const producer = { producerId: NO_PRODUCER, producerEpoch: 0, sequence: 0 }
  return { kind, codec: FrameCodec.none, recordCount: 0, payload: new Uint8Array(0), ...producer }
}

export function positionAfter({ header }: Frame): LogPosition {
  const { index, term, chain, timestamp } = header
  return { index, term, chain, timestamp, nextOffset: nextOffsetAfter(header) }
}

/** A committed record. */
export interface StoredRecord {
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
  /** Names the call that made the record. */
  readonly value: string
  /** Undefined: it has none. */
  readonly key: string | undefined
  /** The hash of its key; 0: it has none. */
  readonly lock: number
  /** Its id, and the key to which that belongs; undefined: it has no id. */
  readonly id: string | undefined
  /** Until when the id counts. */
  readonly idEndMs: number
  readonly scheduledFor: number | undefined
  readonly isErasure: boolean
  readonly isOfStream: boolean
  readonly partOf: FlowName | undefined
}

/** Ids count per key. */
export function idWithKey(id: string, key: Uint8Array | null): string {
  return `${id} of ${key === null ? 'no key' : textOf(key)}`
}

export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString()
}

export function recordsIn(frame: Frame, partition: number): readonly StoredRecord[] {
  const { baseOffset, timestamp } = frame.header
  const payload = framePayload(frame)
  const notes = recordSetNotes(payload)
  const flows = recordSetFlows(payload)
  const set = new RecordSetReader(payload)
  return Array.from(set, ({ key, value, scheduledFor }, i) => {
    const id = notes?.ids?.[i]
    return {
      partition,
      offset: baseOffset + i,
      timestamp,
      value: textOf(value ?? new Uint8Array(0)),
      key: key === null ? undefined : textOf(key),
      lock: key === null ? 0 : keyHash(key),
      id: id && idWithKey(textOf(id), key),
      idEndMs: timestamp + (notes?.idWindowMs ?? 0),
      scheduledFor,
      partOf: flows?.[i],
      isErasure: isErasure(frame.header),
      isOfStream: set.index.hasStreams,
    }
  })
}
