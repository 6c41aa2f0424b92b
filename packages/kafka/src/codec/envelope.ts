/** The headers of Kafka requests and responses. */
import type { Api, DraftOf, Fields, MessageOf } from '../messages/fields.ts'
import { APIS } from '../messages/index.ts'
import { answerSteps, requestSteps, skipTagged } from './message-codec.ts'
import { Reader } from './reader.ts'
import { finish, type Steps } from './steps.ts'
import { Writer } from './writer.ts'

export interface RequestHeader {
  readonly apiKey: number
  readonly version: number
  /** Echoed in the response, so that the client can match it to its request. */
  readonly correlationId: number
  readonly clientId: string | null
}

/**
 * Parses a request header.
 * @param message the request without its length prefix
 * @throws ProtocolError if it is truncated
 */
export function readHead(message: Uint8Array): { readonly head: RequestHeader; readonly reader: Reader } {
  const reader = new Reader(message)
  const apiKey = reader.int16()
  const version = reader.int16()
  const correlationId = reader.int32()
  const length = reader.int16()
  const clientId = length < 0 ? null : reader.text(length)
  return { head: { apiKey, version, correlationId, clientId }, reader }
}

/**
 * Parses the request body that follows the header.
 * @throws ProtocolError if it is malformed
 */
export function readBody<Q extends Fields>(api: Api<Q>, head: RequestHeader, reader: Reader): MessageOf<Q> {
  return finish(readBodyInSteps(api, head, reader))
}

/** Parses a request body incrementally, for requests that may have long arrays. */
export function readBodyInSteps<Q extends Fields>(
  api: Api<Q>,
  { version }: RequestHeader,
  reader: Reader,
): Steps<MessageOf<Q>> {
  if (version >= api.flexibleSince) skipTagged(reader)
  return requestSteps(api, version, reader)
}

/** Encodes a response with its header and length prefix. */
export function answerTo<A extends Fields>(
  api: Api<Fields, A>,
  head: RequestHeader,
  answer: DraftOf<A>,
): readonly Uint8Array[] {
  return finish(encodeResponseInSteps(api, head, answer, new Writer()))
}

/**
 * Encodes a response incrementally, for responses that may have long arrays.
 *
 * @param writer an empty writer; the caller may check its length between steps
 */
export function* encodeResponseInSteps<A extends Fields>(
  api: Api<Fields, A>,
  { version, correlationId }: RequestHeader,
  answer: DraftOf<A>,
  writer: Writer,
): Steps<readonly Uint8Array[]> {
  writer.int32(correlationId)
  // The ApiVersions response header is never flexible: the client does not know the node's versions yet.
  if (version >= api.flexibleSince && api.key !== APIS.apiVersions.key) writer.uvarint(0)
  yield* answerSteps(api, version, answer, writer)
  const length = Buffer.allocUnsafe(4)
  length.writeInt32BE(writer.length)
  return [length, ...writer.finish()]
}
