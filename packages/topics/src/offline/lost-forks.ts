/**
 * Finds forked streams that inherit records beyond the end of their source's partition, in a backup or on a surviving
 * node.
 */
import { type Frame, FrameKind, keyHash, partitionOf } from '@millrace/record'
import { controlRecordsIn } from '../features/streams/control-records.ts'
import type { StreamPart } from '../features/streams/stream-state.ts'

/** Reads of the inherited part of this fork fail with STREAM_GONE. */
export interface LostFork {
  readonly topic: string
  readonly stream: string
  /** The stream whose records are missing. */
  readonly source: string
}

export interface TopicEnds {
  readonly topic: string
  /** The next offset of each partition. */
  readonly ends: readonly number[]
}

export function lostForksIn(frame: Frame, { topic, ends }: TopicEnds): LostFork[] {
  if (frame.header.kind !== FrameKind.records || ends.length < 2) return []
  const isLost = ({ name, created, end }: StreamPart): boolean =>
    end > created && end >= ends[partitionOf(keyHash(Buffer.from(name)), ends.length)]!
  return controlRecordsIn(frame).flatMap(({ name, note }) => {
    const source = note.origin?.parts.find(isLost)?.name
    return source === undefined ? [] : { topic, stream: name, source }
  })
}
