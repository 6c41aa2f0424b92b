/** One partition as a member of a consumer group sees it: what it holds, and which handlers run. */
import { type ConsumeEvent, decodeOffsets, EndedAs, type HandOutPart } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { refusalOf } from '../../../producer/append-call.ts'
import { detailError } from '../../../transport/rpc-error.ts'
import type { JobResults } from '../../results/job-results.ts'
import type { AddressedSet } from '../../results/record-placement.ts'
import type { HandedOutRecord } from './handed-out-record.ts'
import { openHandedOut } from './handed-out-records.ts'
import { type HandledAs, isSettled, type SettleDetails, type SettledResults } from './held-record.ts'
import { HeldRecords } from './held-records.ts'
import type { NodeLink } from './node-link.ts'
import type { Report } from './report-queue.ts'

export class MemberPartition {
  readonly partition: number
  /** The stream to its leader; undefined while that is looked for. */
  link: NodeLink | undefined
  joinedMs = 0
  /** Attempts in a row to take part here that failed. */
  failures = 0
  /** The last word of a node was that no replica can go on. */
  isHalted = false
  readonly #where: string
  readonly #held = new HeldRecords<HandedOutRecord>()
  /** Whether this member may have been given up before it joined the leader. */
  #mayBeGivenUp = false
  /** Hand-outs of which more is to come. */
  readonly #parts = new Map<number, readonly HandedOutRecord[]>()
  /** The last one of each handler, for the next leader. */
  readonly #reports = new WeakMap<HandedOutRecord, Report>()
  /** Records that have put off their keys, until the leader has answered. Hand-outs in flight may have more of those keys. */
  readonly #puttingOff = new Set<HandedOutRecord>()

  constructor(topic: string, partition: number) {
    this.partition = partition
    this.#where = `${topic}/${partition}`
  }

  /** Records that are not settled. */
  get size(): number {
    return this.#held.size
  }

  /** Those of them that were not started. */
  get waiting(): number {
    return this.#held.size - this.#held.running
  }

  /** Records of which the leader knows that they begin now. */
  get announced(): number {
    return this.#held.announced
  }

  /** Whether the leader has answered everything that was settled. */
  get isAnswered(): boolean {
    return this.#held.isAnswered
  }

  /** Whether it is certain that the leader counts this member as alive. */
  isTrusted(elapsedMs: number): boolean {
    return this.#held.isTrusted(elapsedMs)
  }

  /** Whether what waits here waits for another record of its key, or for a handler. */
  mayStart(elapsedMs: number): boolean {
    return this.waiting === 0 || ((this.link?.announcing ?? 0) === 0 && this.#held.mayStart(elapsedMs))
  }

  /** The leader has answered what this member said at `sentMs`. */
  answered(sentMs: number): void {
    this.#held.answered(sentMs)
  }

  /** Takes part through `link`, with everything that its node has to know. */
  join(link: NodeLink, nowMs: number, elapsedMs: number): void {
    this.link = link
    this.joinedMs = nowMs
    this.#mayBeGivenUp = !this.#held.isTrusted(elapsedMs)
    this.#parts.clear()
    link.join(this.partition, this.#held.join())
    this.#held.announceAgain(link.notice)
    const { begun } = this.#held
    link.begin(this.partition, begun)
    for (const record of begun) {
      const report = this.#reports.get(record)
      if (report !== undefined) link.report(this.partition, record, report)
    }
    for (const settled of this.#held.unanswered) link.settle(this.partition, settled)
  }

  /**
   * Takes note of what the leader says.
   *
   * @throws CORRUPT_BATCH
   */
  take({ term, event }: ConsumeEvent, timeline: number): void {
    if (!this.#held.follow(Number(term), timeline)) return
    if (event.case === 'handedOut') {
      const { more } = event.value
      const fence = Number(event.value.fence)
      const before = this.#parts.get(fence)
      const opened = openHandedOut(event.value, this.#where)
      const records = before === undefined ? opened : [...before, ...opened]
      if (more) this.#parts.set(fence, records)
      else {
        this.#parts.delete(fence)
        // A result of which this member has not heard does not count: otherwise the record would not come again.
        // Appended results may count all the same, if a seek has brought the record back.
        for (const earlier of this.#held.add(fence, records))
          if (earlier.details?.results !== undefined) earlier.doubt()
          else if (earlier.outcome === undefined || earlier.outcome === 'done') earlier.lose()
          else earlier.confirm()
        this.#giveBackPutOff()
      }
    } else if (event.case === 'holds') this.#keepOnly(event.value)
    else if (event.case === 'ended') this.#end(event.value)
    else if (event.case === 'recalled') {
      const offsets = new Set(decodeOffsets(event.value.offsets))
      this.giveBack(undefined, ({ offset }) => offsets.has(offset))
    }
  }

  /** Tells the leader which records begin now, up to `count`. @returns how many */
  begin(elapsedMs: number, count: number, withNext: boolean): number {
    if (this.link === undefined) return 0
    const begun = this.#held.begin(elapsedMs, count, withNext, this.link.notice)
    this.link.begin(this.partition, begun)
    return begun.length
  }

  /** Starts the next record that may be handled now. */
  start(elapsedMs: number): HandedOutRecord | undefined {
    return this.#held.start(elapsedMs, this.link !== undefined)
  }

  settle(record: HandedOutRecord, outcome: HandledAs, details?: SettleDetails): void {
    const settled = this.#held.settle(record, outcome, details)
    if (settled !== undefined) this.link?.settle(this.partition, settled)
    // Taken away a moment ago: it is only for the handler to know.
    else record.outcome ??= outcome
    if (settled === undefined || details?.putOffKey === undefined || record.lock !== 0) return
    this.#puttingOff.add(record)
    this.giveBack(undefined, other => other.hasKey(details.putOffKey!))
  }

  /** The record is done if its results are appended, and has failed if they cannot be. */
  settleWithResults(record: HandedOutRecord, results: JobResults): void {
    const settled: SettledResults = { bytes: results.bytes, sets: undefined }
    record.results = results
    this.settle(record, 'done', { results: settled })
    if (!isSettled(record)) return
    const send = (sets: readonly AddressedSet[]): void => {
      settled.sets = sets
      this.link?.settle(this.partition, record)
    }
    const fail = (reason: unknown): void => {
      const refusal = refusalOf(reason)
      const failed = this.#held.failResults(record, refusal.message)
      if (failed === undefined) return
      this.link?.settle(this.partition, failed)
      this.link?.commitNow()
      record.refuse(refusal)
    }
    try {
      const addressed = results.address()
      if (addressed instanceof Promise) addressed.then(send, fail)
      else send(addressed)
    } catch (reason) {
      fail(reason)
    }
  }

  /** Does nothing where the record is no longer the handler's. */
  report(record: HandedOutRecord, report: Report): void {
    if (record.state !== 'running') return
    this.#reports.set(record, report)
    this.link?.report(this.partition, record, report)
  }

  /** Gives back the records that were not started, or the last `count` of them. @returns how many */
  giveBack(count?: number, test?: (record: HandedOutRecord) => boolean): number {
    const given = this.#held.giveBack(count, test)
    for (const settled of given) this.link?.settle(this.partition, settled)
    return given.length
  }

  /** Tells the handlers that run to stop; what they hold is still this member's. */
  interrupt(why: string): void {
    for (const record of this.#held.all) if (record.state === 'running') record.interrupt(why)
  }

  /** The member leaves: what its handlers have not settled goes to others. */
  abandon(): void {
    this.giveBack()
    for (const record of this.#held.all) record.abandon()
    // A handler that was told so must not get its result into the last message.
    this.link = undefined
  }

  /** Takes records from the handlers that run, and gives them back. What was settled still waits for its answer. */
  takeFromHandlers(): void {
    for (const record of [...this.#held.all]) {
      if (record.state !== 'running') continue
      record.lose()
      this.settle(record, 'returned', {})
    }
  }

  /** Resolves when what was said about a record counts. @throws RECORD_TAKEN_BACK */
  async confirmed(record: HandedOutRecord): Promise<void> {
    // With results it is urgent anyway.
    if (record.results === undefined) this.link?.commitNow()
    await record.confirmed()
  }

  #giveBackPutOff(): void {
    for (const record of this.#puttingOff) {
      if (record.state === 'over') this.#puttingOff.delete(record)
      else this.giveBack(undefined, other => other.hasKey(record.details!.putOffKey!))
    }
  }

  #keepOnly({ fence: given, offsets }: HandOutPart): void {
    const fence = Number(given)
    const kept = new Set(decodeOffsets(offsets))
    const missing = this.#held.unconfirmed(fence).filter(({ offset }) => !kept.has(offset))
    for (const lost of this.#held.keepOnly(fence, kept)) lost.lose()
    if (!this.#mayBeGivenUp) return
    // Settled before the connection was lost: by this member, or by the one that got the record after it.
    for (const record of missing) record.abandon()
  }

  #end({ fence, offsets, endedAs, refusal }: HandOutPart): void {
    for (const record of this.#held.end(Number(fence), decodeOffsets(offsets))) {
      record.isParked = endedAs === EndedAs.PARKED
      if (record.outcome === undefined || endedAs === EndedAs.TAKEN) record.lose()
      else if (endedAs === EndedAs.IN_DOUBT) record.doubt()
      else {
        if (endedAs === EndedAs.REFUSED) refuse(record, refusal)
        record.confirm()
      }
    }
  }
}

function refuse(record: HandedOutRecord, detail: HandOutPart['refusal']): void {
  const error =
    detail === undefined
      ? new MillraceError('INTERNAL', `the results of record ${record.offset} were refused`, { outcome: 'not_stored' })
      : detailError(detail)
  record.results?.noteRefusal(error)
  record.refuse(error)
}
