/** Writes log lines that callers can trigger. Each line is capped at 1 KB, and warnings are rate-limited. */
import { setTimeout } from '@millrace/record/real-timers'
import type { Logger } from 'pino'
import { shortenedValues } from './shortened.ts'

/** Text budget of a 1 KB log line. The remainder is for field names, numbers, the timestamp and the message. */
const TEXT_BYTES_MAX = 680
const PERIOD_MS = 10_000
/** Maximum logged warnings per 10 s: for all unauthenticated callers together, and for each identity. */
const UNAUTHENTICATED_LINES_MAX = 50
const IDENTITY_LINES_MAX = 500
const REPEAT_MS = 60_000

type Facts = Readonly<Record<string, unknown>>

interface Period {
  written: number
  leftOut: number
}

export class CallerLog {
  readonly #log: Pick<Logger, 'info' | 'warn'>
  /** Current rate-limit period by identity name. */
  readonly #periods = new Map<string, Period>()
  /** The keys for which `infoOncePerMinute` has written a line in the last minute. */
  readonly #recent = new Set<string>()

  constructor(log: Pick<Logger, 'info' | 'warn'>) {
    this.#log = log
  }

  /** Logs at info level, without a rate limit. */
  info(facts: Facts, message: string): void {
    this.#log.info(shortenedValues(facts, TEXT_BYTES_MAX), message)
  }

  /** Logs at info level, unless a line with this key was written in the last minute. */
  infoOncePerMinute(facts: Facts, message: string, key: string): void {
    if (this.#recent.has(key)) return
    this.#recent.add(key)
    setTimeout(() => this.#recent.delete(key), REPEAT_MS).unref()
    this.info(facts, message)
  }

  /**
   * @param message must not contain caller-supplied text
   * @param who the identity name; '' for an unauthenticated caller
   */
  warn(facts: Facts, message: string, who = ''): void {
    const period = this.#periodOf(who)
    if (period.written >= (who === '' ? UNAUTHENTICATED_LINES_MAX : IDENTITY_LINES_MAX)) {
      period.leftOut++
      return
    }
    period.written++
    this.#log.warn(shortenedValues(facts, TEXT_BYTES_MAX), message)
  }

  /** Counts a suppressed warning. */
  countSuppressed(who: string): void {
    this.#periodOf(who).leftOut++
  }

  #periodOf(who: string): Period {
    const known = this.#periods.get(who)
    if (known !== undefined) return known
    const period = { written: 0, leftOut: 0 }
    this.#periods.set(who, period)
    setTimeout(() => {
      this.#periods.delete(who)
      const { leftOut } = period
      if (leftOut > 0) this.#log.warn({ audit: 'refusal', who, leftOut }, 'more refusals were left out of the log')
    }, PERIOD_MS).unref()
    return period
  }
}
