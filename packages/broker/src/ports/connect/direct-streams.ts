/**
 * Serves the streams that carry records directly on node:http2. The
 * bytes are those of the Connect protocol, but messages pass fewer layers, and Read and Consume send frames as they were stored. Handles
 * Connect with binary messages over HTTP/2 only; gRPC, gRPC-Web, JSON, HTTP/1.1, compression and timeouts are left to
 * connect-es.
 */
import type { ServerHttp2Stream } from 'node:http2'
import { create, type DescMessage, type DescMethod, type MessageShape, toBinary } from '@bufbuild/protobuf'
import { Code, ConnectError } from '@connectrpc/connect'
import { endStreamToJson } from '@connectrpc/connect/protocol-connect'
import {
  type Envelope,
  EnvelopeFlag,
  EnvelopeTooLongError,
  type HeldMessages,
  IncompleteMessageError,
  MessageReader,
  MessageWriter,
} from '@millrace/connect-stream'
import {
  AppendStreamResponseSchema,
  GroupService,
  LogService,
  ReadPartitionsResponseSchema,
  RunStepsResponseSchema,
  StreamLeaderService,
  StreamService,
} from '@millrace/proto'
import type { MessageParts } from '@millrace/proto/message-parts'
import { FRAME_PADDING, MillraceError } from '@millrace/record'
import type { CallAccess } from '../../access/call-access.ts'
import { needToBegin } from '../../access/needs.ts'
import { handlerError } from '../../base/support/connect-error.ts'
import { queueOf, STREAM_WINDOW_BYTES } from '../../base/support/http2-limits.ts'
import { closeAfterTrailers, header, type NodeRequest } from '../../base/support/node-http.ts'
import { COMPRESSED_UNDER_IDENTITY } from '../../base/support/protocol-error.ts'
import { checkRequest } from '../../calls/check-request.ts'
import { AppendStream } from '../../core/append/append-stream.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { FORWARDED_HEADER } from '../../core/cluster/node-directory.ts'
import { batchBytesMax } from '../../core/read/read-buffer.ts'
import { readPartitions } from '../../core/read/read-partitions.ts'
import { readMessageParts, readStream } from '../../core/read/read-stream.ts'
import { consumeStream } from '../../features/groups/consume/consume-stream.ts'
import { runSteps } from '../../features/streams/local-steps.ts'
import { appendToStreams } from '../../features/streams/shared-appends.ts'
import { whileAllowed } from './call-permissions.ts'
import { type ConnectHandler, MESSAGE_BYTES_MAX } from './connect-handler.ts'
import { consumeResponseParts } from './consume-parts.ts'
import { RequestDecoder } from './request-decoder.ts'

/** Bytes of requests that each stream may read ahead. */
const AHEAD_BYTES_MAX = 1_048_576

interface DirectCall {
  readonly access: CallAccess
  readonly requests: AsyncIterable<Envelope>
  /** Whether another node forwarded the call. */
  readonly forwarded: boolean
  /** Fires when the call ends or the node stops. */
  readonly signal: AbortSignal
}

/** Handles a call, and yields the messages of its answer. */
type Handler = (call: DirectCall) => AsyncIterable<MessageParts>

/** Creates the fast-path handler, which returns false for calls that connect-es must serve. */
export function directStreams(context: BrokerContext): ConnectHandler {
  const handlers: readonly [DescMethod, Handler][] = [
    [LogService.method.appendStream, call => appends(context, call)],
    [LogService.method.read, call => reads(context, call)],
    [LogService.method.readPartitions, call => partitionReads(context, call)],
    [GroupService.method.consume, call => consumes(context, call)],
    [StreamLeaderService.method.runSteps, call => streamSteps(context, call)],
    [StreamService.method.appendToStreams, call => sharedAppends(context, call)],
  ]
  const methods = new Map(handlers.map(([method, handle]) => [pathOf(method), { method, handle }]))
  return (request, response, path, access) => {
    const served = methods.get(path)
    if (served === undefined || !isDirect(request)) return false
    const { method, handle } = served
    response.writeHead(200, { ...RESPONSE_HEADERS })
    closeAfterTrailers(response)
    const forwarded = header(request, FORWARDED_HEADER) !== undefined
    const { stream } = request as { stream: ServerHttp2Stream }
    void answer(context, method, stream, access, call =>
      whileAllowed(access, method, handle({ ...call, access, forwarded }), lengthOf, []),
    )
    return true
  }
}

function lengthOf(parts: MessageParts): number {
  return parts.reduce((sum, part) => sum + part.length, 0)
}

const CONTENT_TYPE = 'application/connect+proto'

const RESPONSE_HEADERS: Readonly<Record<string, string>> = {
  'content-type': CONTENT_TYPE,
  'connect-accept-encoding': 'gzip',
  'x-accel-buffering': 'no',
}

function pathOf(method: DescMethod): string {
  return `/${method.parent.typeName}/${method.name}`
}

function isDirect(request: NodeRequest): boolean {
  if (request.httpVersionMajor !== 2 || !('stream' in request) || request.method !== 'POST') return false
  if (header(request, 'content-type') !== CONTENT_TYPE) return false
  if (header(request, 'connect-timeout-ms') !== undefined) return false
  return (header(request, 'connect-content-encoding') ?? 'identity') === 'identity'
}

async function answer(
  context: BrokerContext,
  method: DescMethod,
  stream: ServerHttp2Stream,
  access: CallAccess,
  handle: (call: Omit<DirectCall, 'access' | 'forwarded'>) => AsyncIterable<MessageParts>,
): Promise<void> {
  const closed = new AbortController()
  stream.once('close', () => closed.abort())
  const limits = { messageBytesMax: MESSAGE_BYTES_MAX, aheadBytesMax: AHEAD_BYTES_MAX }
  const unsentBytesMax = batchBytesMax(context.settings.limits)
  const { holds } = access
  const unsent = holds.count('answer', 0)
  const writer = new MessageWriter(stream, unsentBytesMax, queueOf(stream.session), unsent.resize)
  const onHeld = ({ bytes, isIncomplete, isPaused }: HeldMessages): void =>
    holds.receive(bytes + (isPaused ? STREAM_WINDOW_BYTES : 0), isIncomplete)
  let error: ConnectError | undefined
  try {
    access.require(needToBegin(method))
    const requests = new MessageReader(stream, { ...limits, room: FRAME_PADDING, onHeld })
    for await (const parts of handle({ requests, signal: AbortSignal.any([closed.signal, context.stopping]) })) {
      await writer.send(0, parts)
    }
  } catch (reason) {
    error = handlerError(context.log, pathOf(method), reason, closed.signal.aborted)
    // Drain the request stream, or an immediately rejected call would buffer whatever its client sends.
    stream.resume()
  }
  holds.answered(0)
  writer.finish(EnvelopeFlag.end, [endOfStream(error)])
}

function endOfStream(error: ConnectError | undefined): Uint8Array {
  return Buffer.from(JSON.stringify(endStreamToJson(new Headers(), error, undefined)))
}

async function* appends(
  context: BrokerContext,
  { requests, signal, access }: DirectCall,
): AsyncGenerator<MessageParts> {
  const stream = new AppendStream(context, signal, access)
  for await (const response of stream.run(messages(LogService.method.appendStream, requests, access, signal))) {
    yield [toBinary(AppendStreamResponseSchema, response)]
  }
}

async function* consumes(
  context: BrokerContext,
  { requests, signal, forwarded, access }: DirectCall,
): AsyncGenerator<MessageParts> {
  const members = requestsIn(messages(GroupService.method.consume, requests, access, signal))
  for await (const response of consumeStream(context, members, signal, { access, forwarded }))
    yield consumeResponseParts(response)
}

async function* streamSteps(
  context: BrokerContext,
  { requests, signal, access }: DirectCall,
): AsyncGenerator<MessageParts> {
  const steps = requestsIn(messages(StreamLeaderService.method.runSteps, requests, access, signal))
  for await (const response of runSteps(context, steps, signal, access.held))
    yield [toBinary(RunStepsResponseSchema, create(RunStepsResponseSchema, response))]
}

async function* sharedAppends(
  context: BrokerContext,
  { requests, signal, access }: DirectCall,
): AsyncGenerator<MessageParts> {
  const method = StreamService.method.appendToStreams
  const calls = requestsIn(messages(method, requests, access, signal))
  for await (const response of appendToStreams(context, calls, signal, access))
    yield [toBinary(method.output, create(method.output, response))]
}

async function* requestsIn<T>(incoming: AsyncIterable<{ readonly request: T }>): AsyncGenerator<T> {
  for await (const { request } of incoming) yield request
}

async function* reads(context: BrokerContext, { requests, signal, access }: DirectCall): AsyncGenerator<MessageParts> {
  const request = await onlyMessage(messages(LogService.method.read, requests, access, signal))
  const bytesMax = batchBytesMax(context.settings.limits)
  const call = { signal, held: access.held, batchBytesMax: bytesMax, sentAs: 'stored' } as const
  for await (const message of readStream(context, request, call)) yield readMessageParts(message)
}

async function* partitionReads(
  context: BrokerContext,
  { requests, signal, access }: DirectCall,
): AsyncGenerator<MessageParts> {
  const request = await onlyMessage(messages(LogService.method.readPartitions, requests, access, signal))
  for await (const response of readPartitions(context, request, signal, access.held))
    yield [toBinary(ReadPartitionsResponseSchema, response)]
}

/** Like connect-es, waits until the client has ended its side after exactly one message. */
async function onlyMessage<T>(incoming: AsyncGenerator<{ readonly request: T }>): Promise<T> {
  const first = await incoming.next()
  if (first.done) {
    throw new ConnectError('protocol error: missing input message for server-streaming method', Code.Unimplemented)
  }
  const second = await incoming.next()
  if (second.done) return first.value.request
  throw new ConnectError('protocol error: received extra input message for server-streaming method', Code.Unimplemented)
}

/** Decodes, validates and authorises requests. Their payloads are views of the received bytes. */
async function* messages<Input extends DescMessage>(
  method: DescMethod & { readonly input: Input },
  envelopes: AsyncIterable<Envelope>,
  access: CallAccess,
  signal: AbortSignal,
): AsyncGenerator<{ request: MessageShape<Input>; owned: boolean }> {
  const decoder = new RequestDecoder<Input>(method.input, access, signal)
  try {
    for await (const { flags, message, owned } of envelopes) {
      if (flags === EnvelopeFlag.compressed) throw new ConnectError(COMPRESSED_UNDER_IDENTITY, Code.Internal)
      if (flags !== 0) throw new ConnectError(`an envelope with flags ${flags} is not known`, Code.InvalidArgument)
      const decoded = decoder.binary(message)
      const request = decoded instanceof Promise ? await decoded : decoded
      checkRequest(access, method, request)
      yield { request, owned }
      decoder.release()
    }
  } catch (error) {
    throw error instanceof ConnectError || error instanceof MillraceError ? error : streamError(error)
  }
}

/**
 * Converts a request stream's error using connect-es's wording, so that calls get the same errors whether or not
 * connect-es serves them.
 */
function streamError(error: unknown): ConnectError {
  if (error instanceof EnvelopeTooLongError) {
    const text = `message size ${error.length} is larger than configured readMaxBytes ${error.lengthMax}`
    return new ConnectError(text, Code.ResourceExhausted)
  }
  if (error instanceof IncompleteMessageError) return new ConnectError(error.message, Code.InvalidArgument)
  // Any other error means that the client cancelled the call or disconnected.
  return new ConnectError('the call was cancelled', Code.Canceled, undefined, undefined, error)
}
