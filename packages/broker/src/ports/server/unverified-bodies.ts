/**
 * Bounds the request bodies that are buffered while their tokens are being verified. HTTP/1.1 applies backpressure to
 * an unread body. An HTTP/2 stream silently buffers up to its window, so its buffer is polled.
 *
 * The limit counts received bytes, not potential ones: most calls announce no length, and a client opens many with each
 * new token.
 */
import type { Readable } from 'node:stream'
import { setTimeout } from '@millrace/record/real-timers'
import { STREAM_WINDOW_BYTES } from '../../base/support/http2-limits.ts'
import type { NodeRequest } from '../../base/support/node-http.ts'

const BYTES_MAX = 8 * STREAM_WINDOW_BYTES
const CHECK_MS = 5

/** The body of a request whose token is being looked up. */
export interface UnverifiedBody {
  discard(): void
  /**
   * Stops tracking the request.
   * @returns false if its body was discarded
   */
  end(): boolean
}

export class UnverifiedBodies {
  /** HTTP/2 streams whose bodies have not been discarded. */
  readonly #streams = new Map<UnverifiedBody, Readable>()
  #isCheckDue = false

  add(request: NodeRequest): UnverifiedBody {
    let isKept = true
    const body: UnverifiedBody = {
      discard: () => {
        this.#streams.delete(body)
        isKept = false
        request.resume()
      },
      end: () => {
        this.#streams.delete(body)
        return isKept
      },
    }
    if ('stream' in request) this.#streams.set(body, request.stream)
    this.#checkLater()
    return body
  }

  #checkLater(): void {
    if (this.#isCheckDue || this.#streams.size === 0) return
    this.#isCheckDue = true
    setTimeout(() => this.#check(), CHECK_MS).unref()
  }

  /** Discards the largest bodies first, so that unauthenticated callers cannot evict small requests. */
  #check(): void {
    this.#isCheckDue = false
    let bytes = 0
    for (const [body, { readableLength }] of [...this.#streams].sort(
      ([, a], [, b]) => a.readableLength - b.readableLength,
    )) {
      bytes += readableLength
      if (bytes > BYTES_MAX) body.discard()
    }
    this.#checkLater()
  }
}
