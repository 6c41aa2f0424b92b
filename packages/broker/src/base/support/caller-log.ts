/** Writes the lines that callers cause. Each has at most 1 KB, and warnings are limited in rate. */
import { setTimeout } from '@millrace/record/real-timers'
import type { Logger } from 'pino'
import { shortenedValues } from './shortened.ts'

/** The rest of a line is for names of fields, numbers, the time and the message. */
const TEXT_BYTES_MAX = 680
const PERIOD_MS = 10_000
/** Warnings in one period about all strangers together, and about each identity. */
const STRANGER_LINES_MAX = 50
const IDENTITY_LINES_MAX = 500

type Facts = Readonly<Record<string, unknown>>

interface Period {
  written: number
  leftOut: number
}

export class CallerLog {
  readonly #log: Pick<Logger, 'info' | 'warn'>
  /** By the name of the identity. */
  readonly #periods = new Map<string, Period>()

  constructor(log: Pick<Logger, 'info' | 'warn'>) {
    this.#log = log
  }

  /** Is never left out. */
  info(facts: Facts, message: string): void {
    this.#log.info(shortenedValues(facts, TEXT_BYTES_MAX), message)
  }

  /**
   * @param message must not hold text of the caller
   * @param who the identity; default: a stranger
   */
  warn(facts: Facts, message: string, who = ''): void {
    const period = this.#periodOf(who)
    if (period.written >= (who === '' ? STRANGER_LINES_MAX : IDENTITY_LINES_MAX)) {
      period.leftOut++
      return
    }
    period.written++
    this.#log.warn(shortenedValues(facts, TEXT_BYTES_MAX), message)
  }

  /** Counts a warning that is not written. */
  leaveOut(who: string): void {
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
