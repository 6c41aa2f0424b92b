/** A browser's tab: reads one session by SSE on a connection of its own, and goes on where it was if the server ends that. */
import { type ClientRequest, get, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import type { Chunk } from './chunk-plan.ts'
import { EventParser } from './event-parser.ts'

interface Control {
  readonly streamNextOffset: string
  readonly streamClosed?: boolean
}

export interface ReaderEvents {
  onChunk(chunk: Chunk): void
  /** The session was closed, and the reader has all of it. */
  onClosed(): void
  /** The reader has ended. */
  onError(error: Error): void
}

export class SessionReader implements Disposable {
  /** Resolves when the server has said where the reader is. Never rejects: see {@link ReaderEvents.onError}. */
  readonly opened: Promise<void>
  readonly #url: string
  readonly #events: ReaderEvents
  readonly #markOpened: () => void
  #request: ClientRequest
  #offset = '-1'
  #hasEnded = false

  constructor(url: string, events: ReaderEvents) {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.opened = promise
    this.#markOpened = resolve
    this.#url = url
    this.#events = events
    this.#request = this.#connect()
  }

  [Symbol.dispose](): void {
    this.#hasEnded = true
    this.#request.destroy()
  }

  #connect(): ClientRequest {
    const request = get(`${this.#url}?offset=${this.#offset}&live=sse`, { agent: false }, response => {
      this.#read(response).catch(error => this.#fail(error))
    })
    return request.on('error', error => this.#fail(error))
  }

  async #read(response: IncomingMessage): Promise<void> {
    if (response.statusCode !== 200) throw new Error(`${response.statusCode} ${await text(response)}`)
    const parser = new EventParser((type, data) => this.#take(type, data))
    response.setEncoding('utf8')
    response.on('data', (piece: string) => {
      try {
        parser.push(piece)
      } catch (error) {
        this.#fail(error as Error)
      }
    })
    await new Promise((resolve, reject) => response.once('end', resolve).once('error', reject))
    if (!this.#hasEnded) this.#request = this.#connect()
  }

  #take(type: string, data: string): void {
    if (type === 'data') {
      for (const chunk of JSON.parse(data) as Chunk[]) this.#events.onChunk(chunk)
      return
    }
    if (type !== 'control') throw new Error(`unexpected event '${type}': ${data}`)
    const { streamNextOffset, streamClosed } = JSON.parse(data) as Control
    this.#offset = streamNextOffset
    this.#markOpened()
    if (streamClosed === true && !this.#hasEnded) {
      this.#hasEnded = true
      this.#events.onClosed()
    }
  }

  #fail(cause: Error): void {
    if (this.#hasEnded) return
    this[Symbol.dispose]()
    this.#events.onError(new Error(`reading ${this.#url}: ${cause.message}`, { cause }))
  }
}
