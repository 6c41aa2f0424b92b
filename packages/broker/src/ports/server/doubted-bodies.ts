/**
 * Bounds what arrives of requests while their tokens are looked up. HTTP/1.1 stops a sender whose body is not read. A stream
 * of HTTP/2 first takes as much as its window allows, and emits nothing for that, so its buffer is measured at intervals.
 *
 * What has arrived counts, and not what could: most calls announce no length, and a client opens many with each new token.
 */
import type { Readable } from 'node:stream'
import { setTimeout } from '@millrace/record/real-timers'
import { STREAM_WINDOW_BYTES } from '../../base/support/http2-limits.ts'
import type { NodeRequest } from '../../base/support/node-http.ts'

const BYTES_MAX = 8 * STREAM_WINDOW_BYTES
const CHECK_MS = 5

/** The body of a request whose token is being looked up. */
export interface Doubt {
  discard(): void
  /** @returns whether the body was kept */
  end(): boolean
}

export class DoubtedBodies {
  /** Those that are kept so far. */
  readonly #streams = new Map<Doubt, Readable>()
  #isCheckDue = false

  add(request: NodeRequest): Doubt {
    let isKept = true
    const doubt: Doubt = {
      discard: () => {
        this.#streams.delete(doubt)
        isKept = false
        request.resume()
      },
      end: () => {
        this.#streams.delete(doubt)
        return isKept
      },
    }
    if ('stream' in request) this.#streams.set(doubt, request.stream)
    this.#checkLater()
    return doubt
  }

  #checkLater(): void {
    if (this.#isCheckDue || this.#streams.size === 0) return
    this.#isCheckDue = true
    setTimeout(() => this.#check(), CHECK_MS).unref()
  }

  /** Discards the largest, so that strangers cannot push out small requests. */
  #check(): void {
    this.#isCheckDue = false
    let bytes = 0
    for (const [doubt, { readableLength }] of [...this.#streams].sort(
      ([, a], [, b]) => a.readableLength - b.readableLength,
    )) {
      bytes += readableLength
      if (bytes > BYTES_MAX) doubt.discard()
    }
    this.#checkLater()
  }
}
