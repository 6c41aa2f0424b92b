/**
 * A member's stream to one node. Outgoing updates are batched while the previous message is being sent and until the
 * end of the event-loop iteration.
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
import { OffsetsByFence } from './offsets-by-fence.ts'
import { type Report, ReportQueue } from './report-queue.ts'
import { UnsentResults } from './unsent-results.ts'

/** Callbacks from a node's stream to the member. */
export interface NodeLinkEvents {
  opened(groupId: bigint, timelines: readonly TopicTimeline[]): void
  event(event: ConsumeEvent): void
  /** The node has answered the heartbeat sent at `sentMs`, on the `elapsedMs` clock. */
  answered(sentMs: number): void
  /**
   * Called when handlers may be able to start: a response was fully processed, or starting records were announced to
   * the leader.
   */
  changed(): void
  ended(reason: MillraceError): void
}

const OUTCOMES: Readonly<Record<HandledAs, SettledAs>> = {
  done: SettledAs.DONE,
  failed: SettledAs.FAILED,
  parked: SettledAs.PARKED,
  returned: SettledAs.RETURNED,
}

/** The stream is closed if the node is silent for this long. */
const SILENT_MS = 15_000
/** Minimum age of an unanswered heartbeat before an extra one is sent. */
const HEARTBEAT_MIN_MS = 500
/** How long acknowledgements are batched while fast handlers keep starting records. */
const GATHER_MS = 50
/** How long acknowledgements are batched while no record starts. Each message costs the node a log entry. */
const DONE_MS = 5
/** How long to wait for a node to confirm that the member leaves. After that, the node detects the closed stream. */
const LEAVE_MS = 1_000

/** An earlier node ignores a pause, and fails the attempt with this reason. */
export const NO_PAUSES = 'pauseKey() needs feature level 22: upgrade all nodes'

export class NodeLink {
  /** Whether the node knows `pauseKey()`. */
  pausesKeys = false
  /** Remaining credit: the number of records that the node may still send. */
  granted = 0
  /** Whether the node has reported a backlog and no credit. */
  isWaiting = false
  /** Whether the member has asked a node with a backlog to return unused credit, since it last granted any. */
  isWaitingChecked = false
  /**
   * When the node last exhausted its credit or got credit for a backlog, which suggests that more records are coming.
   */
  backlogMs: number = Number.NEGATIVE_INFINITY
  /** Whether the transport has pulled the first request of the member's stream. */
  hasBegun = false
  readonly #lease: ReadLease
  readonly #events: NodeLinkEvents
  readonly #abort = new AbortController()
  #next: ConsumeRequest
  #hasRequest = true
  /** Tracks whether the next message, which announces starting records to the leader, has been sent. */
  notice: LinkNotice = newNotice()
  /** Number of records whose handlers start as soon as the message that announces them to the leader is sent. */
  announcing = 0
  /** Whether a message was sent in this event-loop iteration. The next message waits for the iteration to end. */
  #isGathering = false
  readonly #done = new OffsetsByFence()
  readonly #returned = new OffsetsByFence()
  readonly #begun = new OffsetsByFence()
  readonly #reports = new ReportQueue(() => this.#sendSoon())
  readonly #results = new UnsentResults()
  /** When acknowledgements were last sent to the node. */
  #doneMs = 0
  #doneTimer: ReturnType<typeof setTimeout> | undefined
  #withdrawing = 0
  #ping = 0n
  /** Unanswered heartbeats, oldest first. */
  #pings: { readonly id: bigint; readonly sentMs: number }[] = []
  #receivedMs = runningMs()
  readonly #change = new Condition()
  #isOver = false
  /** Resolves when the stream has ended. Never rejects. */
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

  /** Announces to the node that these records are about to start. */
  begin(partition: number, records: readonly HeldRecord[]): void {
    if (records.length === 0) return
    for (const { fence, offset } of records) this.#begun.add(partition, fence, offset)
    this.notice.records += records.length
    this.announcing += records.length
    this.#sendSoon()
  }

  /** Tells the node that a crash of this process must not park the record. */
  excuse(partition: number, { fence, offset }: HeldRecord): void {
    const offsets = encodeOffsets([offset])
    this.#next.accompanied.push(create(BegunRecordsSchema, { partition, fence: BigInt(fence), offsets }))
    this.#sendSoon()
  }

  settle(partition: number, record: SettledRecord): void {
    const { fence, offset, outcome, details } = record
    if (details?.results !== undefined) {
      // `MemberPartition` settles the record again once the results' partitions are known.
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
    // A returned record without a delay or reason was never started, so it is batched with the other unstarted ones.
    if (outcome === 'returned' && details === undefined) this.#returned.add(partition, fence, offset)
    else if (details?.isPause === true)
      this.#next.settlements.push(
        settlement(partition, fence, [offset], 'failed', { error: NO_PAUSES, pausedKey: putOffKey! }),
      )
    else {
      const sent = {
        error,
        holdsKey: putOffKey !== undefined,
        unstarted: details?.isUnstarted === true,
        ...(delayMs !== undefined && { delayMs: Math.round(delayMs) }),
      }
      this.#next.settlements.push(settlement(partition, fence, [offset], outcome, sent))
    }
    this.#sendSoon()
  }

  /** Tells the node that no handler runs for these cancelled records, so that it unlocks their keys. */
  returnCancelled(partition: number, fence: number, offsets: readonly number[]): void {
    if (offsets.length === 0) return
    this.#next.settlements.push(settlement(partition, fence, offsets, 'returned', { error: '' }))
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

  /** Asks the node to return credit, unless such a request is already in flight. */
  withdraw(records: number): void {
    if (this.#withdrawing > 0 || records <= 0) return
    this.#withdrawing = records
    this.isWaitingChecked = this.isWaiting
    this.#next.withdraw = records
    this.#sendSoon()
  }

  /** Announces a graceful stop, so that the node does not blame the member's records for its exit. */
  stopping(): void {
    this.#next.stopping = true
    this.#sendSoon()
  }

  /** Lets the process end although this stream is open. */
  unref(): void {
    this.#lease.unref()
  }

  /** Reports how many of the member's handlers are running past their timeout. */
  overdue(handlers: number): void {
    this.#next.overdueHandlers = handlers
    this.#sendSoon()
  }

  /** Asks the node to commit the pending settlements immediately. */
  commitNow(): void {
    this.#next.urgent = true
    this.#sendSoon()
  }

  /** Sends a heartbeat, and closes the stream if the node has been silent for too long. */
  sendHeartbeat(): void {
    this.#requestAnswer()
    if (!this.#isSilent) return
    afterInput(() => {
      // Recheck after pending I/O: responses may have gone unread during an event-loop pause.
      if (this.#isOver || !this.#isSilent) return
      const silent = new MillraceError('CONNECTION_LOST', `${this.url} does not answer`)
      this.#lease.connection.reset(silent)
      this.close(silent)
    })
  }

  get #isSilent(): boolean {
    return runningMs() - this.#receivedMs > SILENT_MS
  }

  /** Sends a heartbeat unless a recent one is still unanswered. */
  sendHeartbeatIfDue(): void {
    const last = this.#pings.at(-1)
    if (last === undefined || elapsedMs() - last.sentMs > HEARTBEAT_MIN_MS) this.sendHeartbeat()
  }

  /** Notifies the node that the member is leaving. Resolves when the node ends the stream, or on timeout. */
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
    // Reuse a heartbeat that has not been sent yet.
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

  /** Schedules acknowledgements to be sent as a batch. A caller that awaits a confirmation uses `commitNow`. */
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
        this.#handleResponse(response)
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
    const canContinue = (): boolean => (this.#hasRequest ? !this.#isGathering : this.#isOver)
    for (;;) {
      if (!canContinue()) await this.#change.until(canContinue)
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
    // Acknowledgements with results must follow the plain acknowledgements of earlier records.
    request.settlements.push(...results)
    for (const { partition, fence, offsets } of this.#begun.take())
      request.begun.push(
        create(BegunRecordsSchema, { partition, fence: BigInt(fence), offsets: encodeOffsets(offsets) }),
      )
    this.#reports.take(request.reports)
    const { notice } = this
    this.notice = newNotice()
    this.#isGathering = true
    // Mark this request as sent only after the event loop's I/O phase. By then the kernel has it, and delivers it even
    // if a handler crashes the process.
    afterInput(() => this.#messageSent(notice))
    this.#next = create(ConsumeRequestSchema)
    this.#hasRequest = !this.#results.isEmpty && !request.leave
    return request
  }

  /**
   * Whether to leave pending acknowledgements out of this request, to batch them. Allowed for up to `GATHER_MS`, if the
   * request reports started records and has nothing urgent.
   */
  #mayGather({ settlements, joins, urgent, leave }: ConsumeRequest): boolean {
    // Never report a record's failure before pending acknowledgements: to keep key order, the leader would revoke later
    // records that are in fact done.
    const isNeeded = settlements.length + joins.length > 0 || urgent || leave
    return !isNeeded && !this.#begun.isEmpty && runningMs() - this.#doneMs < GATHER_MS
  }

  #messageSent(notice: LinkNotice): void {
    this.#isGathering = false
    notice.isSent = true
    this.announcing -= notice.records
    if (notice.records > 0 && !this.#isOver) this.#events.changed()
    if (this.#hasRequest) this.#sendSoon()
    else if (!this.#done.isEmpty) this.#sendDoneSoon()
  }

  #handleResponse(response: ConsumeResponse): void {
    this.#receivedMs = runningMs()
    const { hello, groupId, events, withdrawn, waiting, pong } = response
    if (hello !== undefined) {
      const timelines = response.timelines.map(({ id, offsets }) => ({ id, offsets: offsets.map(Number) }))
      this.pausesKeys = response.pausesKeys
      this.#events.opened(groupId, timelines)
    }
    if (pong !== 0n) {
      const answered = this.#pings.findLast(({ id }) => id <= pong)
      this.#pings = this.#pings.filter(({ id }) => id > pong)
      if (answered !== undefined) this.#events.answered(answered.sentMs)
    }
    for (const event of events) {
      // Clamp at 0: hand-outs resent from an earlier stream use no credit.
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
  /** Number of records that the message announces to the leader as about to be handled. */
  records: number
}

function newNotice(): LinkNotice {
  return { isSent: false, records: 0 }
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
    readonly pausedKey?: Uint8Array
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
