/**
 * Scans a partition's log backwards for the records that created streams. Decodes only keys and metadata, and reads a
 * bounded number of bytes per call.
 */
import { create } from '@bufbuild/protobuf'
import {
  type FindCreationsRequest,
  type PartitionCreations,
  PartitionCreationsSchema,
  type StreamCreation,
  StreamCreationSchema,
  type StreamService,
} from '@millrace/proto'
import { type Frame, FrameRecords, MillraceError, timestampAt } from '@millrace/record'
import { decodeStreamState, type Partition, type ReadResult } from '@millrace/topics'
import { mapConcurrently } from '../../base/support/map-concurrently.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import { checkPartition, findTopic } from '../../core/catalogue/topic-lookup.ts'
import { confirmLeaderships } from '../../core/cluster/leader-confirmation.ts'
import type { PerLeaderRead } from '../../core/cluster/node-call.ts'

const CONCURRENT_PARTITIONS = 4
const READ_BYTES_MAX = 262_144
const FIRST_WINDOW_RECORDS = 256
/**
 * Fraction of the read size limit that each scanned offset range aims to fill, so that it usually fits one read despite
 * varying record sizes.
 */
const WINDOW_SHARE = 0.75

export const findCreations: PerLeaderRead<typeof StreamService.method.findCreations> = {
  split: async (context, request) => {
    const partitions = request.ends.map(({ partition }) => partition)
    const topic = await findTopic(context, request.topic, request.topicId, Math.max(0, ...partitions))
    for (const partition of partitions) checkPartition(topic, partition)
    if (partitions.length === 0 || request.creationsMax === 0 || request.bytesMax === 0)
      throw new MillraceError('INVALID_ARGUMENT', 'ends, creations_max and bytes_max: none may be empty or 0')
    return {
      topic,
      partitions,
      requestFor: some => ({ ...request, ends: request.ends.filter(({ partition }) => some.includes(partition)) }),
    }
  },
  handle: async (_context, partitions, request) => {
    const ends = new Map(request.ends.map(({ partition, end }) => [partition, end]))
    // Only the first page of a stream listing depends on the current high watermark and needs a read barrier.
    if (request.ends.some(({ end }) => end === undefined)) await confirmLeaderships(partitions)
    const found = await mapConcurrently(partitions, CONCURRENT_PARTITIONS, partition =>
      creationsBelow(partition, Number(ends.get(partition.partition) ?? partition.core.highWatermark), request),
    )
    return { partitions: [...found] }
  },
  join: answers => ({ partitions: answers.flatMap(({ partitions }) => partitions ?? []) }),
}

type ScannedPartition = Pick<Partition, 'partition' | 'core' | 'losses'>
type Search = Pick<FindCreationsRequest, 'prefix' | 'since' | 'creationsMax' | 'bytesMax'>

/**
 * Finds stream creation records, newest first. The log reads only forwards, so this scans offset ranges from newest to
 * oldest. A range too large for one read is narrowed to its later part. Every call completes at least one range.
 */
export async function creationsBelow(
  partition: ScannedPartition,
  below: number,
  { prefix, since, creationsMax, bytesMax }: Search,
): Promise<PartitionCreations> {
  const wanted = since === undefined ? 0 : await partition.core.offsetAtTime(Number(since))
  const first = (): number => Math.max(wanted, partition.core.logStartOffset)
  const prefixBytes = Buffer.from(prefix)
  const readBytes = Math.min(bytesMax, READ_BYTES_MAX)
  const creations: StreamCreation[] = []
  let end = Math.min(below, partition.core.highWatermark)
  let endTime: number | undefined
  let length = FIRST_WINDOW_RECORDS
  for (let bytes = 0; end > first() && creations.length < creationsMax; ) {
    if (bytes >= bytesMax && endTime !== undefined) break
    const start = Math.max(first(), end - length)
    const read = await readUnlessRemoved(partition, start, readBytes)
    if ('goneFrom' in read) {
      if (read.nextOffset < end) length = end - read.nextOffset
      else end = read.goneFrom
      continue
    }
    const { frames, nextOffset } = read
    const { baseOffset } = frames[0]!.header
    const frameBytes = frames.reduce((sum, frame) => sum + frame.bytes.length, 0)
    bytes += frameBytes
    length = Math.ceil((WINDOW_SHARE * readBytes * (nextOffset - baseOffset)) / frameBytes)
    if (nextOffset < end) {
      length = Math.min(length, Math.ceil((end - start) / 2))
      continue
    }
    for (const frame of frames.toReversed()) {
      if (frame.header.baseOffset >= end) continue
      await yieldIfDue()
      creations.push(...creationsIn(frame, first(), end, prefixBytes))
      if (creations.length >= creationsMax) break
    }
    const last = creations[creationsMax - 1]
    end = Number(last?.offset ?? baseOffset)
    endTime = Number(last?.timestamp ?? timestampAt(frames[0]!, baseOffset))
  }
  return create(PartitionCreationsSchema, {
    partition: partition.partition,
    creations: creations.slice(0, creationsMax),
    first: BigInt(first()),
    end: BigInt(Math.max(first(), end)),
    endTime: BigInt(endTime ?? 0),
    isIncomplete: partition.core.logStartOffset > 0 && wanted <= partition.core.logStartOffset,
  })
}

/** Reads frames, or returns the missing range if the offset was just trimmed or was abandoned after damage. */
async function readUnlessRemoved(
  partition: ScannedPartition,
  offset: number,
  bytesMax: number,
): Promise<ReadResult | { readonly goneFrom: number; readonly nextOffset: number }> {
  try {
    return await partition.core.read(offset, bytesMax)
  } catch (error) {
    if (!(error instanceof MillraceError)) throw error
    const { code, details } = error
    if (code === 'OFFSET_OUT_OF_RANGE' && offset < partition.core.logStartOffset)
      return { goneFrom: 0, nextOffset: partition.core.logStartOffset }
    if (code === 'RANGE_DAMAGED' && (await partition.losses.isGivenUp(offset)))
      return { goneFrom: Number(details.firstOffset), nextOffset: Number(details.nextOffset) }
    throw error
  }
}

/** Yields a frame's stream creations in the offset range [first, end), newest first. */
function* creationsIn(frame: Frame, first: number, end: number, prefix: Buffer): Generator<StreamCreation> {
  const { timestamp } = frame.header
  const records = new FrameRecords(frame)
  if (records.count === 0 || !records.set.index.hasStreams) return
  const { index } = records.set
  for (let i = records.indexFrom(end) - 1, oldest = records.indexFrom(first); i >= oldest; i--) {
    const offset = records.offset(i)
    if (!index.isControl(i)) continue
    const key = index.key(i)!
    if (!prefix.equals(key.subarray(0, prefix.length))) continue
    const { id, previous } = decodeStreamState(index.streamState(i)!, offset, true)
    if (previous !== offset) continue
    const name = Buffer.from(key).toString()
    yield create(StreamCreationSchema, { name, id: BigInt(id), offset: BigInt(offset), timestamp: BigInt(timestamp) })
  }
}
