/**
 * A position in several partitions as text, `0:13,1:5,2:9`: the next offset of each partition. Used for the parameter
 * `from` and for event ids, which also contain the id of their topic, like positions of the SDK. Where the stream has a
 * limit, `,left:3` says how many records it may still send.
 */
import { splitTopicId, timelineAt, timelinesIn, timelinesOf, withTimelines, withTopicId } from '@millrace/record'
import { JOBS_LEVEL, type TopicInfo } from '@millrace/topics'

export type PositionVector = ReadonlyMap<number, number>

export interface ParsedPositions {
  readonly offsets: PositionVector
  /** Id of the topic that they belong to; 0 if the text has none. */
  readonly topicId: number
  /** By partition. Empty if the text has no topic id. */
  readonly timelines: ReadonlyMap<number, number>
  /** Of an event stream with a limit: how many records may follow. */
  readonly left: number | undefined
}

/**
 * From this feature level on, all nodes accept topic ids in any form. Nodes of the first release accept digits only.
 */
const ANY_FORM_LEVEL = 2

/**
 * @param topic undefined for a position that counts in any topic of the name
 * @param featureLevel of the cluster; below 2, a topic id that does not fit into the digits is left out
 * @param left `Infinity` for a stream without a limit. Left out while there may be nodes that do not know it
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

/** Undefined where the text has another form. */
export function parsePositions(text: string): ParsedPositions | undefined {
  const { position, topicId } = splitTopicId(text)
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
