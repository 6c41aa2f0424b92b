/**
 * Reader positions with the id of their topic. A position such as `0:13,1:5` contains partitions and next offsets. It
 * needs the topic's id because a topic can be deleted and another one created with the same name, where the old offsets
 * mean nothing.
 *
 * Older SDKs and nodes accept only numbers, and only existing partitions, but they ignore leading zeroes. So the id is
 * encoded in the numbers of leading zeroes: a number with `d` digits in a field of `w` digits can have 0 to `w - d` of
 * them, which represents one digit of the id in base `w - d + 1`. An id that does not fit (a high id with only one
 * partition) is added as a separate item, `topic:1234`, which older versions refuse by name.
 *
 * After a restore, a further item has the timeline of each partition, in their order: `timeline:1z9x4k..0`. An empty or missing
 * element repeats the one before it. Without this item, all are in the first timeline.
 */
import { FIRST_TIMELINE } from './timeline.ts'

/** Matches a partition number with its colon, or an offset, in a reader position such as `0:13,1:5`. */
const NUMBER = /(\d+)(:?)/g
const PARTITION_DIGITS = 4
const OFFSET_DIGITS = 16
/**
 * Matches the event id suffix that says how many records the event stream may still send. It is not part of the
 * position.
 */
const LEFT = /,left:\d{1,16}$/
const NAMED_ID = /,topic:(\d{1,16})$/
const TIMELINES = /,timeline:([0-9a-z][0-9a-z.]*)$/

/**
 * Embeds a topic id in a reader position.
 * @param position non-empty and without leading zeroes
 */
export function withTopicId(position: string, topicId: number): string {
  let rest = topicId
  const padded = position.replace(NUMBER, (number, digits: string, colon: string) => {
    const base = baseOf(digits, colon)
    const zeros = rest % base
    rest = Math.floor(rest / base)
    return '0'.repeat(zeros) + number
  })
  return rest === 0 ? padded : `${position},topic:${topicId}`
}

/**
 * Appends timeline ids to a reader position.
 * @param timelines one per partition, in the position's order
 */
export function withTimelines(position: string, timelines: readonly number[]): string {
  if (timelines.every(id => id === FIRST_TIMELINE)) return position
  const changes = timelines.map((id, i) => (id === timelines[i - 1] ? '' : id.toString(36)))
  return `${position},timeline:${changes.slice(0, changes.findLastIndex(Boolean) + 1).join('.')}`
}

/**
 * The timeline of each partition of a reader position, in order. Empty for a position without a topic id, which may be
 * hand-written and refers to the records that have those offsets now.
 */
export function timelinesIn(text: string): readonly number[] {
  const { position, topicId } = splitTopicId(text)
  if (topicId === 0) return []
  const changes = TIMELINES.exec(text.replace(LEFT, ''))?.[1]?.split('.') ?? []
  let id = FIRST_TIMELINE
  return position.split(',').map((_, i) => {
    // Clamp an invalid timeline id to 32 bits, so that it can be sent in a request and refused by the node.
    if (changes[i]) id = Math.min(Number.parseInt(changes[i], 36), 0xffff_ffff)
    return id
  })
}

/**
 * Separates a position from its topic id and timelines. `topicId` is 0 if there is none, because an older version or a person wrote
 * the position.
 */
export function splitTopicId(text: string): { readonly position: string; readonly topicId: number } {
  const position = text.replace(LEFT, '').replace(TIMELINES, '')
  const named = NAMED_ID.exec(position)
  if (named !== null) return { position: position.slice(0, named.index), topicId: Number(named[1]) }
  let topicId = 0
  let factor = 1
  const plain = position.replace(NUMBER, (_, padded: string, colon: string) => {
    const digits = padded.replace(/^0+(?=\d)/, '')
    const zeros = padded.length - digits.length
    if (zeros > 0) topicId += zeros * factor
    factor *= baseOf(digits, colon)
    return digits + colon
  })
  return { position: plain, topicId }
}

function baseOf(digits: string, colon: string): number {
  return Math.max(1, (colon === '' ? OFFSET_DIGITS : PARTITION_DIGITS) - digits.length + 1)
}
