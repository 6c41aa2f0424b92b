/** Converts batches and their responses to and from protobuf messages. */
import { create, type MessageInitShape } from '@bufbuild/protobuf'
import {
  type Appended,
  type AppendResult,
  type AppendStreamRequest,
  AppendStreamRequestSchema,
  type ExpectationSchema,
  type KeyConditionSchema,
  type KnownRecord,
  type ProducerPositionSchema,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { Answer } from '../lane/answer.ts'
import { detailFailure, errorFailure } from './append-failure.ts'
import type { BatchCondition, BatchRequest, PartitionExpectation } from './append-link.ts'

export function streamRequest(id: number, request: BatchRequest): AppendStreamRequest {
  const expect = wireExpectation(request.expect)
  return create(AppendStreamRequestSchema, {
    id: BigInt(id),
    topic: request.topic,
    topicId: BigInt(request.topicId),
    partition: request.partition,
    producer: wireProducer(request),
    ...(expect === undefined ? {} : { expect }),
    keyConditions: request.conditions.map(wireCondition),
    payloadCrc: request.crc,
    count: request.count,
    codec: request.codec,
    recordSet: request.bytes,
  })
}

export function wireProducer(request: BatchRequest): MessageInitShape<typeof ProducerPositionSchema> {
  const { producerId, epoch, sequence, retry } = request
  return { id: producerId, epoch, sequence, retry, splitsBatches: true }
}

export function wireExpectation(
  expect: PartitionExpectation | undefined,
): MessageInitShape<typeof ExpectationSchema> | undefined {
  return expect && { condition: { case: 'partitionOffset', value: BigInt(expect.partitionOffset) } }
}

export function wireCondition({
  record,
  count,
  after,
  timeline,
  timestamp,
}: BatchCondition): MessageInitShape<typeof KeyConditionSchema> {
  return after < 0
    ? { record, count }
    : {
        record,
        count,
        after: BigInt(after),
        ...(timeline !== undefined && { timeline }),
        ...(timestamp !== undefined && { timestamp: BigInt(timestamp) }),
      }
}

export function answerOf({ result }: AppendResult): Answer {
  if (result.case === 'appended') return storedAnswer(result.value)
  if (result.case === 'error') return detailFailure(result.value)
  return errorFailure(new MillraceError('INTERNAL', 'the broker returned no result for a batch'))
}

export function storedAnswer(appended: Appended): Answer {
  const { baseOffset, timestamp, known, dueTimes } = appended
  return {
    ok: true,
    baseOffset: Number(baseOffset),
    timestamp: Number(timestamp),
    ...(known.length > 0 && { known: known.map(knownRecord) }),
    ...(dueTimes.length > 0 && { dueTimes: dueTimes.map(Number) }),
  }
}

function knownRecord({ record, partition, offset, timestamp }: KnownRecord) {
  const position = { record, offset: Number(offset), timestamp: Number(timestamp) }
  return partition === undefined ? position : { ...position, partition }
}
