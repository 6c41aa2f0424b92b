/**
 * Maps stream errors to the HTTP statuses that Durable Streams clients act on: they retry 429 and 5xx indefinitely, and
 * give up on any other 4xx. The error body is the same as on other routes.
 */
import { ERRORS, type MillraceError } from '@millrace/record'
import { toMillraceError } from '../../../base/support/connect-error.ts'
import {
  abortCall,
  endAfterAnswer,
  header,
  type NodeRequest,
  type NodeResponse,
} from '../../../base/support/node-http.ts'
import { errorBody, errorLine, RouteError, sendError, sendJson, statusHeaders } from '../http-error.ts'
import { EVENT_STREAM_HEADERS, errorEvent, retryField, wantsEvents } from '../records/event-stream.ts'
import type { AnswerHeaders } from './stream-headers.ts'

export function answerStreamError(request: NodeRequest, response: NodeResponse, reason: unknown): void {
  // Reset the connection: a body that simply ended would look complete.
  if (response.headersSent) {
    abortCall(request)
    return
  }
  if (reason instanceof RouteError) {
    sendError(response, reason)
    return
  }
  const error = toMillraceError(reason)
  // EventSource gives up after any status but 200.
  if (error.retryable && wantsEvents(request)) {
    response.writeHead(200, { ...EVENT_STREAM_HEADERS })
    response.end(lastEvents(request, error))
    return
  }
  const sequence = header(request, 'producer-seq')
  const status = statusOf(error, sequence !== undefined)
  const headers = { ...statusHeaders(status), ...protocolHeaders(error, status, sequence) }
  if (status === 408 || status === 413) endAfterAnswer(request, response)
  sendJson(response, status, errorBody(error), headers)
}

/**
 * Renders the error that ends an event stream, as a comment. A caller that accepts `text/event-stream`, as EventSource
 * does, first gets the event `error`. Others do not: the Durable Streams protocol has no such event, and strict clients
 * fail on unknown ones.
 */
export function lastEvents(request: NodeRequest, error: MillraceError): string {
  return `${retryField()}${wantsEvents(request) ? errorEvent(error) : ''}: ${errorLine(error)}\n\n`
}

function statusOf({ code, retryable, details }: MillraceError, isProducer: boolean): number {
  const { status } = ERRORS[code]
  switch (code) {
    case 'PRODUCER_FENCED':
      return 403
    case 'PRODUCER_SEQUENCE_GAP':
      return 409
    // Deny a Durable Streams producer with 401: it takes 403 to mean that it is fenced, and may then retry with ever
    // higher epochs.
    case 'PERMISSION_DENIED':
      return isProducer ? 401 : 403
    // UNSUPPORTED, such as for a topic without `keys`, is permanent and must not be retried.
    case 'UNSUPPORTED':
      return 400
    case 'CANCELLED':
      return details.limit === 'bodyMsMax' ? 408 : 503
    default:
      return retryable && status < 500 && status !== 429 ? 503 : status
  }
}

/** @param sequence `Producer-Seq` of the request */
function protocolHeaders({ code, details }: MillraceError, status: number, sequence?: string): AnswerHeaders {
  if (code === 'PRODUCER_FENCED') return { 'producer-epoch': String(details.epoch) }
  if (code === 'PRODUCER_SEQUENCE_GAP') return sequenceHeaders(String(details.expected), String(details.received))
  return {
    ...(code === 'STREAM_CLOSED' && { 'stream-closed': 'true', 'stream-next-offset': String(details.offset) }),
    // The Durable Streams client treats every 409 as a sequence gap and resends immediately. This conflict is not a
    // gap, so echo the request's sequence number as the expected one to prevent that.
    ...(status === 409 && sequence !== undefined && sequenceHeaders(sequence, sequence)),
  }
}

function sequenceHeaders(expected: string, received: string): AnswerHeaders {
  return { 'producer-expected-seq': expected, 'producer-received-seq': received }
}
