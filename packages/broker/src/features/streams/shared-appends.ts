/**
 * Serves StreamService/AppendToStreams. Each multiplexed append is dispatched like a unary call, with the same
 * permissions and limits.
 */
import { fromBinary, type MessageInitShape } from '@bufbuild/protobuf'
import {
  type AppendToStreamRequest,
  type AppendToStreamsRequest,
  type AppendToStreamsResponseSchema,
  type SharedAppend,
  type SharedAppendAnswerSchema,
  StreamService,
} from '@millrace/proto'
import { LIMITS, MillraceError } from '@millrace/record'
import type { CallAccess } from '../../access/call-access.ts'
import { CALL_BYTES } from '../../access/call-holds.ts'
import { errorDetail, toMillraceError } from '../../base/support/connect-error.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { answerCalls, type SharedAnswer } from './answer-calls.ts'

const { appendToStream } = StreamService.method

type Answer = MessageInitShape<typeof SharedAppendAnswerSchema>

export async function* appendToStreams(
  context: BrokerContext,
  requests: AsyncIterable<AppendToStreamsRequest>,
  signal: AbortSignal,
  access: CallAccess,
): AsyncGenerator<MessageInitShape<typeof AppendToStreamsResponseSchema>> {
  const { holds } = access
  const run = async ({ number, request }: SharedAppend): Promise<SharedAnswer<Answer>> => {
    const hasRoom = holds.hasSpareRoom('request', request.length)
    const hold = holds.count('request', CALL_BYTES + request.length)
    const answered = (answer: Answer): SharedAnswer<Answer> => ({ answer, bytes: 0, sent: hold.release })
    try {
      if (!hasRoom) throw holds.refusal()
      const options = { access: access.forSharedCall(), signal }
      return answered({ number, response: await context.call(appendToStream, decode(request), options) })
    } catch (cause) {
      const error = toMillraceError(cause)
      if (error.code === 'INTERNAL') context.log.error({ err: cause }, 'an append to a stream failed')
      return answered({ number, error: errorDetail(error) })
    }
  }
  yield {}
  const callsMax = LIMITS.sharedCallsMax
  for await (const answers of answerCalls({ requests, callsOf: ({ calls }) => calls, run, callsMax, signal }))
    yield { answers }
}

/** Copies the bytes, since a view would keep the whole message in memory. */
function decode(request: Uint8Array): AppendToStreamRequest {
  const max = LIMITS.sharedCallBytesMax
  if (request.length > max)
    throw new MillraceError('RECORD_TOO_LARGE', `a shared call has at most ${max} bytes: use AppendToStream`)
  try {
    return fromBinary(appendToStream.input, Buffer.from(request), { readUnknownFields: false })
  } catch (cause) {
    throw new MillraceError('INVALID_ARGUMENT', 'request: must be an encoded AppendToStreamRequest', { cause })
  }
}
