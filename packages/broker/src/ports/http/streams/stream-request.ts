/** Parses the headers and query of stream requests. Errors never echo a value, which might be a misplaced token. */
import { MillraceError } from '@millrace/record'
import { header, type NodeRequest } from '../../../base/support/node-http.ts'
import type { ForkPoint, NewStream, StreamAppend } from '../../../features/streams/streams.ts'
import { sourceName } from './stream-path.ts'

export interface StreamQuery {
  /** Start of the read: a stream offset, `-1` (the beginning) or `now`. */
  readonly from: string
  readonly live: 'long-poll' | 'sse' | undefined
  readonly cursor: string | undefined
}

const RFC_3339 = /^\d{4}-\d\d-\d\d[Tt ]\d\d:\d\d:\d\d(\.\d+)?([Zz]|[+-]\d\d:\d\d)$/

/**
 * Parses a stream read's query, ignoring unknown parameters as the protocol allows.
 * @throws MillraceError INVALID_ARGUMENT
 */
export function streamQuery(query: string): StreamQuery {
  const parameters = new URLSearchParams(query)
  const [offset, second] = parameters.getAll('offset')
  if (second !== undefined) throw invalid('parameter offset: is given twice')
  const live = parameters.get('live') ?? undefined
  if (live !== undefined && live !== 'long-poll' && live !== 'sse') {
    throw invalid('parameter live: must be long-poll or sse')
  }
  if (live !== undefined && offset === undefined) {
    throw invalid('a live read needs the parameter offset: -1 is the beginning, and now is the end')
  }
  const from = checkedOffset('parameter offset', offset ?? '-1')
  return { from, live, cursor: parameters.get('cursor') ?? undefined }
}

/**
 * Checks only an offset's syntax; the read checks that it belongs to the stream.
 * @throws MillraceError INVALID_ARGUMENT
 */
export function checkedOffset(what: string, text: string): string {
  if (/^(-1|now|[0-9_]{1,64})$/.test(text)) return text
  throw invalid(`${what}: must be -1, now, or an offset that an answer for this stream had`)
}

/**
 * Parses a new stream's settings from the PUT headers.
 * @throws MillraceError INVALID_ARGUMENT, INVALID_NAME
 */
export function newStreamOf(request: NodeRequest, topic: string): NewStream {
  const ttlSeconds = wholeNumber('Stream-TTL', header(request, 'stream-ttl'))
  const expireTimeMs = expireTime(header(request, 'stream-expires-at'))
  if (ttlSeconds !== undefined && expireTimeMs !== undefined) {
    throw invalid('send Stream-TTL or Stream-Expires-At, not both')
  }
  return {
    contentType: header(request, 'content-type') || undefined,
    ttlSeconds,
    expireTimeMs,
    isClosed: closes(request),
    fork: forkOf(request, topic),
  }
}

/** @throws MillraceError INVALID_ARGUMENT */
export function appendOf(request: NodeRequest, body: Uint8Array): StreamAppend {
  return {
    contentType: header(request, 'content-type') || undefined,
    body,
    closes: closes(request),
    producer: producerOf(request),
    order: header(request, 'stream-seq'),
  }
}

function closes(request: NodeRequest): boolean {
  return header(request, 'stream-closed')?.toLowerCase() === 'true'
}

function forkOf(request: NodeRequest, topic: string): ForkPoint | undefined {
  const source = header(request, 'stream-forked-from')
  const offset = header(request, 'stream-fork-offset')
  const subOffset = wholeNumber('Stream-Fork-Sub-Offset', header(request, 'stream-fork-sub-offset'))
  if (source === undefined) {
    if (offset === undefined && subOffset === undefined) return undefined
    throw invalid('Stream-Fork-Offset and Stream-Fork-Sub-Offset need Stream-Forked-From')
  }
  return {
    source: sourceName(topic, source),
    offset: offset === undefined ? undefined : checkedOffset('Stream-Fork-Offset', offset),
    subOffset,
  }
}

function producerOf(request: NodeRequest): StreamAppend['producer'] {
  const id = header(request, 'producer-id')
  const epoch = wholeNumber('Producer-Epoch', header(request, 'producer-epoch'))
  const sequence = wholeNumber('Producer-Seq', header(request, 'producer-seq'))
  if (id === undefined && epoch === undefined && sequence === undefined) return undefined
  if (id === undefined || id === '' || epoch === undefined || sequence === undefined) {
    throw invalid('Producer-Id, Producer-Epoch and Producer-Seq belong together: send a value for each, or none')
  }
  return { id, epoch, sequence }
}

function wholeNumber(name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined
  const value = Number(text)
  if (Number.isSafeInteger(value) && value >= 0 && String(value) === text) return value
  throw invalid(`${name}: must be a whole number below 2^53, without a sign or leading zeros`)
}

function expireTime(text: string | undefined): number | undefined {
  if (text === undefined) return undefined
  const timeMs = RFC_3339.test(text) ? Date.parse(text) : Number.NaN
  // Round-trip the date, because `Date.parse` accepts the 31st of every month.
  if (Number.isNaN(timeMs) || !new Date(text.slice(0, 10)).toISOString().startsWith(text.slice(0, 10)))
    throw invalid('Stream-Expires-At: must be a time such as 2030-01-31T12:00:00Z (RFC 3339)')
  return timeMs
}

function invalid(message: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', message)
}
