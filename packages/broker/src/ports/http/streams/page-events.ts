/**
 * Renders a stream reader's server-sent events: for each page of chunks, a `data` event and a `control` event with the
 * next offset.
 *
 * That offset is also the event id. The id is on the `data` event, so that an EventSource that disconnects between the
 * two does not receive the data twice. Durable Streams clients ignore ids.
 */

import { isJsonType } from '@millrace/topics'
import { escapeLineSeparators } from '../../../base/text/line-separators.ts'
import type { StreamPage } from '../../../features/streams/streams.ts'
import { pageBody } from './page-body.ts'
import { TextPages } from './text-pages.ts'

/** The id of the last event of a closed stream. */
export const CLOSED_ID = 'closed'

/** An SSE comment line, which keeps proxies from closing an idle connection. */
const KEEP_ALIVE = ':\n\n'

export class PageEvents {
  readonly #cursor: string
  readonly #isJson: boolean
  readonly #text: TextPages | undefined
  /** The stream offset and up-to-date flag of the last SSE `control` event. */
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

  /** Renders a stream's next chunks as complete server-sent events. */
  render(page: StreamPage): string {
    if (this.#text !== undefined) {
      const part = this.#text.take(page)
      return part === undefined ? KEEP_ALIVE : this.#events(page, dataLines(part.text), part.offset)
    }
    if (page.chunks.length === 0) return this.#events(page, '', page.offset)
    const body = pageBody(page.chunks, this.#isJson)
    const data = this.#isJson ? dataLines(escapeLineSeparators(body.toString())) : body.toString('base64')
    return this.#events(page, data, page.offset)
  }

  #events(page: StreamPage, data: string, offset: string): string {
    const { isClosed } = page
    const isUpToDate = page.isUpToDate && offset === page.offset
    if (data === '' && !isClosed && offset === this.#offset && isUpToDate === this.#isUpToDate) return KEEP_ALIVE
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

/**
 * Encodes text as SSE data lines, without the first `data:`. Clients strip one space after the colon, so a leading
 * space is doubled.
 */
function dataLines(text: string): string {
  const lines = text.replace(/\r\n?|\n/g, '\ndata:')
  const spaced = lines.length === text.length ? lines : lines.replaceAll('\ndata: ', '\ndata:  ')
  return spaced.startsWith(' ') ? ` ${spaced}` : spaced
}
