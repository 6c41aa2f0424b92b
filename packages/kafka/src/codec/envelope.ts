/** What stands before each request and each answer. */
import type { Api, DraftOf, Fields, MessageOf } from '../messages/fields.ts'
import { APIS } from '../messages/index.ts'
import { answerSteps, requestSteps, skipTagged } from './message-codec.ts'
import { Reader } from './reader.ts'
import { finish, type Steps } from './steps.ts'
import { Writer } from './writer.ts'

export interface RequestHead {
  readonly apiKey: number
  readonly version: number
  /** Comes back with the answer. */
  readonly correlationId: number
  readonly clientId: string | null
}

/** @param message without its length @throws ProtocolError */
export function readHead(message: Uint8Array): { readonly head: RequestHead; readonly reader: Reader } {
  const reader = new Reader(message)
  const apiKey = reader.int16()
  const version = reader.int16()
  const correlationId = reader.int32()
  const length = reader.int16()
  const clientId = length < 0 ? null : reader.text(length)
  return { head: { apiKey, version, correlationId, clientId }, reader }
}

/** The request behind its head. @throws ProtocolError */
export function readBody<Q extends Fields>(api: Api<Q>, head: RequestHead, reader: Reader): MessageOf<Q> {
  return finish(readBodyInSteps(api, head, reader))
}

/** As {@link readBody}, for requests that may have long lists. */
export function readBodyInSteps<Q extends Fields>(
  api: Api<Q>,
  { version }: RequestHead,
  reader: Reader,
): Steps<MessageOf<Q>> {
  if (version >= api.flexibleSince) skipTagged(reader)
  return requestSteps(api, version, reader)
}

/** The answer to a request, with its length. */
export function answerTo<A extends Fields>(
  api: Api<Fields, A>,
  head: RequestHead,
  answer: DraftOf<A>,
): readonly Uint8Array[] {
  return finish(answerInSteps(api, head, answer, new Writer()))
}

/**
 * As {@link answerTo}, for answers that may have long lists.
 *
 * @param writer an empty one; between steps it tells how long the answer has become
 */
export function* answerInSteps<A extends Fields>(
  api: Api<Fields, A>,
  { version, correlationId }: RequestHead,
  answer: DraftOf<A>,
  writer: Writer,
): Steps<readonly Uint8Array[]> {
  writer.int32(correlationId)
  // A client that has just connected does not know yet what the node speaks.
  if (version >= api.flexibleSince && api.key !== APIS.apiVersions.key) writer.uvarint(0)
  yield* answerSteps(api, version, answer, writer)
  const length = Buffer.allocUnsafe(4)
  length.writeInt32BE(writer.length)
  return [length, ...writer.finish()]
}
