/** A member of a group in one partition: a process whose handlers take time and may fail. Hosts the SDK's `HeldRecords`. */
import {
  blockingExcess,
  freeCapacity,
  type HandledAs,
  HeldRecord,
  HeldRecords,
  Pace,
  type SettledRecord,
} from '@millrace/client/member'
import { FIRST_TIMELINE } from '@millrace/record'
import {
  CLOSED_MS,
  type ConsumerGroupInfo,
  type JobResults,
  keyIdOf,
  type MemberMessage,
  type Settlement,
} from '@millrace/topics/consumers'
import type { SimReplica } from '../cluster/sim-replica.ts'
import type { World } from '../cluster/world.ts'
import { MemberStream, type StreamClient } from './member-stream.ts'

const HEARTBEAT_MS = 400
const HANDLERS = 2
/** More records than run at a time, so that some wait in the member. */
const WINDOW = 4

/** Is notified of what the handlers of members do. */
export interface HandlerObserver {
  started(member: Member, record: HeldRecord): void
  succeeded(member: Member, record: HeldRecord): void
  failed(member: Member, record: HeldRecord): void
  /** The handler has ended, or was told to stop. */
  stopped(member: Member, record: HeldRecord): void
  /** The handler has ended, even if it was told to stop before. */
  returned(record: HeldRecord): void
}

export interface MemberOptions {
  readonly group: ConsumerGroupInfo
  readonly observer: HandlerObserver
  /** Whether the node reads each hand-out, and withholds the records that are gone. */
  readonly readsRecords: boolean
  /** Undefined: its handlers have no results. */
  readonly results: MemberResults | undefined
  /** The replica that it takes for the leader. */
  readonly leader: () => SimReplica
  /** How long the handler of a record takes, and how the next one ends. */
  /** The key that the handler of a returned record pauses, if any. */
  readonly keyToPause: (offset: number) => string | undefined
  readonly handlingMs: (offset: number) => number
  readonly result: () => HandledAs
}

/** The dependencies of a member that acknowledges with results. */
export interface MemberResults {
  started(record: HeldRecord): void
  /** A handler has succeeded. @returns whether it has results */
  produce(record: HeldRecord): boolean
  /** As a broker passes them on. Undefined: the record has none. */
  sent(job: Job): JobResults | undefined
  answered(job: Job, as: EndedAs): void
}

export type Job = Pick<HeldRecord, 'fence' | 'offset'>

export type EndedAs = Extract<MemberMessage, { type: 'ended' }>['as']

export class Member implements StreamClient {
  readonly id: number
  /** Whether it is of a version that does not say what it begins. */
  readonly isOld: boolean
  readonly readsRecords: boolean
  isUp = true
  /** Whether it has ended without a word. */
  hasCrashed = false
  /** When the event loop of this member was blocked; undefined while it runs. */
  blockedSinceMs: number | undefined
  /** When its connection last broke, and when it had another one. */
  brokenMs: { readonly since: number; readonly until: number } = { since: 0, until: 0 }
  /** When it last turned to a leader that was not deposed. */
  joinedMs = 0
  readonly #world: World
  readonly #options: MemberOptions
  readonly #observer: HandlerObserver
  readonly #held = new HeldRecords<HeldRecord>()
  readonly #pace = new Pace(HANDLERS)
  readonly #inbox: (() => void)[] = []
  /** The last one for each term. */
  readonly #streams = new Map<number, MemberStream>()
  #stream: MemberStream | undefined
  #stalled: MemberStream | undefined
  #longAbsenceEndMs = Number.NEGATIVE_INFINITY

  constructor(world: World, id: number, options: MemberOptions) {
    this.#world = world
    this.id = id
    this.isOld = id % 4 === 3
    this.readsRecords = options.readsRecords
    this.#options = options
    this.#observer = options.observer
    this.#connectSoon()
    this.#sendHeartbeats()
  }

  get isAwake(): boolean {
    return this.isUp && this.blockedSinceMs === undefined
  }

  /** Whether it could handle another record now. */
  get isIdle(): boolean {
    return this.isAwake && this.#held.running < HANDLERS
  }

  /** The last time at which the member had been without a connection for so long that a leader might give it up. */
  get longAbsenceEndMs(): number {
    const endMs = Math.min(this.brokenMs.until, this.#world.nowMs)
    return endMs - this.brokenMs.since >= CLOSED_MS / 2 ? endMs : this.#longAbsenceEndMs
  }

  /** Whether it takes part at the leader of the term. */
  takesPart(term: number): boolean {
    return this.#streams.get(term)?.isOpen === true
  }

  /** Whether it has told the leader of the term what it begins. */
  hasJoined(term: number): boolean {
    return this.#streams.get(term)?.hasJoined === true
  }

  receive(stream: MemberStream, message: MemberMessage, withheld: readonly number[] = []): void {
    if (stream === this.#stalled) return
    this.#whenAwake(() => {
      if (this.#stream !== stream) return
      if (message.type === 'handOut') {
        const { fence, records } = message.handOut
        const given = [...records]
          .filter(([offset]) => !withheld.includes(offset))
          .map(([offset, { lock, attempts }]) => {
            return new HeldRecord(fence, offset, lock, attempts + 1)
          })
        this.#held.add(fence, given)
      } else if (message.type === 'holds' || message.type === 'ended') {
        this.#end(message)
      } else if (message.type === 'recalled') {
        this.#report(this.#held.giveBack(undefined, ({ offset }) => message.offsets.includes(offset)))
      }
      this.#work()
    })
  }

  /** The leader has answered what this member said at `saidMs`. */
  answered(stream: MemberStream, saidMs: number): void {
    if (stream === this.#stalled) return
    this.#whenAwake(() => {
      if (this.#stream !== stream) return
      this.#held.answered(saidMs)
      this.#work()
    })
  }

  disconnected(stream: MemberStream): void {
    this.#whenAwake(() => {
      if (this.#stream !== stream) return
      this.#stream = undefined
      this.#connectSoon()
    })
  }

  /** Blocks the event loop of this member; what arrives meanwhile is handled afterwards. */
  block(ms: number): void {
    if (this.blockedSinceMs !== undefined) return
    this.blockedSinceMs = this.#world.nowMs
    this.#world.after(ms, () => {
      this.blockedSinceMs = undefined
      for (const run of this.#inbox.splice(0)) if (this.isUp) run()
    })
  }

  /** The connection breaks. The leader hears of it at once, the member within `ms`. */
  breakConnection(ms: number): void {
    const stream = this.#stream
    if (stream === undefined || this.brokenMs.until === Number.POSITIVE_INFINITY) return
    const { nowMs } = this.#world
    this.#longAbsenceEndMs = this.longAbsenceEndMs
    this.brokenMs = { since: nowMs, until: Number.POSITIVE_INFINITY }
    this.#world.after(1, () => stream.break())
    this.#world.after(1 + this.#world.random.int(ms), () => this.disconnected(stream))
  }

  /** The connection loses what the leader sends for `ms`, and then breaks. */
  stallConnection(ms: number): void {
    const stream = this.#stream
    if (stream === undefined) return
    this.#stalled = stream
    this.#world.after(ms, () => this.#stream === stream && this.breakConnection(100))
  }

  /** @param saysSo it leaves the group, and its handlers have stopped */
  end(saysSo: boolean): void {
    this.isUp = false
    this.hasCrashed = !saysSo
    this.#stream?.leave(saysSo)
  }

  #end(message: Extract<MemberMessage, { type: 'holds' | 'ended' }>): void {
    const { fence, offsets } = message
    if (message.type === 'ended' && message.awaitsReturn)
      this.#returnCancelled(fence, this.#held.awaitHandlers(fence, offsets))
    const lost =
      message.type === 'holds' ? this.#held.keepOnly(fence, new Set(offsets)) : this.#held.end(fence, offsets)
    for (const record of lost) {
      if (record.outcome === undefined) this.#observer.stopped(this, record)
      else if (message.type === 'ended') this.#options.results?.answered(record, message.as)
    }
  }

  #whenAwake(run: () => void): void {
    if (!this.isUp) return
    if (this.blockedSinceMs === undefined) run()
    else this.#inbox.push(run)
  }

  #connectSoon(): void {
    this.#world.after(5 + this.#world.random.int(120), () => this.#whenAwake(() => this.#connect()))
  }

  #connect(): void {
    if (this.#stream !== undefined) return
    const leader = this.#options.leader()
    if (!leader.leading || !this.#held.follow(leader.term, FIRST_TIMELINE)) {
      this.#connectSoon()
      return
    }
    const credit = { left: 0, handlers: this.isOld ? undefined : HANDLERS }
    const stream = new MemberStream(this.#world, leader, this.#options.group, this, credit)
    this.#streams.set(stream.term, stream)
    this.#stream = stream
    const { since, until } = this.brokenMs
    this.brokenMs = { since, until: Math.min(until, this.#world.nowMs) }
    if (leader === leader.partition.leader) this.joinedMs = this.#world.nowMs
    stream.join(this.#held.join())
    this.#report(this.#held.unanswered, this.#held.begun)
  }

  #report(settled: readonly SettledRecord[], begun: readonly HeldRecord[] = []): void {
    const stream = this.#stream
    if (stream === undefined) return
    const plain = settled.filter(({ details }) => details?.results === undefined)
    const settlements = plain.map(({ fence, offset, outcome }) => ({
      fence,
      offsets: [offset],
      outcome,
      ...this.#putOff(outcome),
      ...this.#pause(outcome, offset),
    }))
    const jobs = settled.flatMap(record => this.#options.results?.sent(record) ?? [])
    stream.say({
      room: this.#capacity,
      settlements,
      jobs,
      begun: this.isOld ? [] : begun,
      saidMs: this.#world.nowMs,
    })
  }

  #returnCancelled(fence: number, offsets: readonly number[]): void {
    const settlements = [{ fence, offsets, outcome: 'returned' } as const]
    this.#stream?.say({ room: this.#capacity, settlements, jobs: [], begun: [], saidMs: this.#world.nowMs })
  }

  get #capacity(): number {
    const isBlocked = this.#held.running < HANDLERS && this.#held.mayStart(this.#world.nowMs)
    return Math.max(0, this.isOld ? WINDOW - this.#held.size : freeCapacity(this.#room, isBlocked))
  }

  /** In a group without order, some records that are given back put off their keys. */
  #putOff(outcome: HandledAs): Pick<Settlement, 'delayMs' | 'holdsKey'> {
    const { random, hasFaults } = this.#world
    const putsOff = hasFaults && outcome === 'returned' && this.#options.group.order === 'none' && random.chance(0.3)
    return putsOff ? { delayMs: 1 + random.int(800), holdsKey: true } : {}
  }

  #pause(outcome: HandledAs, offset: number): Pick<Settlement, 'pauses' | 'delayMs' | 'holdsKey'> {
    const key = this.#world.hasFaults && outcome === 'returned' ? this.#options.keyToPause(offset) : undefined
    return key === undefined ? {} : { pauses: keyIdOf(Buffer.from(key)), delayMs: 0, holdsKey: false }
  }

  #sendHeartbeats(): void {
    this.#world.after(HEARTBEAT_MS, () => {
      if (!this.isUp) return
      if (this.blockedSinceMs === undefined) this.#report(this.#excess())
      this.#sendHeartbeats()
    })
  }

  /** What others can begin earlier. */
  #excess(): readonly SettledRecord[] {
    const { nowMs } = this.#world
    if (this.isOld || !this.#held.mayStart(nowMs)) return []
    const { running, held } = this.#room
    return this.#held.giveBack(running < HANDLERS ? blockingExcess(this.#room) : this.#pace.excess(held, nowMs))
  }

  get #room(): Parameters<typeof freeCapacity>[0] {
    const { size, running } = this.#held
    const ahead = Math.min(WINDOW - HANDLERS, this.#pace.ahead(this.#world.nowMs))
    return { handlers: HANDLERS, ahead, running, held: size - running, granted: 0 }
  }

  #work(): void {
    const { nowMs } = this.#world
    if (!this.isOld && this.#stream !== undefined) {
      const begun = this.#held.begin(nowMs, HANDLERS - this.#held.running)
      if (begun.length > 0) this.#report([], begun)
    }
    while (this.#held.running < HANDLERS) {
      const record = this.#held.start(nowMs, !this.isOld && this.#stream !== undefined)
      if (record === undefined) return
      this.#pace.begin(record, nowMs)
      this.#observer.started(this, record)
      this.#options.results?.started(record)
      this.#world.after(5 + this.#options.handlingMs(record.offset), () => this.#whenAwake(() => this.#handled(record)))
    }
  }

  #handled(record: HeldRecord): void {
    this.#pace.end(record, this.#world.nowMs)
    const result = this.#options.result()
    const hasResults =
      result === 'done' && record.state === 'running' && this.#options.results?.produce(record) === true
    const settled = this.#held.settle(record, result, hasResults ? { results: { bytes: 0, sets: [] } } : undefined)
    this.#observer.returned(record)
    if (this.#held.handlerEnded(record)) this.#returnCancelled(record.fence, [record.offset])
    if (settled === undefined) return
    if (result === 'done') this.#observer.succeeded(this, record)
    else if (result === 'failed') this.#observer.failed(this, record)
    this.#observer.stopped(this, record)
    this.#report([settled])
    this.#work()
  }
}
