/** Appends and reads of the LogService: converts between messages and calls of append/ and read/. */
import { create } from '@bufbuild/protobuf'
import type { HandlerContext } from '@connectrpc/connect'
import {
  type AppendRequest,
  type AppendResponse,
  AppendResponseSchema,
  type AppendStreamRequest,
  type AppendStreamResponse,
  decodeHeaders,
  type PlainRecord,
  type ReadRequest,
  type ReadResponse,
} from '@millrace/proto'
import { MillraceError, type RecordInput } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { TopicInfo } from '@millrace/topics'
import type { CallAccess } from '../../access/call-access.ts'
import { mapped, runSliced } from '../../base/slicing/run-sliced.ts'
import { type AppendCall, appendToLeader } from '../../core/append/append-router.ts'
import { AppendStream, type IncomingAppend } from '../../core/append/append-stream.ts'
import { appendedMessage } from '../../core/append/appended-message.ts'
import { checkBatch } from '../../core/append/partition-append.ts'
import { appendPlain, type PartitionAppended, type RoundRobin } from '../../core/append/plain-append.ts'
import { findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { FORWARDED_HEADER } from '../../core/cluster/node-directory.ts'
import { copiedBatchBytesMax } from '../../core/read/read-buffer.ts'
import { readResponse, readStream } from '../../core/read/read-stream.ts'

/**
 * Marks requests as not owning their memory: connect-es decodes them as views of buffers that may hold other messages.
 */
async function* withSharedMemory(requests: AsyncIterable<AppendStreamRequest>): AsyncGenerator<IncomingAppend> {
  for await (const request of requests) yield { request, owned: false }
}

export function appendStream(
  context: BrokerContext,
  requests: AsyncIterable<AppendStreamRequest>,
  signal: AbortSignal,
  access: CallAccess,
): AsyncIterable<AppendStreamResponse> {
  return new AppendStream(context, signal, access).run(withSharedMemory(requests))
}

export async function* read(
  context: BrokerContext,
  request: ReadRequest,
  signal: AbortSignal,
  { held }: CallAccess,
): AsyncGenerator<ReadResponse> {
  const call = { signal, held, batchBytesMax: copiedBatchBytesMax(context.settings.limits), sentAs: 'copied' } as const
  for await (const message of readStream(context, request, call)) yield readResponse(message)
}

/** Whether another node forwarded this call. */
export function isForwarded(call: HandlerContext): boolean {
  return call.requestHeader.has(FORWARDED_HEADER)
}

/** @param roundRobin shared with the HTTP routes, so that records without a key are spread evenly over both */
export async function append(
  context: BrokerContext,
  roundRobin: RoundRobin,
  request: AppendRequest,
  handler: HandlerContext,
): Promise<AppendResponse> {
  const { appendTimeoutMs } = context.settings
  const timeoutMs = request.timeoutMs === 0 ? appendTimeoutMs : Math.min(request.timeoutMs, appendTimeoutMs)
  const call: AppendCall = {
    forwarded: isForwarded(handler),
    deadline: performance.now() + timeoutMs,
    signal: handler.signal,
    topicId: request.topicId,
  }
  const topic = await findTopic(context, request.topic, request.topicId, request.partition)
  const appended = await appendBody(context, roundRobin, topic, request, call)
  return create(AppendResponseSchema, {
    appended: appended.map(result => appendedMessage(result.partition, result)),
  })
}

async function appendBody(
  context: BrokerContext,
  roundRobin: RoundRobin,
  topic: TopicInfo,
  request: AppendRequest,
  call: AppendCall,
): Promise<readonly PartitionAppended[]> {
  const { body, partition, producer, expect, keyConditions } = request
  switch (body.case) {
    case 'records': {
      const records = await runSliced(mapped(body.value.records, plainRecord))
      return appendPlain(context, roundRobin, topic, { records, partition, producer, expect, keyConditions }, call)
    }
    case 'recordSet': {
      if (partition === undefined) {
        throw new MillraceError(
          'INVALID_ARGUMENT',
          'partition: must be set with record_set, whose keys are not decoded',
        )
      }
      const batch = checkBatch({ payload: body.value, producer, expect, keyConditions, forwarded: call.forwarded })
      return [{ partition, ...(await appendToLeader(context, topic, partition, batch, call)) }]
    }
    case undefined:
      throw new MillraceError('INVALID_ARGUMENT', 'body: set record_set or records')
  }
}

function plainRecord(record: PlainRecord): RecordInput {
  return {
    key: record.key ?? null,
    value: record.value ?? null,
    contentType: record.contentType,
    createTime: record.createTime === 0n ? Date.now() : Number(record.createTime),
    headers: decodeHeaders(record),
  }
}
