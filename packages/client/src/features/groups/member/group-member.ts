/**
 * A member of a consumer group: takes part in every partition of a topic through one stream to each node that leads some
 * of them, and starts records as long as there are places for handlers.
 */
import { create, type MessageInitShape } from '@bufbuild/protobuf'
import { type ConsumeEvent, ConsumeRequestSchema, type GroupOptionsSchema } from '@millrace/proto'
import { Condition, FIRST_TIMELINE, MillraceError, type TopicTimeline } from '@millrace/record'
import { clearInterval, clearTimeout, setInterval, setTimeout } from '@millrace/record/real-timers'
import { backoffMs } from '../../../base/backoff.ts'
import { cancelled, sleep } from '../../../base/cancellation.ts'
import { elapsedMs, runningMs, timeLimit } from '../../../base/running-clock.ts'
import type { ReaderContext } from '../../../reader/reader-context.ts'
import { isRenewal } from '../../../transport/authorized-transport.ts'
import { CLIENT_HELLO } from '../../../transport/connection.ts'
import { detailError, isTransient, rpcError } from '../../../transport/rpc-error.ts'
import type { HandedOutRecord } from './handed-out-record.ts'
import { HandlerLimit } from './handler-limit.ts'
import { HandlerPlaces, type PlaceUser } from './handler-places.ts'
import { MemberPartition } from './member-partition.ts'
import { MemberRoom, type RoomUser } from './member-room.ts'
import { NodeLink } from './node-link.ts'
import { Pace } from './pace.ts'
import { Patience } from './patience.ts'
import { StreamCheck } from './stream-check.ts'

export interface GroupMemberOptions {
  readonly topic: string
  readonly group: string
  readonly name: string
  readonly options: MessageInitShape<typeof GroupOptionsSchema>
  /** Records that may be handled at a time. */
  readonly concurrency: number
  /** Shared with the members of other topics. Default: its own. */
  readonly places?: HandlerPlaces
  /** How long a handler may take, in ms. Default: as long as it needs. */
  readonly timeoutMs?: number
  /** Whether records may be here before a handler is free for them. */
  readonly fetchesAhead: boolean
  /**
   * Starts a handler. It must call `settled` once it has settled the record, and `ended` when a handler ends that was overdue.
   */
  readonly start: (held: HandedOutRecord, partition: MemberPartition) => void
  /** A node has let it take part in the group. */
  readonly joined: () => void
  /** Trying again does not help. */
  readonly failed: (error: MillraceError) => void
}

/** What is left to do with members that take part. */
export type Membership = Pick<GroupMember, 'stop' | 'leave' | 'close'>

/** Quick handlers begin so many records with one message. */
const BEGIN_RECORDS = 512
/** Well below the time for which a member trusts an answer. */
const HEARTBEAT_MS = 2_000
/** How long a node may take to answer a call. */
const CALL_MS = 3_000
const BACKOFF = { backoffMinMs: 20, backoffMaxMs: 2_000 }
/** A member that took part for so long starts over with its backoff. */
const STEADY_MS = 2_000

export class GroupMember implements PlaceUser, RoomUser {
  /** The topic's timelines, as reported by the node that the member joined last. */
  timelines: readonly TopicTimeline[] = []
  readonly #context: ReaderContext
  readonly #options: GroupMemberOptions
  readonly #id = 1 + Math.floor(Math.random() * (Number.MAX_SAFE_INTEGER - 1))
  readonly #partitions: MemberPartition[] = []
  readonly #links = new Map<string, NodeLink>()
  readonly #over = new AbortController()
  readonly #timer: ReturnType<typeof setInterval>
  readonly #shared: HandlerPlaces
  readonly #pace: Pace
  readonly #check: StreamCheck
  readonly #limit: HandlerLimit<HandedOutRecord>
  readonly #room: MemberRoom
  #groupId = 0n
  /** Handlers that run now, and have not reached their time limit. */
  #running = 0
  /** Handlers that run on after it. */
  #overdue = 0
  /** What `elapsedMs` said when it was read last. */
  #elapsed = { readMs: Number.NEGATIVE_INFINITY, ms: 0 }
  /** Its handler has not returned yet. */
  #starting: HandedOutRecord | undefined
  /** Partition that the next search for a record begins with. */
  #turn = 0
  #searchedMs: number
  #topicId = 0
  /** Whether a search for partitions is under way. */
  #isSearching = false
  #isStopping = false
  #leaving: Promise<void> | undefined
  readonly #progress = new Condition()
  /** With which less preferred topics wait. */
  readonly #patience = new Patience()
  /** Lets others have the places that were kept free. */
  #patienceTimer: ReturnType<typeof setTimeout> | undefined

  constructor(context: ReaderContext, options: GroupMemberOptions) {
    this.#shared = options.places ?? new HandlerPlaces(options.concurrency)
    this.#shared.add(this)
    this.#pace = new Pace(this.#shared.count)
    this.#context = context
    this.#options = options
    this.#room = new MemberRoom(this, {
      links: this.#links,
      partitions: this.#partitions,
      pace: this.#pace,
      fetchesAhead: options.fetchesAhead,
      isShared: options.places !== undefined,
      work: () => this.#shared.work(),
    })
    this.#searchedMs = context.now()
    const { topic, group, options: created } = options
    this.#check = new StreamCheck({
      ask: ({ groups }, signal) =>
        groups.createGroup({ topic, group, options: created }, { signal, timeoutMs: CALL_MS }),
      isHeldBack: () => [...this.#links.values()].some(link => !link.hasBegun),
      refused: url => this.#fail(noStreams(url, topic, group)),
    })
    const { timeoutMs = Number.POSITIVE_INFINITY } = options
    this.#limit = new HandlerLimit(timeoutMs, record =>
      record.expire(new DOMException(`the handler took longer than its time limit of ${timeoutMs} ms`, 'TimeoutError')),
    )
    if (options.places !== undefined) this.#awaitRecords()
    this.#timer = setInterval(() => this.#sendHeartbeats(), HEARTBEAT_MS)
    void this.#findPartitions()
  }

  /** As the following ones for {@link HandlerPlaces}. */
  get running(): number {
    return this.#running
  }

  get overdue(): number {
    return this.#overdue
  }

  get coming(): number {
    if (!this.mayStart) return 0
    if (this.#patience.isOn(runningMs())) return this.#shared.count
    let announcing = 0
    for (const link of this.#links.values()) announcing += link.announcing
    return announcing
  }

  /** How many handlers may run. */
  get places(): number {
    return this.#shared.of(this)
  }

  /** A handler has settled its record, or is overdue. */
  settled(record: HandedOutRecord): void {
    this.#running--
    this.#limit.end(record)
    // The loop that has started it goes on by itself.
    if (record === this.#starting) return
    this.#pace.end(record, runningMs())
    if (record.isOverdue) this.#setOverdue(this.#overdue + 1)
    this.#shared.work()
  }

  /** An overdue handler has ended. */
  ended(): void {
    this.#setOverdue(this.#overdue - 1)
    this.#shared.work()
  }

  #setOverdue(count: number): void {
    this.#overdue = count
    for (const link of this.#links.values()) link.overdue(count)
  }

  /**
   * Starts nothing more, waits for the handlers, and leaves when everything that was settled is committed. Overdue handlers
   * run on: their records have failed.
   *
   * @param graceMs after this time handlers are told to stop
   * @throws MillraceError CANCELLED when that takes longer than `limitMs` after the last handler
   */
  async stop({ limitMs, graceMs }: { readonly limitMs: number; readonly graceMs: number }): Promise<void> {
    this.#beginToStop()
    const grace = timeLimit(graceMs, () => {
      for (const partition of this.#partitions) partition.interrupt('the worker is being stopped')
    })
    await this.#until(() => this.#running === 0)
    grace.cancel()
    if (await this.#closeWhenAnswered(limitMs)) return
    const message = `settlements of group ${this.#options.group} were not confirmed within ${limitMs} ms: their records may come again`
    throw new MillraceError('CANCELLED', message, { outcome: 'unknown' })
  }

  /**
   * Does not wait for handlers: their records go to other members. Leaves when what was settled before is answered, or after
   * `limitMs`, so that a caller that awaits a settlement learns whether it counts.
   */
  leave(limitMs: number): Promise<void> {
    this.#leaving ??= this.#leave(limitMs)
    return this.#leaving
  }

  async #leave(limitMs: number): Promise<void> {
    this.#isStopping = true
    // An operator may end the subscription just before it settles its last delivery. Handlers that end by their signal come later.
    const taken = Promise.resolve().then(async () => {
      if (this.#partitions.every(partition => partition.isAnswered)) return await this.close()
      for (const partition of this.#partitions) partition.takeFromHandlers()
      this.#beginToStop()
      await this.#closeWhenAnswered(limitMs)
    })
    for (const partition of this.#partitions) partition.interrupt('the record was taken away')
    await taken
  }

  #beginToStop(): void {
    this.#isStopping = true
    for (const link of this.#links.values()) link.stopping()
    this.#giveAllBack()
  }

  /** @returns false where `limitMs` was over before */
  async #closeWhenAnswered(limitMs: number): Promise<boolean> {
    for (const link of this.#links.values()) link.commitNow()
    let isLate = false
    const limit = timeLimit(limitMs, () => {
      isLate = true
      this.#progress.notify()
    })
    await this.#until(() => isLate || this.#partitions.every(partition => partition.isAnswered))
    limit.cancel()
    const isUnconfirmed = isLate && !this.#over.signal.aborted
    await this.close()
    return !isUnconfirmed
  }

  /** Leaves at once. What was not settled goes to other members. Resolves when the nodes know. */
  async close(): Promise<void> {
    if (this.#over.signal.aborted) return
    this.#over.abort()
    this.#check.stop()
    this.#limit.close()
    this.#room.close()
    clearInterval(this.#timer)
    clearTimeout(this.#patienceTimer)
    const links = [...this.#links.values()]
    this.#links.clear()
    this.#context.status.remove(this)
    for (const partition of this.#partitions) partition.abandon()
    this.#progress.notify()
    await Promise.all(links.map(link => link.leave()))
  }

  /** Resolves when it holds, or the member is closed. */
  async #until(holds: () => boolean): Promise<void> {
    const isOver = (): boolean => this.#over.signal.aborted || holds()
    if (!isOver()) await this.#progress.until(isOver)
  }

  /**
   * Takes part in all partitions of the topic, also in those that are added later.
   *
   * @param failures searches in a row that failed
   */
  async #findPartitions(failures = 0): Promise<void> {
    const { directory } = this.#context
    const { topic } = this.#options
    const known = this.#partitions.length
    this.#isSearching = true
    try {
      const { id, partitions } = await (known === 0
        ? directory.topic(topic, this.#over.signal)
        : directory.refresh(topic, this.#over.signal))
      if (partitions > known) this.#topicId = id
      for (let partition = known; partition < partitions; partition++) {
        const added = new MemberPartition(topic, partition)
        this.#partitions.push(added)
        void this.#attach(added)
      }
      this.#isSearching = false
    } catch (reason) {
      await this.#retry(rpcError(reason, 'not-sent'), failures + 1, () => this.#findPartitions(failures + 1))
    }
  }

  /** Finds the leader of a partition, and takes part there. */
  async #attach(partition: MemberPartition): Promise<void> {
    if (this.#over.signal.aborted) return
    const { directory, now } = this.#context
    try {
      const { leaderNodes } = await directory.topic(this.#options.topic, this.#over.signal)
      const { url } = await directory.route(this.#options.topic, partition.partition, this.#over.signal, this.#topicId)
      // Every node passes the stream on to the one that is meant.
      const node = leaderNodes[partition.partition] ?? 0
      if (this.#over.signal.aborted) return
      const link = this.#linkTo(url, node)
      partition.join(link, now(), elapsedMs())
      if (this.#isStopping) link.commitNow()
      this.#shared.work()
    } catch (reason) {
      await this.#rejoin(partition, rpcError(reason, 'not-sent'))
    }
  }

  async #rejoin(partition: MemberPartition, reason: MillraceError): Promise<void> {
    const { now, directory } = this.#context
    if (partition.link !== undefined && now() - partition.joinedMs > STEADY_MS) partition.failures = 0
    partition.link = undefined
    partition.failures++
    partition.isHalted = reason.code === 'PARTITION_HALTED'
    directory.forget(this.#options.topic)
    await this.#retry(reason, partition.failures, () => this.#attach(partition))
  }

  /** Does not wait for the next try: a long outage would leave a chain of promises behind. */
  async #retry(reason: MillraceError, failures: number, tryAgain: () => Promise<void>): Promise<void> {
    const { signal } = this.#over
    const { closed } = this.#context
    if (signal.aborted) return
    // A partition that has halted does not end the work in others.
    const hasOthers = reason.code === 'PARTITION_HALTED' && this.#partitions.some(({ isHalted }) => !isHalted)
    if (closed.aborted || !(hasOthers || isTransient(reason))) {
      this.#fail(closed.aborted ? cancelled(closed) : reason)
      return
    }
    const what = `consume ${this.#options.topic} as ${this.#options.group}`
    if (failures > 1 && !isRenewal(reason))
      this.#context.status.report(this, { state: 'reconnecting', what, reason: reason.message })
    try {
      await sleep(backoffMs(failures, Math.random(), BACKOFF), signal)
    } catch {
      // The member has left meanwhile.
      return
    }
    void tryAgain()
  }

  /** Trying again does not help. */
  #fail(reason: MillraceError): void {
    void this.close()
    this.#options.failed(reason)
  }

  #linkTo(url: string, node: number): NodeLink {
    const key = `${node} ${url}`
    const known = this.#links.get(key)
    if (known !== undefined) return known
    const { directory } = this.#context
    const { topic, group, name, options } = this.#options
    const first = create(ConsumeRequestSchema, {
      hello: CLIENT_HELLO,
      topic,
      topicId: BigInt(directory.known(topic)?.id ?? 0),
      group,
      groupId: this.#groupId,
      options,
      member: BigInt(this.#id),
      info: { name },
      handlers: this.#shared.count,
      node,
      stopping: this.#isStopping,
      overdueHandlers: this.#overdue,
    })
    const lease = this.#context.connections.read(url)
    this.#check.opening(lease.connection)
    const link: NodeLink = new NodeLink(lease, first, {
      opened: (groupId, timelines) => {
        this.#check.stop()
        this.#groupId = groupId
        this.timelines = timelines
        if (this.#shared.isPreferred(this)) {
          this.#patience.end()
          this.#awaitRecords()
        }
        directory.noteAnswer(url)
        this.#context.status.clear(this)
        this.#options.joined()
      },
      event: event => this.#take(link, event),
      answered: sentMs => {
        for (const partition of this.#partitions) if (partition.link === link) partition.answered(sentMs)
        const isComplete = !this.#isSearching && this.#partitions.every(partition => partition.link !== undefined)
        if (isComplete) this.#context.status.clear(this)
      },
      // Not before: what it says last may take back a record that could start after what it says first.
      changed: () => this.#shared.work(),
      ended: reason => {
        this.#check.ended(reason)
        if (this.#links.get(key) === link) this.#links.delete(key)
        // The node may have another address by now, or this program needs another way to it.
        if (reason.code === 'UNREACHABLE' || reason.code === 'NO_LEADER') directory.noteFailure(url, reason.message)
        for (const partition of this.#partitions) if (partition.link === link) void this.#rejoin(partition, reason)
      },
    })
    this.#links.set(key, link)
    return link
  }

  #take(link: NodeLink, event: ConsumeEvent): void {
    const partition = this.#partitions[event.partition]
    // What was on its way when the member turned to another leader does not count.
    if (partition?.link !== link) return
    if (event.event.case === 'left') {
      void this.#rejoin(partition, detailError(event.event.value))
      return
    }
    partition.isHalted = false
    if (event.event.case === 'handedOut') {
      this.#room.came(event.event.value)
      if (!event.event.value.more) this.#patience.came(runningMs())
    }
    try {
      partition.take(event, this.timelines.at(-1)?.id ?? FIRST_TIMELINE)
    } catch (reason) {
      // Damaged on the way: a new stream sends it again.
      link.close(rpcError(reason, 'not-sent'))
    }
  }

  work(): void {
    let nowMs: number | undefined = runningMs()
    this.#pace.handlers = this.#shared.expectedBy(this, nowMs)
    // A handler without a promise may stop this member.
    while (nowMs !== undefined && this.mayStart && this.#running < this.places) nowMs = this.#startNext(nowMs)
    this.#progress.notify()
    if (this.mayStart) {
      if (this.#shared.isPreferred(this)) this.#keepPlaces()
      this.#begin()
      this.#room.give()
    } else if (!this.#over.signal.aborted) this.#giveAllBack()
  }

  /** Keeps free places for records that nodes seem to have. */
  #keepPlaces(): void {
    const hasMore = (link: NodeLink): boolean => link.isWaiting || this.#patience.isEarly(runningMs() - link.backlogMs)
    if (this.#running >= this.places) this.#patience.end()
    else if ([...this.#links.values()].some(hasMore)) this.#awaitRecords()
  }

  #awaitRecords(): void {
    if (!this.#patience.begin(runningMs())) return
    clearTimeout(this.#patienceTimer)
    this.#patienceTimer = setTimeout(() => this.#shared.work(), this.#patience.limitMs + 1)
  }

  get mayStart(): boolean {
    return !this.#isStopping && !this.#over.signal.aborted
  }

  /** Also what was on its way when this member stopped. */
  #giveAllBack(): void {
    for (const link of this.#links.values()) link.withdraw(link.granted)
    for (const partition of this.#partitions) partition.giveBack()
  }

  /** Lets the leaders know which records start next. If this program ends then, they know which ones may be the reason. */
  #begin(): void {
    const burst = Math.min(this.#pace.burst, BEGIN_RECORDS)
    let announced = 0
    for (const partition of this.#partitions) announced += partition.announced
    let left = this.places - this.#running
    for (const { announcing } of this.#links.values()) left -= announcing
    if (announced <= burst / 2) left += burst
    const count = this.#partitions.length
    const nowMs = elapsedMs()
    for (let i = 0; i < count && left > 0; i++)
      left -= this.#partitions[(this.#turn + i) % count]!.begin(nowMs, left, burst > 0)
  }

  /** @returns when the handler has returned; undefined: no record can start */
  #startNext(nowMs: number): number | undefined {
    const count = this.#partitions.length
    const elapsed = this.#elapsedAt(nowMs)
    for (let i = 0; i < count; i++) {
      const partition = this.#partitions[(this.#turn + i) % count]!
      if (partition.size === 0) continue
      if (!partition.isTrusted(elapsed)) {
        partition.link?.sendHeartbeatIfDue()
        continue
      }
      const next = partition.start(elapsed)
      if (next === undefined) continue
      this.#turn = (this.#turn + i + 1) % count
      this.#running++
      this.#shared.started(this, nowMs)
      this.#limit.begin(next)
      this.#starting = next
      this.#options.start(next, partition)
      this.#starting = undefined
      const returnedMs = runningMs()
      if (next.state === 'running') this.#pace.begin(next, nowMs)
      else this.#pace.handled(returnedMs - nowMs, returnedMs)
      return returnedMs
    }
    return undefined
  }

  /** Reading that clock takes longer than many a handler. */
  #elapsedAt(nowMs: number): number {
    if (nowMs - this.#elapsed.readMs > 1) this.#elapsed = { readMs: nowMs, ms: elapsedMs() }
    return this.#elapsed.ms
  }

  #sendHeartbeats(): void {
    for (const link of [...this.#links.values()]) link.sendHeartbeat()
    const { now, topicAgeMaxMs } = this.#context
    if (this.#isSearching || now() - this.#searchedMs < topicAgeMaxMs) return
    this.#searchedMs = now()
    void this.#findPartitions()
  }
}

function noStreams(url: string, topic: string, group: string): MillraceError {
  const route = `POST /v1/topics/${topic}/groups/${group}/take`
  const why =
    'a worker needs a stream in both directions, and what answers there passes none on, as proxies over HTTP/1.1'
  return new MillraceError('UNSUPPORTED', `${url}: ${why}; take records with ${route} instead`)
}
