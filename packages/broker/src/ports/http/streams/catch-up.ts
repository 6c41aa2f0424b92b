/**
 * Serves a non-live stream read. The response holds all of the stream's data, because the Durable Streams client with
 * `live: false` treats the first response as complete. A long stream is sent page by page, with backpressure.
 */

import { MillraceError } from '@millrace/record'
import { isJsonType } from '@millrace/topics'
import type { Hold } from '../../../access/allowance.ts'
import { closedSignal, header, isClosed } from '../../../base/support/node-http.ts'
import { yieldIfDue } from '../../../base/support/yield-if-due.ts'
import { chunkBytes } from '../../../features/streams/chunk-bytes.ts'
import { neededBytesIn } from '../../../features/streams/stream-pages.ts'
import type { StreamPage, StreamRef } from '../../../features/streams/streams.ts'
import { gzipped, wantsGzip } from './gzip-body.ts'
import { type AnswerEnd, beginAnswer, type StreamRead, sendBytes } from './page-answer.ts'
import { joinMessages, pageBody } from './page-body.ts'
import type { AnswerHeaders } from './stream-headers.ts'

const PAGE_BYTES = 262_144
const GZIP_BYTES_MIN = 2_048

export async function answerCatchUp(read: StreamRead): Promise<void> {
  const { call } = read
  const pages = new Pages(read)
  const page = await pages.read(read.from)
  const isJson = isJsonType(page.contentType)
  const isLong = !page.isUpToDate || chunkBytes(page.chunks) >= GZIP_BYTES_MIN
  // Do not gzip an HTTP/1.0 response that takes several reads: the stream is read once for the Content-Length and again
  // for the body, and the two may compress differently.
  const isGzip =
    isLong &&
    (page.isUpToDate || call.request.httpVersion !== '1.0') &&
    wantsGzip(header(call.request, 'accept-encoding'), page.contentType)
  if (page.isUpToDate && !isGzip) {
    const body = pageBody(page.chunks, isJson)
    if (!beginAnswer(read, page, { 'content-length': String(body.length) })) return
    await sendBytes(call, body)
  } else {
    const end = page.isUpToDate ? page : await endOf(read, page)
    const body = (onSaved = (_bytes: number): void => undefined) => {
      const pieces = bodyUpTo(read, pages, page, end.offset)
      return isGzip ? gzipped(pieces, onSaved) : pieces
    }
    // HTTP/1.0, which some proxies use, has no chunked encoding: without a length, a truncated response would look
    // complete.
    const length = call.request.httpVersion === '1.0' ? await lengthHeader(body()) : {}
    if (!beginAnswer(read, end, { ...length, ...(isGzip && { 'content-encoding': 'gzip' }) })) return
    for await (const bytes of body(saved => call.access.count(saved))) if (!(await sendBytes(call, bytes))) break
  }
  call.response.end()
}

/** Looks up the stream's end offset, which the response headers must state before all its data is read. */
async function endOf({ call, stream }: StreamRead, first: StreamPage): Promise<AnswerEnd> {
  const info = await call.context.features.streams.describe(stream)
  if (info.id !== first.id) throw replaced(stream)
  return { ...info, isUpToDate: true }
}

/** Yields a stream's data as the response body, one read at a time, stopping early if the client disconnects. */
async function* bodyUpTo({ call, stream }: StreamRead, pages: Pages, first: StreamPage, end: string) {
  const isJson = isJsonType(first.contentType)
  for (let page = first; ; page = await pages.read(page.offset)) {
    // Fail if the stream was deleted and recreated during the response. A new fork of the same source accepts the same
    // offsets, so the body could otherwise mix two streams.
    if (page.id !== first.id) throw replaced(stream)
    // Durable Streams offsets compare lexicographically.
    const chunks = page.chunks.filter(({ offset }) => offset <= end)
    const isLast = page.isUpToDate || page.offset >= end
    const before = page === first ? '[' : chunks.length > 0 ? ',' : ''
    yield isJson ? joinMessages(before, chunks, isLast ? ']' : '') : pageBody(chunks, false)
    if (isLast || isClosed(call.response)) return
    await call.access.pace(0)
  }
}

async function lengthHeader(pieces: AsyncIterable<Uint8Array>): Promise<AnswerHeaders> {
  let bytes = 0
  for await (const { length } of pieces) {
    bytes += length
    await yieldIfDue()
  }
  return { 'content-length': String(bytes) }
}

function replaced({ name }: StreamRef): MillraceError {
  return new MillraceError('UNKNOWN_STREAM', `stream ${name} was deleted meanwhile`)
}

/**
 * Reads a stream's chunks within the caller's memory budget. They stay charged until the next read or the end of the
 * call.
 */
class Pages {
  readonly #read: StreamRead
  #hold: Hold | undefined
  /** Memory reserved for each read of stream chunks; grows to the size of the largest chunk. */
  #pageBytes = PAGE_BYTES
  #gone: AbortSignal | undefined

  constructor(read: StreamRead) {
    this.#read = read
  }

  async read(from: string): Promise<StreamPage> {
    try {
      return await this.#readReserved(from, this.#pageBytes)
    } catch (error) {
      const bytes = neededBytesIn(error)
      if (bytes === undefined) throw error
      this.#pageBytes = bytes
      return await this.read(from)
    }
  }

  async #readReserved(from: string, bytes: number): Promise<StreamPage> {
    const { call, stream } = this.#read
    const { held } = call.access
    this.#hold?.release()
    if (held.hasRoom('answer', bytes)) this.#hold = held.count('answer', bytes)
    else {
      this.#gone ??= closedSignal(call.response)
      this.#hold = await held.waitToHold('answer', bytes, { signal: this.#gone })
    }
    const page = await call.context.features.streams.read(stream, from, bytes, true)
    this.#hold.resize(chunkBytes(page.chunks))
    call.access.recheck()
    return page
  }
}
