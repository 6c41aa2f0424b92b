/** Adds error details to unary answers that connect-es sends without calling a handler. */
import { Code, ConnectError } from '@connectrpc/connect'
import type { UniversalServerResponse } from '@connectrpc/connect/protocol'
import { errorToJson } from '@connectrpc/connect/protocol-connect'
import { ERRORS, MillraceError } from '@millrace/record'
import { toConnectError } from '../../base/support/connect-error.ts'
import { protocolError } from '../../base/support/protocol-error.ts'

/**
 * Adds an `ErrorDetail` to an error that connect-es sent without one. Leaves streaming responses and those of other
 * protocols unchanged.
 */
export async function withErrorDetail(answer: UniversalServerResponse): Promise<UniversalServerResponse> {
  if (answer.status < 400) return answer
  if (answer.body === undefined) return withMessage(answer)
  if (answer.header?.get('content-type') !== 'application/json') return answer
  const chunks: Uint8Array[] = []
  for await (const chunk of answer.body) chunks.push(chunk)
  const text = Buffer.concat(chunks)
  const known = protocolError(parseError(text.toString()))
  const bytes = known === undefined ? text : Buffer.from(JSON.stringify(errorToJson(toConnectError(known), undefined)))
  const header = new Headers(answer.header)
  header.set('content-length', String(bytes.length))
  return {
    ...answer,
    status: known === undefined ? answer.status : ERRORS[known.code].status,
    header,
    body: once(bytes),
  }
}

/** Error messages by HTTP status, for connect-es responses without a body. They help people who call by hand. */
const STATUS_MESSAGES: Readonly<Record<number, string>> = {
  505: 'streams in both directions need HTTP/2; over HTTP/1.1 call Append',
  405: 'services are called with POST, and a JSON object as the body; GET / lists the plain routes',
  415: 'content-type: use application/json for a unary call, application/connect+json for a stream, or their proto forms',
}

function withMessage(answer: UniversalServerResponse): UniversalServerResponse {
  const message = STATUS_MESSAGES[answer.status]
  if (message === undefined) return answer
  const error = toConnectError(new MillraceError('UNSUPPORTED', message))
  const header = new Headers(answer.header)
  if (answer.status === 405) header.set('allow', 'POST')
  header.set('content-type', 'application/json')
  return { ...answer, header, body: once(Buffer.from(JSON.stringify(errorToJson(error, undefined)))) }
}

async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes
}

/** Parses an error as connect-es writes it, as far as {@link protocolError} needs it. */
function parseError(text: string): ConnectError {
  const tree: unknown = JSON.parse(text)
  if (typeof tree !== 'object' || tree === null || !('code' in tree)) return new ConnectError('', Code.Unknown)
  const message = 'message' in tree ? String(tree.message) : ''
  // An error with details came from an RPC handler, not from connect-es.
  if ('details' in tree) return new ConnectError(message, Code.Unknown)
  const codes: Readonly<Record<string, Code>> = {
    invalid_argument: Code.InvalidArgument,
    internal: Code.Internal,
    resource_exhausted: Code.ResourceExhausted,
    unimplemented: Code.Unimplemented,
  }
  return new ConnectError(message, codes[String(tree.code)] ?? Code.Unknown)
}
