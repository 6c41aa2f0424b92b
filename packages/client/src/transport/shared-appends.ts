/**
 * Multiplexes small AppendToStream calls over one stream. Calls stay unary until the node has responded on that stream,
 * so older nodes and buffering proxies need no detection, and no call waits for the stream to open.
 */
import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf'
import type { Transport } from '@connectrpc/connect'
import { type AppendToStreamResponse, StreamService } from '@millrace/proto'
import { LIMITS } from '@millrace/record'
import { runningMs } from '../base/running-clock.ts'
import { SharedAppendCall } from './shared-append-call.ts'

const { appendToStream } = StreamService.method
/** Minimum time between attempts to open the stream that multiplexes appends. */
const OPEN_INTERVAL_MS = 1_000

type Request = MessageInitShape<typeof appendToStream.input>

export function withSharedAppends(transport: Transport): Transport {
  const noHeaders = new Headers()
  let link: SharedAppendCall | undefined
  let nextOpenMs = 0

  /**
   * Opens the RPC stream that multiplexes appends, after a unary call has shown that the node is up and accepts the
   * token.
   */
  const open = (authorization: string | null): void => {
    if (link?.isFor(authorization) === true || runningMs() < nextOpenMs) return
    nextOpenMs = runningMs() + OPEN_INTERVAL_MS
    link?.finish()
    link = new SharedAppendCall(transport, authorization)
  }

  const share = (
    request: Request,
    authorization: string | null,
    signal: AbortSignal | undefined,
  ): Promise<AppendToStreamResponse | undefined> | undefined => {
    const max = LIMITS.sharedCallBytesMax
    if (!link?.isFor(authorization) || !link.hasCapacity || signal?.aborted || (request.body?.length ?? 0) > max)
      return undefined
    const bytes = toBinary(appendToStream.input, create(appendToStream.input, request))
    return bytes.length > max ? undefined : link.call(bytes, signal)
  }

  const append: Transport['unary'] = async (...call) => {
    const [method, signal, , header, input] = call
    const authorization = (header instanceof Headers ? header : new Headers(header)).get('authorization')
    const message = await share(input as Request, authorization, signal)
    if (message !== undefined)
      return {
        stream: false,
        service: method.parent,
        method,
        header: noHeaders,
        trailer: noHeaders,
        message: message as never,
      }
    const response = await transport.unary(...call)
    open(authorization)
    return response
  }

  return {
    unary: (...call) => (Object.is(call[0], appendToStream) ? append(...call) : transport.unary(...call)),
    stream: transport.stream.bind(transport),
  }
}
