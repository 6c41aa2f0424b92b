/** Fetches individual records from their partitions' leaders, for the console. */
import type { ConsoleService } from '@millrace/proto'
import { FrameRecords } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import { renderRecord } from '../../base/text/record-line.ts'
import { checkPartition, findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { PartitionMethod } from '../../core/cluster/node-call.ts'
import { foundRecord, type PlacedData } from './found-record.ts'

/** @throws MillraceError UNKNOWN_TOPIC, TOPIC_REPLACED, UNKNOWN_PARTITION, INVALID_ARGUMENT */
export const getRecords: PartitionMethod<typeof ConsoleService.method.getRecords> = {
  split: async (context, request) => {
    const highest = Math.max(0, ...request.records.map(({ partition }) => partition))
    const topic = await findTopic(context, request.topic, request.topicId, highest)
    for (const { partition } of request.records) checkPartition(topic, partition)
    const byPartition = Map.groupBy(request.records, ({ partition }) => partition)
    return {
      topic,
      requests: new Map([...byPartition].map(([partition, records]) => [partition, { ...request, records }])),
    }
  },
  handle: async (_context, partition, { records, valueBytesMax, asLines }) => {
    const found = await Promise.all(records.map(({ offset }) => recordAt(partition, Number(offset))))
    const there = found.filter(record => record !== undefined)
    if (asLines)
      return {
        lines: there.map(({ offset, timestamp, data }) =>
          renderRecord({ topic: partition.topic, partition: partition.partition, offset, timestamp, record: data }),
        ),
      }
    return { records: there.map(record => foundRecord(record, valueBytesMax || Number.POSITIVE_INFINITY)) }
  },
  join: answers => ({
    records: answers.flatMap(({ records }) => records ?? []),
    lines: answers.flatMap(({ lines }) => lines ?? []),
  }),
}

async function recordAt(partition: Partition, offset: number): Promise<PlacedData | undefined> {
  if (offset < partition.core.logStartOffset || offset >= partition.core.highWatermark) return undefined
  const { frames } = await partition.core.read(offset, 1)
  const records = new FrameRecords(frames[0]!)
  const i = records.indexOf(offset)
  if (i < 0) return undefined
  const { set } = records
  return {
    partition: partition.partition,
    offset,
    timestamp: records.timestamp(i),
    data: set.record(i),
    isInStream: set.index.hasStreams,
  }
}
