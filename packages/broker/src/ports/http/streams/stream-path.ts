/** Addresses of streams: /v1/streams/TOPIC/STREAM, where the name of the stream may have slashes. */

import { MillraceError } from '@millrace/record'
import { ANY_STREAM_PREFIX } from '../../../base/support/stream-prefix.ts'
import { decodeSegment, splitUrl } from '../query.ts'

export const STREAMS_PREFIX = '/v1/streams/'

export function isStreamPath(path: string): boolean {
  return ANY_STREAM_PREFIX.test(path)
}

export interface StreamPath {
  readonly topic: string
  readonly name: string
}

/**
 * @param path must satisfy {@link isStreamPath}
 * @throws MillraceError INVALID_NAME
 */
export function parseStreamPath(path: string): StreamPath {
  const rest = path.replace(ANY_STREAM_PREFIX, '')
  const slash = rest.indexOf('/')
  if (slash <= 0) {
    throw new MillraceError('INVALID_NAME', `the address of a stream is ${STREAMS_PREFIX}TOPIC/STREAM`)
  }
  return {
    topic: decodeSegment(rest.slice(0, slash)),
    name: decodeSegment(rest.slice(slash + 1), 'stream'),
  }
}

/**
 * The stream that `Stream-Forked-From` names: by its whole path or URL, or by a path below the topic.
 *
 * @throws MillraceError INVALID_NAME; INVALID_ARGUMENT for a stream of another topic
 */
export function sourceName(topic: string, source: string): string {
  // Strip the query, which may contain a token.
  const { path } = splitUrl(source.replace(/^https?:\/\/[^/?]*/, ''))
  // A fork's source path that does not begin with `/v1/streams/` is a stream name in the fork's topic, even if it
  // begins with `/v1/stream/`. Clients whose base URL is a topic send that form.
  if (!path.startsWith(STREAMS_PREFIX)) return decodeSegment(path.replace(/^\//, ''), 'stream')
  const found = parseStreamPath(path)
  if (found.topic === topic) return found.name
  const message = `Stream-Forked-From: the source is in topic ${found.topic}; create the fork there, not in ${topic}`
  throw new MillraceError('INVALID_ARGUMENT', message)
}

/**
 * Durable Streams reserves the path `__ds` under the root URL. Clients may use any path as their root, so match any
 * path segment.
 */
export function isSubscriptionPath(name: string): boolean {
  return /(^|\/)__ds(\/|$)/.test(name)
}
