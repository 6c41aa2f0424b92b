/**
 * Offsets of the Durable Streams protocol. `GGGGIIIIIIIIIIII_OOOOOOOOOOOOOOOO` consists of a fork counter (the
 * generation), the stream id, and the offset of a record in its partition. A fork has a higher generation than all that
 * it inherits, so the offsets of one stream sort as texts. The id distinguishes them from those of other streams. The
 * offset of a record that was appended after a restore also ends with `_` and its timeline.
 *
 * Newer streams have ids of 13 digits instead of 12, and their offsets always have that third part. The protocol's Yjs
 * server adds 1 to an offset that has two parts, which would skip a record.
 */
import { FIRST_TIMELINE, MillraceError } from '@millrace/record'

/** The position after a record in a stream. */
export interface StreamPlace {
  readonly generation: number
  readonly id: number
  readonly offset: number
  /** The timeline of the offset. Present only in a stream position supplied by a client. */
  readonly timeline?: number
}

export type ReadStart = StreamPlace | 'beginning' | 'now'

export const STREAM_ID_MAX = 9_999_999_999_999
export const WIDE_ID_MIN = 1_000_000_000_000
const WIDE_IDS_LEVEL = 17

/** The id of a new stream. @param random a uniform whole number of 48 bits */
export function newStreamId(random: number, featureLevel: number): number {
  const [min, max] = featureLevel < WIDE_IDS_LEVEL ? [1, WIDE_ID_MIN - 1] : [WIDE_ID_MIN, STREAM_ID_MAX]
  return min + (random % (max - min + 1))
}

/** @param timeline partition leaders omit it; the node that responds to the client adds it */
export function streamOffset(
  { generation, id }: Pick<StreamPlace, 'generation' | 'id'>,
  offset: number,
  timeline: number = FIRST_TIMELINE,
): string {
  const text = `${String(generation).padStart(4, '0')}${String(id).padStart(12, '0')}_${String(offset).padStart(16, '0')}`
  return timeline === FIRST_TIMELINE && id < WIDE_ID_MIN ? text : `${text}_${timeline}`
}

/** @throws MillraceError INVALID_ARGUMENT if the offset is malformed */
export function parseStreamOffset(text: string): ReadStart {
  if (text === 'now') return 'now'
  // Clients use the offset of zeroes for the beginning of any stream.
  if (text === '-1' || /^0+_0+$/.test(text)) return 'beginning'
  const [, generation, id, offset, timeline = '0'] =
    /^(\d{4})([1-9]?\d{12})_(\d{16})(?:_(0|[1-9]\d{0,9}))?$/.exec(text) ?? []
  if (Number.isSafeInteger(Number(offset)))
    return { generation: Number(generation), id: Number(id), offset: Number(offset), timeline: Number(timeline) }
  const message = `offset ${JSON.stringify(text.slice(0, 64))} is not valid: use one that a node has given for this stream, -1 for its beginning, or now`
  throw new MillraceError('INVALID_ARGUMENT', message)
}

export function foreignOffset(name: string, place: StreamPlace): MillraceError {
  const message = `offset ${streamOffset(place, place.offset, place.timeline)} is not in stream ${name}: it belongs to another stream, to an earlier one with this name, or to data that a restore has lost. Read from -1 to get all that it holds`
  return new MillraceError('INVALID_ARGUMENT', message, { details: { stream: name } })
}
