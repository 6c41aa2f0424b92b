/**
 * The stream of a member to one node. What is to be said gathers while the last message is on its way, and until the program
 * has read its input, and leaves with the next one.
 */
import { create } from '@bufbuild/protobuf'
import {
  BegunRecordsSchema,
  type ConsumeEvent,
  type ConsumeRequest,
  ConsumeRequestSchema,
  type ConsumeResponse,
  countOffsets,
  encodeOffsets,
  PartitionJoinSchema,
  SettledAs,
  type SettledRecords,
  SettledRecordsSchema,
} from '@millrace/proto'
import { Condition, MillraceError, type TopicTimeline } from '@millrace/record'
import { setTimeout } from '@millrace/record/real-timers'
import { afterInput, elapsedMs, runningMs, timeLimit } from '../../../base/running-clock.ts'
import type { ReadLease } from '../../../transport/connection.ts'
import { rpcError } from '../../../transport/rpc-error.ts'
import type { HandledAs, HeldRecord, Notice, SettledRecord } from './held-record.ts'
import { type Report, ReportQueue } from './report-queue.ts'
import { UnsentResults } from './unsent-results.ts'

/** What the member is told. */
export interface NodeLinkEvents {
  opened(groupId: bigint, timelines: readonly TopicTimeline[]): void
  event(event: ConsumeEvent): void
  /** The node has answered what the member said at `sentMs`, by `elapsedMs`. */
  answered(sentMs: number): void
  /** Records may start: a message of the node was passed on as a whole, or one that names records has left. */
  changed(): void
  ended(reason: MillraceError): void
}

const OUTCOMES: Readonly<Record<HandledAs, SettledAs>> = {
  done: SettledAs.DONE,
  failed: SettledAs.FAILED,
  parked: SettledAs.PARKED,
  returned: SettledAs.RETURNED,
}

/** A node that does not answer for so long is given up. */
const SILENT_MS = 15_000
/** A sign of life that was given so lately is not repeated. */
const HEARTBEAT_MIN_MS = 500
/** So long records that are done wait for others, while quick handlers begin the next ones. */
const GATHER_MS = 50
/** The same while none begins: each message costs the node an entry in its log. */
const DONE_MS = 5
/** How long a node may take to hear that the member leaves. Otherwise it finds out by itself. */
const LEAVE_MS = 1_000

export class NodeLink {
  /** Records that the node may still send. */
  granted = 0
  /** Whether the node has records and no room for them. */
  isWaiting = false
  /** Whether it was asked for room back since it has said so. It may have said it before the last grant arrived. */
  isWaitingChecked = false
  /** When the node last used up its room, or got room for waiting records: more are probably on their way. */
  backlogMs: number = Number.NEGATIVE_INFINITY
  /** Whether the transport has asked for the first request. */
  hasBegun = false
  readonly #lease: ReadLease
  readonly #events: NodeLinkEvents
  readonly #abort = new AbortController()
  #next: ConsumeRequest
  #hasRequest = true
  /** Of the next message. */
  notice: LinkNotice = newNotice()
  /** Records that begin as soon as the node was told. */
  announcing = 0
  /** Whether a message has left in this turn of the program: the next one waits until it is over. */
  #isGathering = false
  readonly #done = new OffsetsByFence()
  readonly #returned = new OffsetsByFence()
  readonly #begun = new OffsetsByFence()
  readonly #reports = new ReportQueue(() => this.#sendSoon())
  readonly #results = new UnsentResults()
  /** When the node last heard what is done. */
  #doneMs = 0
  #doneTimer: ReturnType<typeof setTimeout> | undefined
  #withdrawing = 0
  #ping = 0n
  /** Signs of life without an answer, the oldest first. */
  #pings: { readonly id: bigint; readonly sentMs: number }[] = []
  #receivedMs = runningMs()
  readonly #change = new Condition()
  #isOver = false
  /** Never rejects. */
  readonly #ended: Promise<void>

  constructor(lease: ReadLease, first: ConsumeRequest, events: NodeLinkEvents) {
    this.#lease = lease
    this.#events = events
    this.#next = first
    this.#ended = this.#run()
  }

  get url(): string {
    return this.#lease.connection.url
  }

  get isOver(): boolean {
    return this.#isOver
  }

  join(partition: number, fences: readonly number[]): void {
    this.#next.joins.push(create(PartitionJoinSchema, { partition, fences: fences.map(BigInt) }))
    this.#requestAnswer()
  }

  /** Tells the node that these records begin, however this program ends. */
  begin(partition: number, records: readonly HeldRecord[]): void {
    if (records.length === 0) return
    for (const { fence, offset } of records) this.#begun.add(partition, fence, offset)
    this.notice.records += records.length
    this.announcing += records.length
    this.#sendSoon()
  }

  settle(partition: number, record: SettledRecord): void {
    const { fence, offset, outcome, details } = record
    if (details?.results !== undefined) {
      // The partition settles it again when they are addressed.
      if (details.results.sets === undefined) return
      this.#results.add(partition, record, details.results.sets)
      this.#sendSoon()
      return
    }
    if (outcome === 'done') {
      this.#done.add(partition, fence, offset)
      this.#sendDoneSoon()
      return
    }
    const { delayMs, error = '', putOffKey } = details ?? {}
    // Only records that no handler has started are returned without details.
    if (outcome === 'returned' && details === undefined) this.#returned.add(partition, fence, offset)
    else {
      const sent = {
        error,
        holdsKey: putOffKey !== undefined,
        ...(delayMs !== undefined && { delayMs: Math.round(delayMs) }),
      }
      this.#next.settlements.push(settlement(partition, fence, [offset], outcome, sent))
    }
    this.#sendSoon()
  }

  report(partition: number, record: HeldRecord, report: Report): void {
    this.#reports.add(partition, record, report)
  }

  grant(records: number): void {
    this.granted += records
    if (this.isWaiting) this.backlogMs = runningMs()
    this.isWaiting = false
    this.isWaitingChecked = false
    this.#next.grant += records
    this.#sendSoon()
  }

  /** Asks the node to give room back, unless that is under way. */
  withdraw(records: number): void {
    if (this.#withdrawing > 0 || records <= 0) return
    this.#withdrawing = records
    this.isWaitingChecked = this.isWaiting
    this.#next.withdraw = records
    this.#sendSoon()
  }

  /** The member ends soon, in order: that is not what its records have done to it. */
  stopping(): void {
    this.#next.stopping = true
    this.#sendSoon()
  }

  /** Says how many handlers of the member run on after their time limit. */
  overdue(handlers: number): void {
    this.#next.overdueHandlers = handlers
    this.#sendSoon()
  }

  /** Has the node commit what was settled. */
  commitNow(): void {
    this.#next.urgent = true
    this.#sendSoon()
  }

  /** Gives a sign of life, and finds out whether the node is there. */
  sendHeartbeat(): void {
    this.#requestAnswer()
    if (!this.#isSilent) return
    afterInput(() => {
      // After a pause of the program there are answers that it has not read before.
      if (this.#isOver || !this.#isSilent) return
      const silent = new MillraceError('CONNECTION_LOST', `${this.url} does not answer`)
      this.#lease.connection.reset(silent)
      this.close(silent)
    })
  }

  get #isSilent(): boolean {
    return runningMs() - this.#receivedMs > SILENT_MS
  }

  /** Like `sendHeartbeat`, unless that was done a moment ago. */
  sendHeartbeatIfDue(): void {
    const last = this.#pings.at(-1)
    if (last === undefined || elapsedMs() - last.sentMs > HEARTBEAT_MIN_MS) this.sendHeartbeat()
  }

  /** Says that the member does not come back. Resolves when the node has ended the stream, or does not answer. */
  async leave(): Promise<void> {
    this.#next.leave = true
    this.#isOver = true
    this.#sendSoon()
    const limit = timeLimit(LEAVE_MS, () => this.#abort.abort())
    await this.#ended
    limit.cancel()
  }

  close(reason: MillraceError): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#abort.abort(reason)
    this.#change.notify()
    this.#events.ended(reason)
  }

  #requestAnswer(): void {
    // One that has not left yet stands for this one, too.
    if (this.#next.ping === 0n) {
      this.#next.ping = ++this.#ping
      this.#pings.push({ id: this.#ping, sentMs: elapsedMs() })
    }
    this.#sendSoon()
  }

  #sendSoon(): void {
    this.#hasRequest = true
    this.#change.notify()
  }

  /** Together with others that are done soon. Somebody who waits for the result calls `commitNow`. */
  #sendDoneSoon(): void {
    if (this.#hasRequest || this.#doneTimer !== undefined) return
    const waitMs = this.#doneMs + DONE_MS - runningMs()
    if (waitMs <= 0) {
      this.#sendSoon()
      return
    }
    this.#doneTimer = setTimeout(() => {
      this.#doneTimer = undefined
      if (!this.#done.isEmpty) this.#sendSoon()
    }, waitMs)
  }

  async #run(): Promise<void> {
    const { connection } = this.#lease
    try {
      for await (const response of connection.groups.consume(this.#requests(), { signal: this.#abort.signal }))
        this.#take(response)
      this.close(new MillraceError('CONNECTION_LOST', `${this.url} has ended the stream`))
    } catch (reason) {
      this.close(rpcError(reason, 'not-sent'))
    } finally {
      this.#reports.close()
      this.#lease.release()
    }
  }

  async *#requests(): AsyncGenerator<ConsumeRequest> {
    this.hasBegun = true
    const mayGoOn = (): boolean => (this.#hasRequest ? !this.#isGathering : this.#isOver)
    for (;;) {
      if (!mayGoOn()) await this.#change.until(mayGoOn)
      if (!this.#hasRequest) return
      const request = this.#takeRequest()
      yield request
      if (request.leave) return
    }
  }

  #takeRequest(): ConsumeRequest {
    const request = this.#next
    const results = this.#results.take()
    request.urgent ||= results.length > 0
    for (const { partition, fence, offsets } of this.#returned.take())
      request.settlements.push(settlement(partition, fence, offsets, 'returned', { error: '', unstarted: true }))
    if (!this.#mayGather(request)) {
      this.#doneMs = runningMs()
      for (const { partition, fence, offsets } of this.#done.take())
        request.settlements.push(settlement(partition, fence, offsets, 'done', { error: '' }))
    }
    // Behind the records that were done before them.
    request.settlements.push(...results)
    for (const { partition, fence, offsets } of this.#begun.take())
      request.begun.push(
        create(BegunRecordsSchema, { partition, fence: BigInt(fence), offsets: encodeOffsets(offsets) }),
      )
    this.#reports.take(request.reports)
    const { notice } = this
    this.notice = newNotice()
    this.#isGathering = true
    // By then the system has the message, and sends it even if a handler ends this process.
    afterInput(() => this.#messageLeft(notice))
    this.#next = create(ConsumeRequestSchema)
    this.#hasRequest = !this.#results.isEmpty && !request.leave
    return request
  }

  /** Whether records that are done can wait for others, while quick handlers begin the next ones. */
  #mayGather({ settlements, joins, urgent, leave }: ConsumeRequest): boolean {
    // The failure of a record takes back those behind it that are not known to be done.
    const isNeeded = settlements.length + joins.length > 0 || urgent || leave
    return !isNeeded && !this.#begun.isEmpty && runningMs() - this.#doneMs < GATHER_MS
  }

  #messageLeft(notice: LinkNotice): void {
    this.#isGathering = false
    notice.isSent = true
    this.announcing -= notice.records
    if (notice.records > 0 && !this.#isOver) this.#events.changed()
    if (this.#hasRequest) this.#sendSoon()
    else if (!this.#done.isEmpty) this.#sendDoneSoon()
  }

  #take(response: ConsumeResponse): void {
    this.#receivedMs = runningMs()
    const { hello, groupId, events, withdrawn, waiting, pong } = response
    if (hello !== undefined) {
      const timelines = response.timelines.map(({ id, offsets }) => ({ id, offsets: offsets.map(Number) }))
      this.#events.opened(groupId, timelines)
    }
    if (pong !== 0n) {
      const answered = this.#pings.findLast(({ id }) => id <= pong)
      this.#pings = this.#pings.filter(({ id }) => id > pong)
      if (answered !== undefined) this.#events.answered(answered.sentMs)
    }
    for (const event of events) {
      // What an earlier stream did not deliver comes again, and takes up no room.
      if (event.event.case === 'handedOut') {
        this.granted = Math.max(0, this.granted - countOffsets(event.event.value.offsets))
        if (this.granted === 0) this.backlogMs = runningMs()
      }
      this.#events.event(event)
    }
    if (waiting) this.isWaiting = true
    if (withdrawn !== undefined) {
      this.granted -= withdrawn
      this.#withdrawing = 0
    }
    this.#events.changed()
  }
}

interface LinkNotice extends Notice {
  /** How many records it names. */
  records: number
}

function newNotice(): LinkNotice {
  return { isSent: false, records: 0 }
}

/** Offsets that are said together, by partition and fence. */
class OffsetsByFence {
  readonly #partitions = new Map<number, Map<number, number[]>>()

  add(partition: number, fence: number, offset: number): void {
    let fences = this.#partitions.get(partition)
    if (fences === undefined) {
      fences = new Map()
      this.#partitions.set(partition, fences)
    }
    const offsets = fences.get(fence)
    if (offsets === undefined) fences.set(fence, [offset])
    else offsets.push(offset)
  }

  get isEmpty(): boolean {
    return this.#partitions.size === 0
  }

  *take(): Generator<{ readonly partition: number; readonly fence: number; readonly offsets: readonly number[] }> {
    for (const [partition, fences] of this.#partitions)
      for (const [fence, offsets] of fences) yield { partition, fence, offsets: offsets.sort((a, b) => a - b) }
    this.#partitions.clear()
  }
}

function settlement(
  partition: number,
  fence: number,
  offsets: readonly number[],
  outcome: HandledAs,
  details: {
    readonly error: string
    readonly delayMs?: number
    readonly unstarted?: boolean
    readonly holdsKey?: boolean
  },
): SettledRecords {
  return create(SettledRecordsSchema, {
    partition,
    fence: BigInt(fence),
    offsets: encodeOffsets(offsets),
    outcome: OUTCOMES[outcome],
    ...details,
  })
}
