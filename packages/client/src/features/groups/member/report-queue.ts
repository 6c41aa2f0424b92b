/** Rate-limits the progress reports sent to one node. Only the latest report of each record is kept. */
import { create } from '@bufbuild/protobuf'
import { type MemberReport, MemberReportSchema } from '@millrace/proto'
import { LIMITS } from '@millrace/record'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import type { HeldRecord } from './held-record.ts'

/** A handler's progress. */
export interface Report {
  /** Progress from 0 to 100. Fractions are allowed. */
  readonly percent?: number | undefined
  /**
   * Describes what the handler is doing. Truncated to 200 characters, and visible to callers that may read the topic or
   * consume it as this consumer group.
   */
  readonly note?: string | undefined
}

const PAUSE_MS = 100
/** Maximum progress reports per message. The rest go in a later message. */
const REPORTS_MAX = 512

export class ReportQueue {
  readonly #waiting = new Map<HeldRecord, { readonly partition: number; readonly report: Report }>()
  readonly #due: () => void
  /** Rate-limit timer, started when handlers' progress reports are sent. */
  #pause: ReturnType<typeof setTimeout> | undefined

  /** @param due called when handlers' progress reports are ready to be sent */
  constructor(due: () => void) {
    this.#due = due
  }

  add(partition: number, record: HeldRecord, report: Report): void {
    const isFirst = this.#waiting.size === 0
    this.#waiting.set(record, { partition, report })
    if (isFirst && this.#pause === undefined) this.#due()
  }

  /**
   * Moves pending progress reports into a message if the rate limit allows it. Drops those of handlers that have ended.
   */
  take(taken: MemberReport[]): void {
    if (this.#waiting.size === 0 || this.#pause !== undefined) return
    for (const [record, { partition, report }] of this.#waiting) {
      if (taken.length >= REPORTS_MAX) break
      this.#waiting.delete(record)
      if (record.state !== 'running') continue
      const { percent, note = '' } = report
      taken.push(
        create(MemberReportSchema, {
          partition,
          fence: BigInt(record.fence),
          offset: BigInt(record.offset),
          report: { ...(percent !== undefined && { percent }), note: note.slice(0, LIMITS.noteCharactersMax) },
        }),
      )
    }
    this.#pause = setTimeout(() => {
      this.#pause = undefined
      if (this.#waiting.size > 0) this.#due()
    }, PAUSE_MS)
  }

  close(): void {
    clearTimeout(this.#pause)
    this.#waiting.clear()
  }
}
