/**
 * Serves one Consume call: a consumer group member's session with the partitions that this node leads.
 *
 * Two loops share a {@link MemberStream}. The pump processes the member's requests, and the generator sends the
 * partitions' events in order. Records are read from the log just before they are sent.
 */
import { create } from '@bufbuild/protobuf'
import {
  type ConsumeEvent,
  ConsumeEventSchema,
  type ConsumeRequest,
  type ConsumeResponse,
  ConsumeResponseSchema,
  countOffsets,
  decodeOffsets,
  EndedAs,
  encodeOffsets,
  HandOutPartSchema,
  type OffsetRuns,
  SettledAs,
  type SettledRecords,
} from '@millrace/proto'
import { abortable, Condition, invariants, MillraceError } from '@millrace/record'
import { performance, wallMs } from '@millrace/record/real-timers'
import type { ConsumerHost, MemberChannel, Partition, TopicInfo } from '@millrace/topics'
import {
  CONSUMER_LIMITS,
  type ConsumerGroupInfo,
  type Credit,
  type HandOut,
  type JobResults,
  keyIdOf,
  type MemberInfo,
  type MemberMessage,
  type Settlement,
} from '@millrace/topics/consumers'
import type { Allowance, Hold } from '../../../access/allowance.ts'
import { isStepEnd } from '../../../base/slicing/run-sliced.ts'
import { errorDetail, toMillraceError } from '../../../base/support/connect-error.ts'
import { messageBytes } from '../../../base/support/message-bytes.ts'
import { yieldIfDue } from '../../../base/support/yield-if-due.ts'
import { inTime } from '../../../core/calls/in-time.ts'
import { catchUp, checkPartition, findTopic, localPartition } from '../../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'
import { checkHello, serverHello } from '../../../core/cluster/hello.ts'
import { notLeader } from '../../../core/cluster/not-leader.ts'
import { countReads } from '../../../core/read/open-reads.ts'
import { keptRequest, ReadBudget } from '../../../core/read/read-budget.ts'
import { ensureGroup } from '../group-admin.ts'
import { joinedMember, type MemberCall, memberInfo } from '../member-info.ts'
import { keepReport } from '../reports.ts'
import { hasResults, jobResultsOf } from '../settled-results.ts'
import { handedOutBytes, handedOutParts, type Withheld } from './handed-out.ts'
import { LaterRequests } from './later-requests.ts'

/**
 * @param signal fires when the call ends or the node stops
 * @throws MillraceError UNKNOWN_TOPIC, TOPIC_REPLACED, GROUP_DELETED, UNSUPPORTED, THROTTLED, SHUTTING_DOWN
 */
export async function* consumeStream(
  context: BrokerContext,
  requests: AsyncIterable<ConsumeRequest>,
  signal: AbortSignal,
  call: MemberCall,
): AsyncGenerator<ConsumeResponse> {
  const incoming = requests[Symbol.asyncIterator]()
  const { value: first, done } = await abortable(incoming.next(), signal, () => endedEarly(context))
  if (done) throw new MillraceError('INVALID_ARGUMENT', 'the first message must name a topic and a group')
  using _request = keptRequest(call.access.held, first)
  checkHello(first.hello)
  first.info = memberInfo(first.info, call)
  using _counted = countReads(context, 1)
  const later = new LaterRequests(incoming)
  if (first.node !== 0 && first.node !== context.nodeId) {
    if (call.forwarded) throw new MillraceError('NOT_LEADER', `this is node ${context.nodeId}, not ${first.node}`)
    // Only this node knows whether the caller may change settings.
    if (first.groupId === 0n) await groupOf(context, await findTopic(context, first.topic, first.topicId), first, call)
    yield* later.answeredBy(forward(context, first, later, signal, call.access.held), call.access)
    later.throwIfRefused()
    return
  }
  const topic = await findTopic(context, first.topic, first.topicId)
  const group = await groupOf(context, topic, first, call)
  // Wait for memory indefinitely: if the stream timed out, the member's records would count as failed.
  const budget = new ReadBudget({
    held: call.access.held,
    sentAs: 'copied',
    idleMs: context.settings.readIdleMs,
    signal,
    waitsIndefinitely: true,
  })
  yield* later.answeredBy(new MemberStream(context, topic, group, first, signal, budget).run(first, later), call.access)
  later.throwIfRefused()
  if (context.stopping.aborted) throw new MillraceError('SHUTTING_DOWN', `node ${context.nodeId} is stopping`)
}

function endedEarly({ stopping, nodeId }: BrokerContext): MillraceError {
  if (stopping.aborted) return new MillraceError('SHUTTING_DOWN', `node ${nodeId} is stopping`)
  return new MillraceError('CANCELLED', 'the call ended before its first message')
}

/**
 * Resolves the consumer group. The member's options count only if it sends no group id, so a reconnect neither
 * recreates a deleted group nor changes settings.
 */
async function groupOf(
  context: BrokerContext,
  topic: TopicInfo,
  { group: name, groupId, options }: ConsumeRequest,
  { access }: MemberCall,
): Promise<ConsumerGroupInfo> {
  if (groupId === 0n) return await ensureGroup(context, topic, name, options, access)
  const find = () => context.topics.consumers.find(topic.id, name)
  // Consumer group ids only grow: if the local one is lower or missing, the local catalogue may be stale.
  if ((find()?.id ?? 0) < groupId) await catchUp(context)
  const known = find()
  if (known?.id === Number(groupId)) return known
  throw new MillraceError('GROUP_DELETED', `consumer group ${name} of ${topic.name} was deleted`)
}

async function* forward(
  context: BrokerContext,
  first: ConsumeRequest,
  incoming: AsyncIterator<ConsumeRequest>,
  signal: AbortSignal,
  held: Allowance,
): AsyncGenerator<ConsumeResponse> {
  const clients = context.directory.clients(first.node)
  // The forwarded call fails with the caller's error too, which must not count as a failure of the other node.
  let callerError: unknown
  const requests = (async function* () {
    yield first
    try {
      for (let next = await incoming.next(); !next.done; next = await incoming.next()) yield next.value
    } catch (error) {
      callerError = error
      throw error
    }
  })()
  const unsent = held.count('answer', 0)
  try {
    for await (const response of clients.nextForMember().consume(requests, { signal })) {
      unsent.resize(messageBytes(response))
      yield response
      unsent.resize(0)
    }
  } catch (error) {
    if (!signal.aborted) throw callerError ?? toMillraceError(error)
  } finally {
    unsent.release()
  }
}

/**
 * Estimated CPU cost of one request list element or response message of a Consume call, where processing one offset
 * costs 1.
 */
const MESSAGE_WORK = 32
/**
 * How long a partition with a backlog may use a member's credit before the node's other partitions. Shorter turns cost
 * more entries, because settlements and hand-outs of different partitions cannot share one.
 */
const TURN_MS = 50
/**
 * A member's request that names up to about this many offsets is processed without yielding, and so becomes one log
 * entry.
 */
const WORK_PER_STEP = 65_536
/**
 * Backlog of unsent events, in offsets, above which the member's requests are paused. A few request bytes can name
 * thousands of offsets.
 */
const UNSENT_MAX = 131_072
/** Maximum events per response, which is encoded synchronously. */
const EVENTS_MAX = 4_096
/**
 * A record may be compacted away after its hand-out, and must then be settled before the rest is sent. A member's whole
 * RPC stream waits at most this long for that commit; after that, the member must rejoin the partition.
 */
const WITHHELD_WAIT_MS = 1_000
/** A response is flushed once its handed-out records reach this size. */
const RESPONSE_BYTES = 524_288

type Message = MemberMessage | { readonly type: 'left'; readonly error: MillraceError }

interface Queued {
  readonly partition: number
  readonly term: number
  readonly message: Message
  /** The link that the message came through. Absent for `left`. */
  readonly link?: PartitionLink
}

/** Connects a member's stream to one partition's consumer host. */
class PartitionLink implements MemberChannel {
  readonly member: number
  readonly credit: Credit
  readonly info: MemberInfo
  readonly partition: Partition
  readonly host: ConsumerHost
  /**
   * Whether a hand-out was not sent. The link's later messages are then dropped too, as on a broken connection: one of
   * them could free a key whose records are in that hand-out. The member rejoins, and gets them again in order.
   */
  hasGap = false
  readonly #stream: MemberStream

  constructor(stream: MemberStream, partition: Partition, host: ConsumerHost) {
    this.member = stream.member
    this.credit = stream.credit
    this.info = stream.info
    this.partition = partition
    this.host = host
    this.#stream = stream
  }

  send(message: MemberMessage): void {
    this.#stream.send(this, message)
  }

  end(reason: MillraceError): void {
    this.#stream.left(this.partition.partition, reason)
  }
}

class MemberStream {
  readonly member: number
  readonly credit: Credit
  readonly info: MemberInfo
  readonly #context: BrokerContext
  readonly #topic: TopicInfo
  readonly #group: ConsumerGroupInfo
  readonly #signal: AbortSignal
  readonly #budget: ReadBudget
  readonly #acceptsSparse: boolean
  /** Memory reserved for the records of the response that is being built or sent. */
  #hold: Hold | undefined
  /** By partition. The one whose last turn is oldest comes first. */
  readonly #links = new Map<number, PartitionLink>()
  #queue: Queued[] = []
  readonly #withdrawn: number[] = []
  /**
   * Number of records that the member has requested and not yet been sent. Unlike its remaining credit, this includes
   * hand-outs in flight.
   */
  #expected = 0
  /** Size of the send queue: the number of offsets in it, plus a fixed cost per message. */
  #unsent = 0
  #turnEndMs = 0
  #pong = 0n
  #hasLeft = false
  #isOver = false
  #error: unknown
  readonly #changed = new Condition()

  constructor(
    context: BrokerContext,
    topic: TopicInfo,
    group: ConsumerGroupInfo,
    { member, info, handlers, acceptsSparseFrames }: ConsumeRequest,
    signal: AbortSignal,
    budget: ReadBudget,
  ) {
    if (member === 0n || member > BigInt(Number.MAX_SAFE_INTEGER))
      throw new MillraceError('INVALID_ARGUMENT', 'member: must be a number from 1 to 2^53 - 1')
    this.member = Number(member)
    this.info = joinedMember(info!, wallMs())
    this.credit = { left: 0, handlers: handlers || undefined }
    this.#context = context
    this.#topic = topic
    this.#group = group
    this.#signal = signal
    this.#budget = budget
    this.#acceptsSparse = acceptsSparseFrames
  }

  async *run(first: ConsumeRequest, incoming: AsyncIterator<ConsumeRequest>): AsyncGenerator<ConsumeResponse> {
    const hasWork = (): boolean => this.#hasUnsent || this.#isOver || this.#signal.aborted
    // Register one abort listener for the whole stream: one per wait would cost more than the wait itself.
    this.#signal.addEventListener('abort', this.#changed.notify, { once: true })
    try {
      yield create(ConsumeResponseSchema, {
        hello: serverHello(this.#context),
        groupId: BigInt(this.#group.id),
        pausesKeys: true,
        timelines: this.#topic.timelines?.map(({ id, offsets }) => ({ id, offsets: offsets.map(BigInt) })) ?? [],
      })
      void this.#pump(first, incoming)
      while (!this.#signal.aborted) {
        yield* this.#responses()
        if (this.#hasUnsent) continue
        if (this.#isOver) break
        // If the wait times out, the next iteration sends a heartbeat.
        await this.#changed.until(hasWork, { ms: this.#context.settings.readIdleMs })
      }
      if (this.#error !== undefined && !this.#signal.aborted) throw this.#error
    } finally {
      this.#signal.removeEventListener('abort', this.#changed.notify)
      for (const link of this.#links.values()) link.host.leave(this.#group.id, link, this.#hasLeft)
      this.#links.clear()
      this.#release()
    }
  }

  get #hasUnsent(): boolean {
    return this.#queue.length + this.#withdrawn.length > 0 || this.#pong !== 0n
  }

  send(link: PartitionLink, message: MemberMessage): void {
    const { partition, term } = link.partition.core
    this.#queue.push({ partition, term, message, link })
    this.#unsent += MESSAGE_WORK + ('offsets' in message ? message.offsets.length : 0)
    if (message.type === 'handOut') this.#endTurnIfDue(partition)
    this.#changed.notify()
  }

  #endTurnIfDue(partition: number): void {
    const link = this.#links.get(partition)
    const nowMs = performance.now()
    if (link === undefined || nowMs < this.#turnEndMs) return
    this.#turnEndMs = nowMs + TURN_MS
    this.#links.delete(partition)
    this.#links.set(partition, link)
  }

  /** Detaches the member from a partition and notifies it of the reason. */
  left(partition: number, error: MillraceError): void {
    const link = this.#links.get(partition)
    this.#links.delete(partition)
    // Refund the member's credit for hand-outs planned in the partition it has left, since they will never arrive. If
    // the refund is too large, the member returns the surplus records.
    if (link !== undefined) this.credit.left = Math.max(this.credit.left, this.#expected)
    this.#queue.push({ partition, term: link?.partition.core.term ?? 0, message: { type: 'left', error } })
    this.#unsent += MESSAGE_WORK
    this.#changed.notify()
  }

  async #pump(first: ConsumeRequest, incoming: AsyncIterator<ConsumeRequest>): Promise<void> {
    try {
      await this.#take(first)
      for (let next = await incoming.next(); !next.done && !this.#signal.aborted; next = await incoming.next())
        await this.#take(next.value)
    } catch (error) {
      this.#error = error
    } finally {
      this.#isOver = true
      this.#changed.notify()
    }
  }

  async #take(request: ConsumeRequest): Promise<void> {
    const group = this.#group.id
    const jobs = request.settlements.some(hasResults)
      ? await jobResultsOf(this.#context, request.settlements)
      : undefined
    this.credit.isStopping ||= request.stopping
    this.credit.overdueHandlers = request.overdueHandlers ?? this.credit.overdueHandlers ?? 0
    for (const { partition, fences } of request.joins) {
      await this.#pause()
      await this.#join(partition, [...new Set(fences.map(Number))])
    }
    for (const link of this.#links.values()) link.host.noteActivity(group, this.member)
    this.#keepReports(request)
    // Partitions use new credit in the order in which they are woken. The settlements would wake the last one served first.
    if (request.grant > 0) this.#wakeInTurn()
    const isLarge = workOf(request.accompanied) + workOf(request.begun) + workOf(request.settlements) > WORK_PER_STEP
    for (const { partition, fence, offsets } of request.accompanied) {
      if (isLarge) await this.#pause()
      this.#links.get(partition)?.host.accompanied(group, this.member, Number(fence), offsetsOf(offsets))
    }
    for (const { partition, fence, offsets } of request.begun) {
      if (isLarge) await this.#pause()
      this.#links.get(partition)?.host.begun(group, this.member, Number(fence), offsetsOf(offsets))
    }
    for (const settled of isLarge ? inSafeOrder(request.settlements) : request.settlements) {
      if (isLarge) await this.#pause()
      this.#settle(settled, jobs?.get(settled))
    }
    if (isLarge || this.#unsent > UNSENT_MAX) await this.#pause()
    if (request.urgent) for (const link of this.#links.values()) link.host.commitNow(group)
    this.#changeCredit(request)
    if (request.ping !== 0n) this.#pong = request.ping
    if (request.leave) {
      this.#hasLeft = true
      this.#isOver = true
    }
    this.#changed.notify()
  }

  #keepReports({ reports }: ConsumeRequest): void {
    for (const { partition, fence, offset, report } of reports) {
      const link = this.#links.get(partition)
      const record = { member: this.member, fence: Number(fence), offset: Number(offset) }
      if (link !== undefined) keepReport(link.host, this.#group.id, record, report)
    }
  }

  #changeCredit({ withdraw, grant }: ConsumeRequest): void {
    // Apply a withdrawal of flow-control credit before a grant. A member that divides its capacity between several
    // nodes may send both in one message.
    if (withdraw > 0) {
      const given = Math.min(withdraw, this.credit.left)
      this.credit.left -= given
      this.#expected = Math.max(0, this.#expected - given)
      this.#withdrawn.push(given)
    }
    if (grant > 0) {
      this.credit.left += grant
      this.credit.grants = (this.credit.grants ?? 0) + 1
      this.#expected += grant
      this.#wakeInTurn()
    }
  }

  #wakeInTurn(): void {
    for (const link of this.#links.values()) link.host.wake(this.#group.id)
  }

  #settle(settled: SettledRecords, job: JobResults | undefined): void {
    const host = this.#links.get(settled.partition)?.host
    if (job === undefined) host?.settle(this.#group.id, this.member, [settlementOf(settled)])
    else host?.settleWithResults(this.#group.id, this.member, job)
  }

  /** Yields to the event loop, and applies backpressure while the member is not reading its responses. */
  async #pause(): Promise<void> {
    const hasRoom = (): boolean => this.#unsent <= UNSENT_MAX || this.#signal.aborted
    if (!hasRoom()) await this.#changed.until(hasRoom)
    await yieldIfDue()
  }

  async #join(number: number, fences: readonly number[]): Promise<void> {
    try {
      // Look the topic up again: it may have gained partitions since the stream began.
      const topic = await findTopic(this.#context, this.#topic.name, BigInt(this.#topic.id), number)
      checkPartition(topic, number)
      const partition = await localPartition(this.#context, topic, number)
      if (this.#signal.aborted) return
      if (partition?.core.halt !== undefined) throw partition.core.halt.error
      if (!partition?.core.leading) {
        const { topics, directory } = this.#context
        const leaderNode = topics.leaderOf(this.#topic.name, number)
        throw notLeader(directory, {
          what: `${this.#topic.name}/${number}`,
          leaderNode,
          term: partition?.core.term ?? 0,
        })
      }
      const { host } = partition.groups
      const link = new PartitionLink(this, partition, host)
      const before = this.#links.get(number)
      if (before !== undefined) before.host.leave(this.#group.id, before, false)
      this.#links.set(number, link)
      host.join(this.#group, link, 0, fences)
    } catch (error) {
      this.left(number, toMillraceError(error))
    }
  }

  /** Drains the send queue into responses. */
  async *#responses(): AsyncGenerator<ConsumeResponse> {
    let events: ConsumeEvent[] = []
    let bytes = 0
    const queue = this.#queue
    const waiting = queue.some(({ message }) => message.type === 'waiting')
    const wasFull = this.#unsent > UNSENT_MAX
    this.#queue = []
    this.#unsent = 0
    if (wasFull) this.#changed.notify()
    for (const [at, { partition, term, message, link }] of queue.entries()) {
      if (isStepEnd(at)) await yieldIfDue()
      if (events.length >= EVENTS_MAX) yield create(ConsumeResponseSchema, { events: events.splice(0) })
      if (message.type === 'waiting' || link?.hasGap === true) continue
      const head = { partition, term: BigInt(term) }
      if (message.type !== 'handOut') {
        events.push(create(ConsumeEventSchema, { ...head, event: eventOf(message) }))
        continue
      }
      invariants?.reached('a hand-out is about to be sent')
      if (!(this.#reserve() || (yield* this.#waitForMemory()))) return
      for await (const part of this.#records(link!, message.handOut)) {
        this.#expected = Math.max(0, this.#expected - countOffsets(part.offsets))
        events.push(create(ConsumeEventSchema, { ...head, event: { case: 'handedOut', value: part } }))
        bytes += handedOutBytes(part)
        if (!part.more && bytes < RESPONSE_BYTES) continue
        this.#hold?.resize(bytes)
        yield create(ConsumeResponseSchema, { events })
        this.#release()
        events = []
        bytes = 0
        if (part.more && !(this.#reserve() || (yield* this.#waitForMemory()))) return
      }
    }
    const pong = this.#pong
    this.#pong = 0n
    const [withdrawn] = this.#withdrawn.splice(0, 1)
    this.#hold?.resize(bytes)
    yield create(ConsumeResponseSchema, { events, waiting, pong, withdrawn })
    this.#release()
  }

  /** @returns whether memory for the next records is reserved */
  #reserve(): boolean {
    this.#hold ??= this.#budget.reserve()
    return this.#hold !== undefined
  }

  /**
   * Waits for memory, yielding heartbeats.
   * @returns false if the call has ended
   */
  async *#waitForMemory(): AsyncGenerator<ConsumeResponse, boolean> {
    this.#hold = yield* this.#budget.wait(() => create(ConsumeResponseSchema))
    return this.#hold !== undefined
  }

  #release(): void {
    this.#hold?.release()
    this.#hold = undefined
  }

  /** Reads a hand-out's records. If the read fails, the member is detached from the partition. */
  async *#records(link: PartitionLink, handOut: HandOut) {
    const number = link.partition.partition
    link.hasGap = this.#links.get(number) !== link
    if (link.hasGap) return
    const end = ({ trimmed, compacted }: Withheld): Promise<void> => {
      this.credit.left += trimmed.length + compacted.length
      const error = (): MillraceError =>
        new MillraceError('LEADER_STARTING', `the leader of partition ${number} commits too slowly`)
      const cutoff = { deadline: performance.now() + WITHHELD_WAIT_MS, error }
      return inTime(link.host.endWithheld(this.#group, handOut, trimmed, compacted), [cutoff])
    }
    try {
      yield* handedOutParts(link.partition, this.#group, handOut, end, this.#acceptsSparse)
    } catch (error) {
      link.hasGap = true
      if (this.#links.get(number) !== link) return
      link.host.leave(this.#group.id, link, false)
      this.left(number, toMillraceError(error))
    }
  }
}

function eventOf(message: Exclude<Message, { type: 'handOut' | 'waiting' }>): ConsumeEvent['event'] {
  if (message.type === 'left') return { case: 'left', value: errorDetail(message.error) }
  const { fence, offsets } = message
  const value = create(HandOutPartSchema, { fence: BigInt(fence), offsets: encodeOffsets(offsets) })
  if (message.type === 'ended') value.endedAs = ENDED_AS[message.as]
  if (message.type === 'ended' && message.refusal !== undefined) value.refusal = errorDetail(message.refusal)
  if (message.type === 'ended') value.awaitsReturn = message.awaitsReturn === true
  return { case: message.type, value }
}

const ENDED_AS = {
  settled: EndedAs.SETTLED,
  parked: EndedAs.PARKED,
  taken: EndedAs.TAKEN,
  refused: EndedAs.REFUSED,
  inDoubt: EndedAs.IN_DOUBT,
} as const

const OUTCOMES: Readonly<Record<number, Settlement['outcome']>> = {
  [SettledAs.DONE]: 'done',
  [SettledAs.DONE_WITH_RESULTS]: 'done',
  [SettledAs.FAILED]: 'failed',
  [SettledAs.PARKED]: 'parked',
  [SettledAs.RETURNED]: 'returned',
}

/** @throws MillraceError INVALID_ARGUMENT */
export function outcomeOf(outcome: SettledAs): Settlement['outcome'] {
  const known = OUTCOMES[outcome]
  if (known === undefined) throw new MillraceError('INVALID_ARGUMENT', `outcome: ${outcome} is not known`)
  return known
}

function workOf(items: readonly { readonly offsets?: OffsetRuns | undefined }[]): number {
  return items.reduce((sum, { offsets }) => sum + MESSAGE_WORK + countOffsets(offsets), 0)
}

/**
 * Orders settlements that may be split over several entries: successes first, then failures newest first. A failure
 * takes the later unsettled records of its key away from the member, so those must be settled before it.
 */
function inSafeOrder(settlements: readonly SettledRecords[]): readonly SettledRecords[] {
  const isDone = ({ outcome }: SettledRecords): boolean => OUTCOMES[outcome] === 'done'
  return [...settlements.filter(isDone), ...settlements.filter(settled => !isDone(settled)).reverse()]
}

/**
 * Decodes one hand-out's offsets with a limit, since a few bytes can encode billions.
 * @throws MillraceError INVALID_ARGUMENT
 */
function offsetsOf(encoded: OffsetRuns | undefined): readonly number[] {
  const { openMax } = CONSUMER_LIMITS
  if (countOffsets(encoded) > openMax)
    throw new MillraceError('INVALID_ARGUMENT', `offsets: there are more than ${openMax}`)
  return decodeOffsets(encoded)
}

/** @throws MillraceError INVALID_ARGUMENT */
function settlementOf(settled: SettledRecords): Settlement {
  const { fence, offsets, outcome, delayMs, error, unstarted, holdsKey, pausedKey } = settled
  if (pausedKey !== undefined)
    return { fence: Number(fence), offsets: offsetsOf(offsets), outcome: 'returned', pauses: keyIdOf(pausedKey) }
  return {
    fence: Number(fence),
    offsets: offsetsOf(offsets),
    outcome: outcomeOf(outcome),
    ...(delayMs !== undefined && { delayMs }),
    ...(error !== '' && { error }),
    ...(unstarted && { unstarted }),
    ...(holdsKey && { holdsKey }),
  }
}
