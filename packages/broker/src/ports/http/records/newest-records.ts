/**
 * `last=N`: the newest records of all partitions together, by time of append, like `{ last: N }` of the SDK. Finds
 * their first offsets by asking the leaders for offsets at times, without reading older records.
 */
import { controlPage, LogService, type PartitionOffsets } from '@millrace/proto'
import { type ControlPage, newestData } from '@millrace/record'
import { wallMs } from '@millrace/record/real-timers'
import type { TopicInfo } from '@millrace/topics'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'
import type { OpenRead, ReadEvent } from '../../../core/read/read-event.ts'
import { cutAt, endAfter } from '../../../core/read/read-event.ts'
import type { ReadQuery } from '../read-request.ts'

interface Target {
  readonly context: BrokerContext
  readonly topic: TopicInfo
  readonly signal: AbortSignal
}

/**
 * Replaces `last` of a query by start offsets. Returns a query without `last` unchanged.
 *
 * @throws MillraceError NO_LEADER and other errors of `ListOffsets`
 */
export async function fromNewest<Q extends ReadQuery>({ context, topic, signal }: Target, query: Q): Promise<Q> {
  const { last, live, withControl } = query
  if (last === undefined) return query
  const ask = async (time?: number): Promise<readonly PartitionOffsets[]> => {
    const request = {
      topic: topic.name,
      partitions: [...query.partitions],
      ...(time !== undefined && { time: BigInt(time) }),
    }
    return (await context.call(LogService.method.listOffsets, request, { signal })).partitions
  }
  const ranges = (await ask()).map(({ partition, logStartOffset, highWatermark, mayHaveControl }) => ({
    partition,
    first: Number(logStartOffset),
    end: Number(highWatermark),
    mayHaveControl,
  }))
  const offsetsAt = async (timeMs: number) => (await ask(timeMs)).map(({ timeOffset }) => Number(timeOffset))
  const controlIn = async (partition: number, from: number, end: number): Promise<ControlPage> => {
    const request = { topic: topic.name, partitions: [partition], controlFrom: BigInt(from), controlEnd: BigInt(end) }
    const { partitions } = await context.call(LogService.method.listOffsets, request, { signal })
    const page = controlPage(partitions[0]!, end)
    return withControl ? { ...page, offsets: [] } : page
  }
  const starts = await newestData(ranges, last, { offsetsAt, controlIn }, wallMs())
  const startOf = new Map(ranges.map(({ partition }, i) => [partition, starts[i]!]))
  const ends = live ? undefined : new Map(ranges.map(({ partition, end }) => [partition, end]))
  return { ...query, from: partition => ({ type: 'offset', offset: startOf.get(partition)! }), ends }
}

/**
 * Ends a `last=N` read at an offset, excluding records appended after the newest N were determined. If compaction
 * removes unread records, the read extends to the records that supersede them.
 */
export function endingAt(read: OpenRead, end: number): OpenRead {
  return { ...read, highWatermark: end, events: until(read, end) }
}

/** Yields a read's events up to `firstEnd`, a former high watermark and therefore a batch boundary. */
async function* until({ events, startOffset }: OpenRead, firstEnd: number): AsyncGenerator<ReadEvent> {
  let end = firstEnd
  for await (const event of events) {
    if (event.type === 'idle') {
      yield event
      continue
    }
    // If compaction has removed requested records, extend the read to the newer records of their keys. An empty
    // requested range is never extended.
    if (startOffset < firstEnd) end = endAfter(event, end)
    const wanted = cutAt(event, end)
    if (wanted.type === 'records' || wanted.frames.length > 0) yield wanted
    if (event.nextOffset >= end) return
  }
}
