/**
 * Reports that wait to be sent to one node. Only the last one of each record counts, and they leave a few times a second,
 * however often handlers report.
 */
import { create } from '@bufbuild/protobuf'
import { type MemberReport, MemberReportSchema } from '@millrace/proto'
import { LIMITS } from '@millrace/record'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import type { HeldRecord } from './held-record.ts'

/** How far a handler is. */
export interface Report {
  /** From 0 to 100, with fractions. */
  readonly percent?: number | undefined
  /** What it does now. Cut at 200 characters. Shown to those who may read the topic or consume it as this group. */
  readonly note?: string | undefined
}

const PAUSE_MS = 100
/** Of one message. The others leave with the next one. */
const REPORTS_MAX = 512

export class ReportQueue {
  readonly #waiting = new Map<HeldRecord, { readonly partition: number; readonly report: Report }>()
  readonly #due: () => void
  /** Runs after reports have left. */
  #pause: ReturnType<typeof setTimeout> | undefined

  /** @param due `take` is to be called soon */
  constructor(due: () => void) {
    this.#due = due
  }

  add(partition: number, record: HeldRecord, report: Report): void {
    const isFirst = this.#waiting.size === 0
    this.#waiting.set(record, { partition, report })
    if (isFirst && this.#pause === undefined) this.#due()
  }

  /** Moves those that may leave now to a message. Those of handlers that have ended are dropped. */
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
