/**
 * Caches the next occurrences of the cron expressions in one batch, which may have more of them than `nextOccurrence`
 * caches.
 */
import { nextOccurrence, type Repetition } from './recurrence.ts'

export class BatchTimes {
  /**
   * Caches the next occurrence per time zone and cron expression. Parsed expressions are not cached, because each takes
   * 80 KB.
   */
  readonly #known = new Map<string, { readonly fromMs: number; readonly nextMs: number }>()

  /** The first occurrence after `timeMs`. Throws like `nextOccurrence`. */
  next(repetition: Repetition, timeMs: number): number {
    if (repetition.everyMs > 0n) return nextOccurrence(repetition, timeMs, timeMs)
    const key = `${repetition.timeZone} ${repetition.cron}`
    const known = this.#known.get(key)
    if (known !== undefined && known.fromMs <= timeMs && timeMs < known.nextMs) return known.nextMs
    const nextMs = nextOccurrence(repetition, timeMs, timeMs)
    this.#known.set(key, { fromMs: timeMs, nextMs })
    return nextMs
  }
}
