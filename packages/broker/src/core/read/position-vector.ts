/**
 * Text form of a multi-partition position, `0:13,1:5,2:9`: the next offset of each partition. Used for the `from`
 * parameter and for SSE event ids, which also embed the topic id, like SDK positions. With a record limit, `,left:3`
 * gives the number of records remaining.
 */
import { splitTopicId, timelineAt, timelinesIn, timelinesOf, withTimelines, withTopicId } from '@millrace/record'
import { JOBS_LEVEL, type TopicInfo } from '@millrace/topics'

export type PositionVector = ReadonlyMap<number, number>

export interface ParsedPositions {
  readonly offsets: PositionVector
  /** Id of the topic that the offsets belong to; 0 if the position string has none. */
  readonly topicId: number
  /** Timeline id by partition. Empty if the position string has no topic id. */
  readonly timelines: ReadonlyMap<number, number>
  /** Records remaining in an event stream with a record limit. */
  readonly left: number | undefined
}

/**
 * Feature level from which all nodes parse every encoding of a topic id in a position. The first release parses only
 * the numeric one.
 */
const ANY_FORM_LEVEL = 2

/**
 * Encodes a reader's offset in each partition as a string from which the read can resume.
 *
 * @param topic undefined for a position that is valid in any topic of this name
 * @param featureLevel the cluster's level; below 2, a topic id that does not fit the numeric encoding is omitted
 * @param left how many more records the read may return, or `Infinity`; encoded only once all nodes can parse it
 */
export function formatPositions(
  positions: PositionVector,
  topic: TopicInfo | undefined,
  featureLevel: number,
  left: number = Number.POSITIVE_INFINITY,
): string {
  const sorted = [...positions].toSorted(([a], [b]) => a - b)
  const plain = sorted.map(([partition, offset]) => `${partition}:${offset}`).join(',')
  const timelines =
    topic?.timelines && sorted.map(([partition, offset]) => timelineAt(timelinesOf(topic, partition), offset))
  const full = withTimelines(withTopicId(plain, topic?.id ?? 0), timelines ?? [])
  const position = featureLevel < ANY_FORM_LEVEL && full.includes('topic') ? plain : full
  return featureLevel < JOBS_LEVEL || left === Number.POSITIVE_INFINITY ? position : `${position},left:${left}`
}

/** Parses a reader's position, a list of `partition:offset` pairs. Returns undefined if it is malformed. */
export function parsePositions(text: string): ParsedPositions | undefined {
  const { position, topicId } = splitTopicId(text)
  if (!Number.isSafeInteger(topicId)) return undefined
  const offsets = new Map<number, number>()
  for (const part of position.split(',')) {
    const match = /^(\d{1,5}):(\d{1,16})$/.exec(part)
    if (match === null) return undefined
    const [partition, offset] = [Number(match[1]), Number(match[2])]
    if (offsets.has(partition) || !Number.isSafeInteger(offset)) return undefined
    offsets.set(partition, offset)
  }
  const left = /,left:(\d{1,16})$/.exec(text)?.[1]
  const partitions = [...offsets.keys()]
  const timelines = new Map(timelinesIn(text).map((id, i) => [partitions[i]!, id]))
  return { offsets, topicId, timelines, left: left === undefined ? undefined : Number(left) }
}
