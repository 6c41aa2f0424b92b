/** Lists the streams of a topic, page by page. */

import { type StreamDescription, streamDescription } from '@millrace/proto'
import { checkNumber, checkOptions, MillraceError } from '@millrace/record'
import type { ClusterDirectory } from '../../cluster/cluster-directory.ts'
import type { CallOptions } from '../../cluster/topic-admin.ts'

/** Filters of `topic.streams()`. */
export interface ListStreamsOptions extends CallOptions {
  /** Only streams whose names begin with this text. End it with a slash for a path: `user-7` also matches `user-70/…`. */
  readonly prefix?: string | undefined
  /** Only streams that were created at this time or later, in milliseconds since 1970. */
  readonly since?: number | Date | undefined
}

/**
 * The first page of a stream listing is small because most callers want only a few streams. Later pages double in size.
 */
const FIRST_PAGE = 50
const PAGE_MAX = 1_000

/**
 * Implements `topic.streams()`.
 * @throws INVALID_ARGUMENT synchronously
 */
export function listStreams(
  directory: ClusterDirectory,
  topic: string,
  options: ListStreamsOptions,
): AsyncGenerator<StreamDescription, void, undefined> {
  checkOptions('streams()', options, ['prefix', 'since', 'signal'])
  const { prefix = '', since, signal } = options
  if (typeof prefix !== 'string') throw new MillraceError('INVALID_ARGUMENT', 'prefix: must be a string such as chat/')
  const sinceMs = since instanceof Date ? since.getTime() : since
  const filter = {
    topic,
    prefix,
    ...(sinceMs !== undefined && { since: BigInt(checkNumber('time', sinceMs, 'since')) }),
  }
  async function* pages(): AsyncGenerator<StreamDescription, void, undefined> {
    let cursor: Uint8Array = new Uint8Array()
    let size = FIRST_PAGE
    do {
      const request = { ...filter, cursor, size }
      const page = await directory.call(({ streams }, call) => streams.listStreams(request, call), signal)
      for (const info of page.streams) yield streamDescription(info)
      cursor = page.cursor
      size = Math.min(2 * size, PAGE_MAX)
    } while (cursor.length > 0)
  }
  return pages()
}
