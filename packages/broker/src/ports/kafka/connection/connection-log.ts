/**
 * Logs why Kafka connections were closed. Rate and size are limited, since clients control the frequency and part of
 * the text.
 */
import { performance } from '@millrace/record/real-timers'
import type { Logger } from 'pino'
import { shortened } from '../../../base/support/shortened.ts'

const LINES_MAX = 20
const PERIOD_MS = 60_000
/** Truncates the reason so that a log line stays below 1 KB. */
const REASON_BYTES_MAX = 720

export class ConnectionLog {
  readonly #log: Pick<Logger, 'warn'>
  #sinceMs = Number.NEGATIVE_INFINITY
  #lines = 0
  #leftOut = 0

  constructor(log: Pick<Logger, 'warn'>) {
    this.#log = log
  }

  warn(from: string | undefined, message: string, reason?: string): void {
    const nowMs = performance.now()
    if (nowMs - this.#sinceMs >= PERIOD_MS) {
      this.#sinceMs = nowMs
      this.#lines = 0
    }
    if (++this.#lines > LINES_MAX) {
      this.#leftOut++
      return
    }
    const facts = {
      from,
      ...(reason !== undefined && { reason: shortened(reason, REASON_BYTES_MAX).replaceAll(/\p{Cc}/gu, '?') }),
      ...(this.#leftOut > 0 && { sinceLastLine: this.#leftOut }),
    }
    this.#leftOut = 0
    this.#log.warn(facts, message)
  }
}
