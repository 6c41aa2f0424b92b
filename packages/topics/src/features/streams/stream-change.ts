/** Turns a change of a stream into records that follow each other in one record set. Pure. */
import type { RecordData, RecordHeader } from '@millrace/record'
import { NO_DATA, type StreamData } from './stream-body.ts'
import { noteProducer, type StreamProducers } from './stream-producers.ts'
import type { StreamFork, StreamNote, StreamProducer, StreamState } from './stream-state.ts'
import type { StreamView } from './stream-step.ts'

/** The leader's full state of a stream. */
export interface Stream extends StreamView {
  readonly producers: StreamProducers
}

/** The event in a stream's control record. */
export type StreamEvent = 'created' | 'closed' | 'abandoned' | 'deleted' | 'expired' | 'forked' | 'used' | 'released'

export interface StreamRecord {
  /** The stream record's data; null for a control record. */
  readonly value: Uint8Array | null
  readonly label: StreamEvent | 'messages' | undefined
  readonly contentType: string
  readonly note: StreamNote
}

export interface Change {
  readonly creates?: boolean
  readonly data?: StreamData
  /** Written as a control record after the data. */
  readonly event?: StreamEvent | undefined
  readonly state?: Partial<StreamState>
  readonly producer?: StreamProducer | undefined
  readonly fork?: StreamFork
}

export interface Changed {
  readonly stream: Stream
  /** The records that store the stream's change; at least one. */
  readonly records: readonly StreamRecord[]
}

/** @param first the offset that the first record gets */
export function applyChange(before: Stream, change: Change, first: number, nowMs: number): Changed {
  const { creates = false, data = NO_DATA, event, producer, fork } = change
  const { id, contentType } = before.state
  const records: StreamRecord[] = []
  let { end, bytes } = before.state
  if (creates)
    records.push({ value: null, label: 'created', contentType, note: { id, previous: end, origin: before.origin } })
  for (const value of data.values) {
    records.push({ value, label: data.isPacked ? 'messages' : undefined, contentType, note: { id, previous: end } })
    end = first + records.length - 1
    if (bytes !== undefined) bytes += value.length
  }
  if (event !== undefined) records.push({ value: null, label: event, contentType, note: { id, previous: end, fork } })
  const last = records.pop()!
  const newest = first + records.length
  const state = { ...before.state, ...change.state, end, bytes }
  const { after, note } = noteProducer(before.producers, producer, newest)
  records.push({ ...last, note: { ...last.note, ...note, state } })
  return { stream: { state, origin: before.origin, newest, updateTimeMs: nowMs, producers: after }, records }
}

/** The record header that marks a control event or a packed array of messages. */
export const STREAM_HEADER = 'millrace-stream'

export function headersOf({ label }: StreamRecord): readonly RecordHeader[] | undefined {
  return label === undefined ? undefined : [{ name: STREAM_HEADER, value: Buffer.from(label) }]
}

/**
 * Whether a stream's data record holds an array of messages. The header that says so is the only one that a data record
 * can have.
 */
export function isPacked(headers: RecordData['headers']): boolean {
  return headers.length > 0
}

const ENDINGS: readonly string[] = ['closed', 'abandoned', 'deleted', 'expired'] satisfies StreamEvent[]

/** Whether a control record with this event name closes or deletes its stream. */
export function isEnding(label: string = ''): boolean {
  return ENDINGS.includes(label)
}
