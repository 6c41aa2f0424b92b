/**
 * The members of one consumer group on the leader of one partition: who is connected, what they have room for, what they are to
 * hear, and who is lost. Only `GroupLeader` has one, and decides what follows from that.
 *
 * A member must never be given up for a time in which this process stood still.
 *
 * A member with a stream that comes back is told nothing until its stored deadline is removed. It starts no record before it is
 * told, so no later leader takes a record by that deadline while the member relies on having it.
 */
import type { MillraceError } from '@millrace/record'
import type { HandOutEnd, MemberDeadline } from '../state/consumer-change.ts'
import type { ConsumerGroupState, HandOut, OpenRecord } from '../state/consumer-group-state.ts'
import type { Dispatcher } from './dispatcher.ts'
import type { MemberRoom } from './holders.ts'
import { CLOSED_MS, inheritedDeadline, SILENT_MS, type Takeover } from './member-deadlines.ts'

/** Who a member is, for people. */
export interface MemberInfo {
  /** As it calls itself. */
  readonly name: string
  readonly address: string
  /** Empty: it has none. */
  readonly identity: string
  /** When it began to take part here: time of day. */
  readonly joinedMs: number
}

export type MemberMessage =
  /** Records to be handled. Sent again after a change of leaders if the member did not list them. */
  | { readonly type: 'handOut'; readonly handOut: HandOut }
  /** All that the member still holds of a hand-out that it listed. */
  | { readonly type: 'holds'; readonly fence: number; readonly offsets: readonly number[] }
  /** These records are no longer the member's. `taken`: what it says about them does not count. */
  | {
      readonly type: 'ended'
      readonly fence: number
      readonly offsets: readonly number[]
      /** The last two only answer an acknowledgement with results. */
      readonly as: 'settled' | 'parked' | 'taken' | 'refused' | 'inDoubt'
      /** With `refused`. */
      readonly refusal?: MillraceError
    }
  /** The key of these records was put off: the member should give back those that it has not started. */
  | { readonly type: 'recalled'; readonly fence: number; readonly offsets: readonly number[] }
  /** Records wait, and the member has no room here. */
  | { readonly type: 'waiting' }

/** What a member has told this node, for all partitions. */
export interface Credit {
  /** Records that it can take, whatever partition they are from. */
  left: number
  /** How often it has given room. Each time it assumes that no record waits any more, until it hears so again. */
  grants?: number
  /**
   * How many the member handles at a time. One that says this also says which records it begins, before it does. Undefined:
   * each record that it holds may have begun.
   */
  readonly handlers?: number | undefined
  /** Whether it is being stopped: when it goes away, the records that it holds have not killed it. */
  isStopping?: boolean
  /** Handlers that run on after their time limit. */
  overdueHandlers?: number
}

export interface Member {
  /** Undefined: it has not come back yet. */
  readonly info: MemberInfo | undefined
  readonly leaseMs: number
  readonly credit: Credit
  /** When it loses its records unless it gives a sign of life; on the clock of {@link MemberTable.nowMs}. */
  deadlineMs: number
  /** Whether a new leader has postponed the deadline. */
  isDeadlineFinal: boolean
  /** Messages that wait until the stored deadline is removed; undefined: messages are sent. */
  withheld: MemberMessage[] | undefined
  /** When it got its last record, or lost one to others; undefined: it never did. */
  servedMs: number | undefined
  /** Records that it has done. */
  done: number
  /** `awaited`: it holds records since before this leader, and may come back. */
  connection: 'awaited' | 'open' | 'closed' | 'left'
  /** `credit.grants` when it was told that records wait for room; undefined: it was not. */
  toldAtGrants: number | undefined
}

/** The deadlines of a change that is under way. */
export type ProposedDeadlines = ReadonlyMap<Member, MemberDeadline>

/** A member as operators see it. */
export interface MemberStatus {
  readonly member: number
  readonly connection: Member['connection']
  readonly info: MemberInfo | undefined
  readonly overdueHandlers: number
  readonly done: number
}

/** A longer pause between two ticks was one of this process: it says nothing about the members. */
const TICK_GAP_MAX_MS = 1_000

export class MemberTable {
  readonly #members = new Map<number, Member>()
  readonly #messages: { readonly member: number; readonly message: MemberMessage }[] = []
  /** Members whose deadlines a later leader would not know. */
  readonly #unstored = new Set<number>()
  readonly #storesDeadlines: () => boolean
  /** Whether an earlier leader has stored deadlines. This node's feature level may lag behind that leader's. */
  #hasInheritedDeadlines = false
  #nowMs = 0
  #tickedMs: number | undefined

  /**
   * @param handOuts from before this leader
   * @param storesDeadlines whether the feature level allows that
   */
  constructor(handOuts: Iterable<HandOut>, takeover: Takeover, storesDeadlines: () => boolean) {
    this.#storesDeadlines = storesDeadlines
    for (const handOut of handOuts) {
      const { remainingMs, isFinal, isStored } = inheritedDeadline(handOut, takeover)
      const awaited = newMember(handOut.leaseMs, { left: 0 }, 'awaited')
      this.#members.set(handOut.member, { ...awaited, deadlineMs: remainingMs, isDeadlineFinal: isFinal })
      this.#hasInheritedDeadlines ||= handOut.deadline !== undefined
      if (!isStored) this.#markUnstored(handOut.member)
    }
  }

  /** Time as members see it: it stands still while this process does. */
  get nowMs(): number {
    return this.#nowMs
  }

  get size(): number {
    return this.#members.size
  }

  /** Records that the connected members have room for. */
  get room(): number {
    const credits = new Set<Credit>()
    for (const { connection, credit } of this.#members.values()) if (connection === 'open') credits.add(credit)
    let room = 0
    for (const { left } of credits) room += left
    return room
  }

  /** Whether a member has room and never got a record. */
  get hasNewcomer(): boolean {
    for (const { connection, credit, servedMs } of this.#members.values())
      if (servedMs === undefined && connection === 'open' && credit.left > 0) return true
    return false
  }

  /** With those that hold records and have not come back yet. */
  list(): readonly MemberStatus[] {
    return [...this.#members].map(([member, known]) => {
      const { info, credit, done } = known
      const connection = this.#isSilent(known) ? 'closed' : known.connection
      return { member, connection, info, overdueHandlers: credit.overdueHandlers ?? 0, done }
    })
  }

  /** @param nowMs on a monotonic clock */
  tick(nowMs: number): void {
    this.#nowMs += Math.min(nowMs - (this.#tickedMs ?? nowMs), TICK_GAP_MAX_MS)
    this.#tickedMs = nowMs
  }

  /** The clock of `tick` was put forward. Leases run out; a member that is connected had no time to give a sign of life. */
  skip(ms: number): void {
    this.#nowMs += ms
    if (this.#tickedMs !== undefined) this.#tickedMs += ms
    for (const known of this.#members.values()) if (known.connection === 'open') known.deadlineMs += ms
  }

  join(member: number, leaseMs: number, credit: Credit, info: MemberInfo | undefined): void {
    const isBack = leaseMs === 0 && this.#members.has(member) && this.#markUnstored(member)
    const joined = { ...newMember(leaseMs, credit, 'open'), info, withheld: isBack ? [] : undefined }
    this.#members.set(member, joined)
    this.#renew(joined)
  }

  /** Whether the member has begun no record other than those it has announced. A call that has left gave its caller none. */
  areStartsKnown(member: number): boolean {
    const known = this.#members.get(member)
    if (known === undefined) return false
    return known.leaseMs > 0 ? known.connection === 'left' : known.credit.handlers !== undefined
  }

  /** 0 for a member with a stream. */
  leaseMsOf(member: number): number {
    return this.#members.get(member)?.leaseMs ?? 0
  }

  noteActivity(member: number): void {
    const known = this.#members.get(member)
    if (known === undefined) return
    this.#renew(known)
    if (known.leaseMs > 0) this.#markUnstored(member)
  }

  /** @param hasLeft the member does not come back */
  closed(member: number, hasLeft: boolean): void {
    const known = this.#members.get(member)
    if (known === undefined) return
    known.connection = hasLeft ? 'left' : 'closed'
    known.withheld = undefined
    this.#renew(known)
  }

  get hasUnstoredDeadlines(): boolean {
    return this.#unstored.size > 0
  }

  /** The deadlines for the next change. {@link deadlinesStored} or {@link deadlinesRefused} must follow. */
  takeDeadlines(): ProposedDeadlines {
    const proposed = new Map<Member, MemberDeadline>()
    if (!this.#storesDeadlines()) return proposed
    for (const member of this.#unstored) {
      const known = this.#members.get(member)
      if (known === undefined) continue
      proposed.set(known, { member, remainingMs: this.#storedRemainingMs(known), isFinal: known.isDeadlineFinal })
    }
    this.#unstored.clear()
    return proposed
  }

  deadlinesStored(proposed: ProposedDeadlines): void {
    for (const [known, { member }] of proposed) {
      // A member that has joined again since then is another object, and waits for a later change.
      if (this.#members.get(member) !== known) continue
      for (const message of known.withheld ?? []) this.#messages.push({ member, message })
      known.withheld = undefined
    }
  }

  deadlinesRefused(proposed: ProposedDeadlines): void {
    for (const { member } of proposed.values()) this.#unstored.add(member)
  }

  /** So many records are planned for one of {@link withRoom}. */
  gave(member: number, records: number): void {
    const known = this.#members.get(member)!
    known.credit.left -= records
    if (known.leaseMs > 0) this.#markUnstored(member)
    this.noteServed(member)
  }

  /** So many records that were planned for the member did not get there. */
  returnRoom(member: number, records: number): void {
    const known = this.#members.get(member)
    if (known !== undefined) known.credit.left += records
  }

  /** All others get records before it. */
  noteServed(member: number): void {
    const known = this.#members.get(member)
    if (known !== undefined) known.servedMs = this.#nowMs
  }

  countDone(member: number, records: number): void {
    const known = this.#members.get(member)
    if (known !== undefined) known.done += records
  }

  /** A member that is not connected hears nothing. */
  tell(member: number, message: MemberMessage): void {
    const known = this.#members.get(member)
    if (known?.connection !== 'open') return
    if (known.withheld === undefined) this.#messages.push({ member, message })
    else known.withheld.push(message)
  }

  /**
   * Tells members without room that records wait: their room may be with another node, which has nothing for them. Once for each
   * grant, since another partition may have used it, or the member may have taken it back.
   */
  tellOfWaiting(isWaiting: boolean): void {
    for (const [member, known] of this.#members) {
      const { left, grants = 0 } = known.credit
      if (left > 0 || !isWaiting) known.toldAtGrants = undefined
      else if (known.toldAtGrants !== grants) {
        known.toldAtGrants = grants
        this.tell(member, { type: 'waiting' })
      }
    }
  }

  /** Those that can take records, the one that has waited longest first. */
  withRoom(): MemberRoom[] {
    return [...this.#members]
      .filter(([, member]) => member.connection === 'open' && member.credit.left > 0 && !this.#isSilent(member))
      .sort(([, a], [, b]) => (a.servedMs ?? 0) - (b.servedMs ?? 0))
      .map(([member, { leaseMs, credit }]) => {
        // A call for records ends with the first ones, and gets as many as it can.
        return { member, leaseMs, room: credit.left, handlers: leaseMs > 0 ? 0 : credit.handlers }
      })
  }

  /** What members are to hear, in order. */
  takeMessages(): readonly { readonly member: number; readonly message: MemberMessage }[] {
    return this.#messages.splice(0)
  }

  /**
   * Members that have left, or were silent for too long, and still hold records. Those that are not connected and hold
   * nothing are forgotten: each call that takes records is a member, so there may be thousands in a minute.
   */
  lost(dispatcher: Dispatcher): Map<number, Member> {
    const lost = new Map<number, Member>()
    for (const [member, known] of this.#members) {
      const isHolder = dispatcher.isHolder(member)
      if (!isHolder && known.connection !== 'open') this.#members.delete(member)
      if (isHolder && (known.connection === 'left' || this.#isSilent(known))) lost.set(member, known)
    }
    return lost
  }

  #isSilent({ connection, deadlineMs, leaseMs }: Member): boolean {
    // A call that waits for records says nothing: its lease begins when it ends.
    if (connection === 'open' && leaseMs > 0) return false
    return this.#nowMs > deadlineMs
  }

  #renew(known: Member): void {
    known.deadlineMs = this.#nowMs + (known.leaseMs || (known.connection === 'closed' ? CLOSED_MS : SILENT_MS))
    known.isDeadlineFinal = false
  }

  /** @returns false: the cluster stores no deadlines */
  #markUnstored(member: number): boolean {
    if (!this.#hasInheritedDeadlines && !this.#storesDeadlines()) return false
    this.#unstored.add(member)
    return true
  }

  #storedRemainingMs({ connection, leaseMs, deadlineMs }: Member): number | undefined {
    // A node that stops also closes streams, so a closed stream does not shorten the wait of the next leader.
    if (leaseMs === 0 && connection !== 'awaited') return undefined
    return connection === 'open' ? leaseMs : Math.max(0, Math.floor(deadlineMs - this.#nowMs))
  }
}

/**
 * What becomes of the records of members that are lost. Those that come again first, and what was not begun after them: it may
 * stand before a begun one of its key.
 */
export function lostEnds(
  lost: ReadonlyMap<number, Member>,
  { handOuts }: ConsumerGroupState,
  dispatcher: Dispatcher,
  deathsMax: number,
): readonly HandOutEnd[] {
  if (lost.size === 0) return []
  const held = [...handOuts.values()].filter(({ member }) => lost.has(member))
  const deaths = held.flatMap(({ fence, member, records }) => {
    const { connection, credit } = lost.get(member)!
    if (connection === 'left' || credit.isStopping === true) return []
    const isKnown = credit.handlers !== undefined
    return deathsOf(fence, isKnown ? [...records].filter(([at]) => dispatcher.hasBegun(at)) : [...records], deathsMax)
  })
  return [...deaths, ...held.map(({ fence }): HandOutEnd => ({ fence, outcome: 'returned' }))]
}

/** A record that was begun at so many deaths is parked: it may be what kills. */
function deathsOf(
  fence: number,
  records: readonly (readonly [number, OpenRecord])[],
  deathsMax: number,
): readonly HandOutEnd[] {
  const isLast = ({ deaths }: OpenRecord): boolean => deaths + 1 >= deathsMax
  const lost = deathsMax === 1 ? '1 member was' : `${deathsMax} members were`
  const error = `${lost} lost while ${deathsMax === 1 ? 'it' : 'they'} held it`
  const parked = records.filter(([, record]) => isLast(record)).map(([offset]) => offset)
  const died = records.filter(([, record]) => !isLast(record)).map(([offset]) => offset)
  const ends: HandOutEnd[] = []
  if (parked.length > 0) ends.push({ fence, offsets: parked, outcome: 'parked', error })
  if (died.length > 0) ends.push({ fence, offsets: died, outcome: 'died', error: 'the member was lost' })
  return ends
}

function newMember(leaseMs: number, credit: Credit, connection: Member['connection']): Member {
  return {
    info: undefined,
    leaseMs,
    credit,
    deadlineMs: 0,
    isDeadlineFinal: false,
    withheld: undefined,
    servedMs: undefined,
    done: 0,
    connection,
    toldAtGrants: undefined,
  }
}
