/**
 * The server-sent events of one reader: for each page a `data` event, and a `control` event with the offset behind it.
 *
 * The id of an event is that offset, too. It stands in the `data` event, so that an EventSource which loses its connection
 * between the two does not get the data again. The protocol's own clients ignore ids.
 */

import { isJsonType } from '@millrace/topics'
import type { StreamPage } from '../../../features/streams/streams.ts'
import { pageBody } from './page-body.ts'
import { TextPages } from './text-pages.ts'

/** The id of the last event of a closed stream. */
export const CLOSED_ID = 'closed'

/** A comment, which keeps proxies from closing the connection. */
const NO_NEWS = ':\n\n'

export class PageEvents {
  readonly #cursor: string
  readonly #isJson: boolean
  readonly #text: TextPages | undefined
  /** What the last `control` event has said. */
  #offset: string | undefined
  #isUpToDate = false

  constructor(contentType: string, cursor: string) {
    this.#cursor = cursor
    this.#isJson = isJsonType(contentType)
    this.#text = /^\s*text\//i.test(contentType) ? new TextPages() : undefined
  }

  get isBase64(): boolean {
    return !this.#isJson && this.#text === undefined
  }

  /** Whole events only. */
  render(page: StreamPage): string {
    if (this.#text !== undefined) {
      const part = this.#text.take(page)
      return part === undefined ? NO_NEWS : this.#events(page, dataLines(part.text), part.offset)
    }
    if (page.chunks.length === 0) return this.#events(page, '', page.offset)
    const body = pageBody(page.chunks, this.#isJson)
    return this.#events(page, this.#isJson ? dataLines(body.toString()) : body.toString('base64'), page.offset)
  }

  #events(page: StreamPage, data: string, offset: string): string {
    const { isClosed } = page
    const isUpToDate = page.isUpToDate && offset === page.offset
    if (data === '' && !isClosed && offset === this.#offset && isUpToDate === this.#isUpToDate) return NO_NEWS
    this.#offset = offset
    this.#isUpToDate = isUpToDate
    const end = page.isAbandoned ? '"streamClosed":true,"streamAbandoned":true' : '"streamClosed":true'
    const state = isClosed ? end : `"streamCursor":"${this.#cursor}"`
    const control = `{"streamNextOffset":"${offset}",${state}${isUpToDate ? ',"upToDate":true' : ''}}`
    const first = data === '' ? '' : `event: data\ndata:${data}\nid:${offset}\n\n`
    const id = isClosed ? `id:${CLOSED_ID}\n` : data === '' ? `id:${offset}\n` : ''
    return `${first}event: control\ndata:${control}\n${id}\n`
  }
}

/** What follows the first `data:`. Readers take one space behind each colon away, so a line that begins with one gets two. */
function dataLines(text: string): string {
  const lines = text.replace(/\r\n?|\n/g, '\ndata:')
  const spaced = lines.length === text.length ? lines : lines.replaceAll('\ndata: ', '\ndata:  ')
  return spaced.startsWith(' ') ? ` ${spaced}` : spaced
}
