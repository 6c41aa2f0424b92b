/** Parses the parameters of a GET of records. */
import { MillraceError } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import { parseTime } from '../../base/text/time.ts'
import { checkKey } from '../../core/catalogue/keyed-topic.ts'
import { checkPartition, topicReplaced } from '../../core/catalogue/topic-lookup.ts'
import { type ParsedPositions, parsePositions } from '../../core/read/position-vector.ts'
import type { StartPosition } from '../../core/read/start-position.ts'
import { booleanParameter, numberParameter, parseQuery, type Query, wantsControl, withPlus } from './query.ts'

export interface ReadQuery {
  readonly partitions: readonly number[]
  /** Restricts the read to this key. */
  readonly key: Uint8Array | undefined
  /** Start position of each partition. */
  readonly from: (partition: number) => StartPosition
  readonly live: boolean
  readonly max: number
  /** Whether control records of streams are sent, and count for `max` and `last`. */
  readonly withControl: boolean
  /** Number of newest records to begin with, instead of `from`. */
  readonly last: number | undefined
  /** End offset of each partition. Default: its high watermark when it is opened. Live reads have no end. */
  readonly ends?: ReadonlyMap<number, number> | undefined
}

const PARAMETERS: readonly string[] = ['from', 'last', 'partition', 'key', 'live', 'max', 'streams']

/** The topic id and partition that a read request expects to exist. */
export interface RequestedTopic {
  /** The topic id embedded in the start position; 0 if there is none. */
  readonly id: bigint
  /** The highest partition that the request names, or `all` if it reads every partition. */
  readonly highestPartition: number | 'all'
}

export function requestedTopic(text: string, lastEventId: string | undefined): RequestedTopic {
  const query = parseQuery(text, PARAMETERS)
  const { topicId = 0, offsets } = parsePositions(lastEventId ?? query.from ?? '') ?? {}
  const partition = numberParameter(query, 'partition')
  const highestPartition = partition === undefined ? 'all' : Math.max(partition, ...(offsets?.keys() ?? []))
  return { id: BigInt(topicId), highestPartition }
}

/**
 * @param lastEventId last event id of a client that reconnects; takes precedence over `from`
 * @throws MillraceError INVALID_ARGUMENT, UNKNOWN_PARTITION, TOPIC_REPLACED
 */
export function readQuery(topic: TopicInfo, text: string, lastEventId: string | undefined): ReadQuery {
  const query = parseQuery(text, PARAMETERS)
  const partition = numberParameter(query, 'partition')
  if (partition !== undefined) checkPartition(topic, partition)
  const all = topic.partitions.map(entry => entry.partition)
  const live = booleanParameter(query, 'live')
  const key = query.key === undefined ? undefined : new TextEncoder().encode(query.key)
  if (key !== undefined) checkKey(key)
  return {
    partitions: partition === undefined ? all : [partition],
    key,
    from: startOf(topic, query, partition, live, lastEventId),
    live,
    max: numberParameter(query, 'max') ?? Number.POSITIVE_INFINITY,
    withControl: wantsControl(query),
    last: lastEventId === undefined ? lastOf(query) : undefined,
  }
}

function lastOf(query: Query): number | undefined {
  const last = numberParameter(query, 'last')
  if (last === undefined) return undefined
  if (last === 0) throw new MillraceError('INVALID_ARGUMENT', 'parameter last: must be at least 1')
  if (query.key !== undefined) {
    const message = 'parameters key and last: a key is read from a position on; …/latest?key= has its newest record'
    throw new MillraceError('INVALID_ARGUMENT', message)
  }
  if (query.from === undefined) return last
  throw new MillraceError('INVALID_ARGUMENT', 'parameters from and last: both say where to begin; use one')
}

function startOf(
  topic: TopicInfo,
  query: Query,
  partition: number | undefined,
  live: boolean,
  lastEventId: string | undefined,
): (partition: number) => StartPosition {
  const text = lastEventId ?? query.from ?? (live ? 'latest' : 'earliest')
  if (text === 'earliest' || text === 'latest') return () => ({ type: text })
  if (/^\d{1,16}$/.test(text)) {
    if (partition === undefined && topic.partitions.length > 1) {
      throw new MillraceError(
        'INVALID_ARGUMENT',
        `parameter from: an offset needs a partition; topic ${topic.name} has ${topic.partitions.length}. Add partition=, or give one offset per partition as 0:12,1:7`,
      )
    }
    const offset = Number(text)
    if (Number.isSafeInteger(offset)) return () => ({ type: 'offset', offset })
  }
  const positions = parsePositions(text)
  if (positions !== undefined) return fromVector(topic, positions, lastEventId !== undefined)
  const timeMs = parseTime(withPlus(text))
  if (timeMs !== undefined && timeMs >= 0) return () => ({ type: 'time', timeMs })
  const where = lastEventId === undefined ? 'parameter from' : 'header Last-Event-ID'
  throw new MillraceError(
    'INVALID_ARGUMENT',
    `${where}: ${JSON.stringify(text)} is none of earliest, latest, an offset, offsets as 0:12,1:7, a time such as 2026-01-31T12:00:00Z`,
  )
}

/**
 * Converts a reader's per-partition offsets to start positions. Partitions without an offset begin at their log start.
 */
function fromVector(
  topic: TopicInfo,
  { offsets, timelines }: ParsedPositions,
  isEventId: boolean,
): (partition: number) => StartPosition {
  for (const partition of offsets.keys()) {
    // A topic never loses partitions, so an event id that names a nonexistent partition belongs to an earlier topic of
    // this name.
    if (isEventId && partition >= topic.partitions.length) throw topicReplaced(topic.name, { id: 0, now: topic.id })
    checkPartition(topic, partition)
  }
  return partition => {
    const offset = offsets.get(partition)
    return offset === undefined ? { type: 'earliest' } : { type: 'offset', offset, timeline: timelines.get(partition) }
  }
}
