/**
 * Serves Connect, gRPC and gRPC-Web on Node's request handler. Replaces `connectNodeAdapter` of connect-node, which
 * prints errors of handlers to the console; here they go to the node's log. Requests may come in gzip. Answers are
 * not compressed, since record sets are.
 */
import {
  Code,
  ConnectError,
  type ConnectRouter,
  createConnectRouter,
  createContextKey,
  createContextValues,
  type HandlerContext,
  type Interceptor,
} from '@connectrpc/connect'
import type { Compression, UniversalServerResponse } from '@connectrpc/connect/protocol'
import { compressionGzip, universalRequestFromNodeRequest } from '@connectrpc/connect-node'
import {
  ClusterService,
  ConsoleService,
  GroupService,
  LogService,
  StreamLeaderService,
  StreamService,
} from '@millrace/proto'
import { LIMITS, MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { CallAccess } from '../../access/call-access.ts'
import { JSON_OPTIONS } from '../../base/slicing/encode-sliced.ts'
import { handlerError, toConnectError } from '../../base/support/connect-error.ts'
import {
  closeAfterTrailers,
  header,
  isClosed,
  type NodeRequest,
  type NodeResponse,
  whenLost,
} from '../../base/support/node-http.ts'
import { CALLS } from '../../calls/call-table.ts'
import type { RoundRobin } from '../../core/append/plain-append.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { CallOptions } from '../../core/cluster/call-options.ts'
import { backUpGroup } from '../../core/members/backup-stream.ts'
import { readPartitions } from '../../core/read/read-partitions.ts'
import { consumeStream } from '../../features/groups/consume/consume-stream.ts'
import { runSteps } from '../../features/streams/local-steps.ts'
import { appendToStreams } from '../../features/streams/shared-appends.ts'
import { serveStreamRead } from '../../features/streams/stream-service.ts'
import { deadlineError, dropLongLimits } from './call-limit.ts'
import { accessOf, auditedAnswers, CALL_ACCESS, checkCaller, checkPermissions } from './call-permissions.ts'
import { IncomingBody } from './incoming-body.ts'
import { LARGE_MESSAGES, LargeMessages, realMessages } from './large-messages.ts'
import { append, appendStream, isForwarded, read } from './log-service.ts'
import { recordsAnswer } from './records-answer.ts'
import { checkedAnswer } from './unary-answer.ts'
import { withErrorDetail } from './unary-error.ts'
import { writeResponse } from './write-response.ts'

const CALL_RESPONSE = createContextKey<NodeResponse | undefined>(undefined)

/** The largest message: the largest record set, in base64 for JSON, and the fields around it. */
export const MESSAGE_BYTES_MAX: number = Math.ceil(LIMITS.recordSetBytesMax * 1.5) + 65_536

/** A no-op compression, registered so that the error for an unsupported encoding names `identity`. */
const IDENTITY: Compression = {
  name: 'identity',
  compress: async bytes => Uint8Array.from(bytes),
  decompress: async bytes => Uint8Array.from(bytes),
}
/** A compression threshold that is never reached: the highest value that connect-es accepts. */
const NEVER_COMPRESS = 0xffffffff

/** Returns true if the request is for one of the services and will be answered. */
export type ConnectHandler = (request: NodeRequest, response: NodeResponse, path: string, access: CallAccess) => boolean

/** Path prefix of all RPC services. */
export const SERVICE_PREFIX = '/millrace.v1alpha1.'

export function connectHandler(context: BrokerContext, roundRobin: RoundRobin): ConnectHandler {
  const router = createConnectRouter({
    // connect-es only names gzip in its refusals: `LargeMessages` decompresses requests before it sees them.
    acceptCompression: [compressionGzip, IDENTITY],
    compressMinBytes: NEVER_COMPRESS,
    readMaxBytes: MESSAGE_BYTES_MAX,
    requestGate: checkCaller,
    interceptors: [typedErrors(context), realMessages, checkPermissions],
    jsonOptions: JSON_OPTIONS,
  })
  addMethods(router, context, roundRobin)
  const handlers = new Map(router.handlers.map(handler => [handler.requestPath, handler]))
  return (request, response, path, access) => {
    const handler = handlers.get(path)
    if (handler === undefined) return false
    // Disable nginx buffering, which would delay the messages of a stream.
    if (handler.method.methodKind !== 'unary') response.setHeader('x-accel-buffering', 'no')
    if (handler.method.methodKind === 'bidi_streaming') closeAfterTrailers(response)
    const values = createContextValues().set(CALL_ACCESS, access).set(CALL_RESPONSE, response)
    const large = new LargeMessages(handler.method, header(request, 'content-type') ?? '', access, response)
    const body = new IncomingBody(request, access.holds, {
      bytesMax: MESSAGE_BYTES_MAX,
      isEnveloped: large.isEnveloped,
      isStream: handler.method.methodKind !== 'unary',
    })
    values.set(LARGE_MESSAGES, large)
    // Asynchronous, so that a request on which connect-node throws fails its call instead of the process.
    const run = async (): Promise<UniversalServerResponse> => {
      const call = { ...universalRequestFromNodeRequest(request, response, undefined, values), body: forConnect(body) }
      dropLongLimits(call.header)
      return await handler(large.forConnect(call, MESSAGE_BYTES_MAX))
    }
    run()
      .then(withErrorDetail)
      .then(answer => large.forClient(answer))
      .then(answer => writeResponse(answer, response, access.holds, body))
      .catch((reason: unknown) => {
        const code = ConnectError.from(reason).code
        if (code === Code.Aborted || code === Code.Canceled || isClosed(response)) return
        context.log.debug({ method: path, reason: String(reason) }, 'a call ended early')
        if (!response.headersSent) response.writeHead(500)
        response.end()
      })
    return true
  }
}

async function* forConnect(body: IncomingBody): AsyncGenerator<Uint8Array> {
  try {
    yield* body
  } catch (error) {
    throw toConnectError(error)
  }
}

function addMethods(router: ConnectRouter, context: BrokerContext, roundRobin: RoundRobin): void {
  const { getRecords } = ConsoleService.method
  for (const method of CALLS.keys())
    if (method !== getRecords)
      router.rpc(method, async (request, call) =>
        checkedAnswer(accessOf(call), method, await context.call(method, request, callOptions(call))),
      )
  router.rpc(getRecords, async (request, call) => {
    const large = call.values.get(LARGE_MESSAGES)!
    const options = { ...callOptions(call), access: accessOf(call), signal: large.closed, encoding: large.encoding }
    large.answerWith(await recordsAnswer(context, request, options))
    return {}
  })
  const until = ({ signal }: HandlerContext) => AbortSignal.any([signal, context.stopping])
  router
    .rpc(LogService.method.append, (request, call) => append(context, roundRobin, request, call))
    .rpc(LogService.method.appendStream, (requests, call) =>
      appendStream(context, requests, until(call), accessOf(call)),
    )
    .rpc(LogService.method.read, (request, call) => read(context, request, until(call), accessOf(call)))
    .rpc(LogService.method.readPartitions, (request, call) =>
      readPartitions(context, request, until(call), accessOf(call).held),
    )
    .rpc(GroupService.method.consume, (requests, call) =>
      consumeStream(context, requests, until(call), { access: accessOf(call), forwarded: isForwarded(call) }),
    )
    .rpc(StreamService.method.readStream, (request, call) =>
      serveStreamRead(context, request, until(call), accessOf(call)),
    )
    .rpc(StreamService.method.appendToStreams, (requests, call) =>
      appendToStreams(context, requests, until(call), accessOf(call)),
    )
    .rpc(StreamLeaderService.method.runSteps, (requests, call) =>
      runSteps(context, requests, until(call), accessOf(call).held),
    )
    .rpc(ClusterService.method.backUpGroup, (request, call) =>
      auditedAnswers(accessOf(call), call.method, backUpGroup(context, request, until(call))),
    )
}

function callOptions(call: HandlerContext): CallOptions {
  const timeoutMs = call.timeoutMs()
  const response = call.values.get(CALL_RESPONSE)
  return {
    access: accessOf(call),
    signal: call.signal,
    forwarded: isForwarded(call),
    ...(response !== undefined && { whenLost: lost => whenLost(response, lost) }),
    ...(timeoutMs !== undefined && { deadline: performance.now() + timeoutMs }),
  }
}

/** Interceptor that attaches an `ErrorDetail` to every error, logs internal errors, and reports a passed deadline. */
function typedErrors(context: BrokerContext): Interceptor {
  return next => async request => {
    const { method, signal } = request
    const convert = (error: unknown): ConnectError => {
      const isCancelled = error instanceof MillraceError && error.code === 'CANCELLED'
      const late = isCancelled ? deadlineError(signal, error.outcome) : undefined
      return handlerError(context.log, method.name, late ?? error, signal.aborted)
    }
    try {
      const response = await next(request)
      return response.stream ? { ...response, message: convertErrors(response.message, signal, convert) } : response
    } catch (error) {
      throw convert(error)
    }
  }
}

async function* convertErrors<T>(
  messages: AsyncIterable<T>,
  signal: AbortSignal,
  convert: (error: unknown) => Error,
): AsyncGenerator<T> {
  try {
    yield* messages
    // A handler returns when its signal fires. After a deadline the caller still listens, and would take a clean end for
    // a complete answer.
    const late = deadlineError(signal)
    if (late !== undefined) throw late
  } catch (error) {
    throw convert(error)
  }
}
