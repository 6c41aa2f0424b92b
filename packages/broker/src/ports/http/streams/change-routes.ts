/** PUT, POST and DELETE of a stream. */
import { Permission } from '@millrace/proto'
import { LIMITS, MillraceError } from '@millrace/record'
import { findBodyFault } from '../../../base/slicing/json-fault.ts'
import { runSliced } from '../../../base/slicing/run-sliced.ts'
import { schemeOf } from '../../../base/support/connection.ts'
import { closedSignal, hostOf } from '../../../base/support/node-http.ts'
import { splitUrl } from '../query.ts'
import { checkEncoding, readBody } from '../request-body.ts'
import type { RouteCall } from '../route-call.ts'
import { positionHeaders } from './stream-headers.ts'
import { appendOf, newStreamOf } from './stream-request.ts'

export async function createStreamRoute(call: RouteCall): Promise<void> {
  const { context, access, topic, id: name, request, response } = call
  const settings = newStreamOf(request, topic)
  const { streams } = context.features
  const stream = await streams.find(topic, name)
  const body = await takeBody(call)
  if (settings.fork !== undefined) access.requireStream(Permission.READ, topic, settings.fork.source)
  const { info, isCreated } = await streams
    .create(stream, { ...settings, body })
    .catch((error: unknown) => rethrowWithPosition(error, body, call))
  const headers = positionHeaders(info)
  headers['content-type'] = info.contentType
  headers['content-length'] = '0'
  // Omit the query from Location, since it may contain a token.
  if (isCreated) headers.location = `${schemeOf(request)}://${hostOf(request)}${splitUrl(request.url ?? '').path}`
  response.writeHead(isCreated ? 201 : 200, headers)
  response.end()
}

export async function appendToStreamRoute(call: RouteCall): Promise<void> {
  const { context, topic, id: name, request, response } = call
  const { streams } = context.features
  const stream = await streams.find(topic, name)
  const append = appendOf(request, await takeBody(call))
  const appended = await streams
    .append(stream, append)
    .catch((error: unknown) => rethrowWithPosition(error, append.body, call))
  const headers = positionHeaders(appended)
  const { producer, body } = append
  if (producer !== undefined) {
    headers['producer-epoch'] = String(producer.epoch)
    headers['producer-seq'] = String(appended.producerSequence ?? producer.sequence)
  }
  // Producers distinguish new data (200) from a duplicate (204) by the status.
  const isNewData = producer !== undefined && !appended.isDuplicate && body.length > 0
  if (isNewData) headers['content-length'] = '0'
  response.writeHead(isNewData ? 200 : 204, headers)
  response.end()
}

export async function deleteStreamRoute({ context, topic, id: name, response }: RouteCall): Promise<void> {
  const { streams } = context.features
  await streams.delete(await streams.find(topic, name))
  response.writeHead(204, { 'x-content-type-options': 'nosniff' })
  response.end()
}

async function takeBody({ access, request, response }: RouteCall): Promise<Uint8Array> {
  checkEncoding(request)
  const body = await readBody(request, LIMITS.streamAppendBytesMax, 'streamAppendBytesMax')
  // Recheck the permission, since receiving the body may have taken a long time.
  access.recheck()
  if (access.isLimited) await access.paceAppend(body.length, closedSignal(response))
  return body
}

/**
 * Rethrows the error of a partition leader. If it refused the body as invalid JSON, adds the line and column.
 * The leader does not locate the syntax error itself, because it validates without yielding to the event loop.
 */
async function rethrowWithPosition(cause: unknown, body: Uint8Array, { response }: RouteCall): Promise<never> {
  if (!(cause instanceof MillraceError && cause.details.syntax === 'json')) throw cause
  const fault = await runSliced(findBodyFault(body, 'send the messages as one JSON array'), closedSignal(response))
  if (fault === undefined) throw cause
  throw new MillraceError(cause.code, `the body is not JSON: ${fault}`, { cause })
}
