/**
 * The members of one consumer group on a partition's leader: their connections, credit, pending messages and deadlines.
 * Owned by `GroupLeader`.
 *
 * An inactive member loses its records at its deadline. Time in which this process was paused must never count towards
 * it.
 *
 * Deadlines are replicated to survive leader changes. A streaming member that reconnects gets no messages, and so
 * starts no record, until the removal of its deadline is committed. Otherwise a later leader could enforce the old
 * deadline and revoke records that are being processed.
 */
import { invariants, type MillraceError } from '@millrace/record'
import type { Dispatcher } from '../dispatch/dispatcher.ts'
import type { MemberCapacity } from '../dispatch/holders.ts'
import type { MemberDeadline } from '../state/consumer-change.ts'
import type { HandOut } from '../state/hand-out-table.ts'
import { CLOSED_MS, inheritedDeadline, SILENT_MS, type Takeover } from './member-deadlines.ts'

/** Describes a member for operators. */
export interface MemberInfo {
  /** The name that the member reports. */
  readonly name: string
  readonly address: string
  /** Empty if the member has no identity. */
  readonly identity: string
  /** Wall-clock time at which the member joined on this node. */
  readonly joinedMs: number
}

export type MemberMessage =
  /** Records to be handled. Sent again after a change of leaders if the member did not list them. */
  | { readonly type: 'handOut'; readonly handOut: HandOut }
  /** The records that the member still holds of a hand-out that it listed when joining. */
  | { readonly type: 'holds'; readonly fence: number; readonly offsets: readonly number[] }
  /**
   * Notifies a member that it no longer holds these records. If the leader took them back (`taken`), it ignores the
   * member's settlements for them.
   */
  | {
      readonly type: 'ended'
      readonly fence: number
      readonly offsets: readonly number[]
      /** How the hand-out ended. `refused` and `inDoubt` occur only for an acknowledgement with results. */
      readonly as: 'settled' | 'parked' | 'taken' | 'refused' | 'inDoubt'
      /** Why the job's results were refused, if they were. */
      readonly refusal?: MillraceError
      /** Whether the records were cancelled, and lock their keys until the member returns them. */
      readonly awaitsReturn?: true
    }
  /**
   * Asks the member to return these records unless it has started them, because a delayed or cancelled record now
   * blocks their key.
   */
  | { readonly type: 'recalled'; readonly fence: number; readonly offsets: readonly number[] }
  /** Records are available, but the member has no credit on this node. */
  | { readonly type: 'waiting' }

/** A member's flow-control state on this node, shared by all partitions. */
export interface Credit {
  /** Number of records that the member can accept, from any partition. */
  left: number
  /**
   * Number of credit grants so far. After each grant the member assumes that there is no backlog until it is notified
   * again.
   */
  grants?: number
  /**
   * The member's handler concurrency. A member that reports it also announces each record before starting it. If
   * undefined, any held record may have started.
   */
  readonly handlers?: number | undefined
  /** Whether the member is shutting down, so that losing it does not mark its records as suspected poison records. */
  isStopping?: boolean
  /** Number of handlers still running after their timeout. */
  overdueHandlers?: number
}

export interface Member {
  /** The member's description for operators. Undefined after a leader change until the member reconnects. */
  readonly info: MemberInfo | undefined
  readonly leaseMs: number
  readonly credit: Credit
  /** When the member loses its records unless it shows activity, on the clock of {@link MemberTable.nowMs}. */
  deadlineMs: number
  /** Whether the member's inactivity deadline has had its one extension for a leader change. */
  isDeadlineFinal: boolean
  /**
   * Messages for a reconnected member, buffered until the removal of its inactivity deadline is committed, so that it
   * starts no record that a later leader could revoke. Undefined if messages are sent directly.
   */
  withheld: MemberMessage[] | undefined
  /** When the member last received a record or had one taken back, if ever. */
  servedMs: number | undefined
  /** Number of records that the member has completed. */
  done: number
  /** `awaited` means that the member holds records from an earlier leader and may reconnect. */
  connection: 'awaited' | 'open' | 'closed' | 'left'
  /** The member's count of credit grants when it was notified of a backlog; undefined if it was not. */
  notifiedAtGrants: number | undefined
}

/** The member deadlines in an in-flight consumer group change. */
export type ProposedDeadlines = ReadonlyMap<Member, MemberDeadline>

/** A member as operators see it. */
export interface MemberStatus {
  readonly member: number
  readonly connection: Member['connection']
  readonly info: MemberInfo | undefined
  readonly overdueHandlers: number
  readonly done: number
}

/** A longer gap between two ticks is a pause of this process, and does not count against the members. */
const TICK_GAP_MAX_MS = 1_000

export class MemberTable {
  readonly #members = new Map<number, Member>()
  readonly #messages: { readonly member: number; readonly message: MemberMessage }[] = []
  /** Members whose deadlines a later leader would not know. */
  readonly #unstored = new Set<number>()
  readonly #storesDeadlines: () => boolean
  /**
   * Whether an earlier leader replicated members' inactivity deadlines. That proves that the cluster supports them,
   * even if this node has not seen the required feature level yet.
   */
  #hasInheritedDeadlines = false
  #nowMs = 0
  #tickedMs: number | undefined

  /**
   * @param handOuts inherited from earlier leaders
   * @param storesDeadlines whether the feature level allows storing deadlines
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

  /** The clock for member deadlines. It stops while this process is paused. */
  get nowMs(): number {
    return this.#nowMs
  }

  get size(): number {
    return this.#members.size
  }

  /** Total credit of the connected members, in records. */
  get room(): number {
    const credits = new Set<Credit>()
    for (const { connection, credit } of this.#members.values()) if (connection === 'open') credits.add(credit)
    let room = 0
    for (const { left } of credits) room += left
    return room
  }

  /** Whether a member has credit and has never received a record. */
  get hasNewcomer(): boolean {
    for (const { connection, credit, servedMs } of this.#members.values())
      if (servedMs === undefined && connection === 'open' && credit.left > 0) return true
    return false
  }

  /** The members, including those that hold records and have not reconnected yet. */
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

  /**
   * Reports a deliberate clock advance. Leases expire, but connected members had no chance to send a heartbeat and keep
   * their records.
   */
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

  /**
   * Whether the leader knows exactly which records the member has started. True for a streaming member that reports
   * each start, and for a `take` call that ended before its records reached the client.
   */
  areStartsKnown(member: number): boolean {
    const known = this.#members.get(member)
    if (known === undefined) return false
    return known.leaseMs > 0 ? known.connection === 'left' : known.credit.handlers !== undefined
  }

  /** The member's lease duration; 0 for a streaming member. */
  leaseMsOf(member: number): number {
    return this.#members.get(member)?.leaseMs ?? 0
  }

  noteActivity(member: number): void {
    const known = this.#members.get(member)
    if (known === undefined) return
    this.#renew(known)
    if (known.leaseMs > 0) this.#markUnstored(member)
  }

  /**
   * Handles a closed connection. Unsent messages are dropped.
   *
   * @param hasLeft the member will not return, so its records are freed immediately
   */
  closed(member: number, hasLeft = false): void {
    const known = this.#members.get(member)
    if (known === undefined) return
    known.connection = hasLeft ? 'left' : 'closed'
    known.withheld = undefined
    this.#renew(known)
  }

  get hasUnstoredDeadlines(): boolean {
    return this.#unstored.size > 0
  }

  /** The member deadlines to propose next. {@link deadlinesStored} or {@link deadlinesRefused} must follow. */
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
      // Messages to a reconnected streaming member are withheld until the removal of its inactivity deadline is
      // committed. If it has rejoined since this proposal, they wait for the next one.
      if (this.#members.get(member) !== known) continue
      for (const message of known.withheld ?? []) this.#messages.push({ member, message })
      known.withheld = undefined
    }
  }

  deadlinesRefused(proposed: ProposedDeadlines): void {
    for (const { member } of proposed.values()) this.#unstored.add(member)
  }

  /** Charges planned records to a member returned by {@link withCredit}. */
  gave(member: number, records: number): void {
    const known = this.#members.get(member)!
    invariants?.check(records <= known.credit.left, 'a member gets no more records than its credit', {
      records,
      credit: known.credit.left,
    })
    known.credit.left -= records
    if (known.leaseMs > 0) this.#markUnstored(member)
    this.noteServed(member)
  }

  /** Refunds the credit for planned records that were not handed out. */
  refundCredit(member: number, records: number): void {
    const known = this.#members.get(member)
    if (known !== undefined) known.credit.left += records
  }

  /** Moves the member to the back of the hand-out order. */
  noteServed(member: number): void {
    const known = this.#members.get(member)
    if (known !== undefined) known.servedMs = this.#nowMs
  }

  countDone(member: number, records: number): void {
    const known = this.#members.get(member)
    if (known !== undefined) known.done += records
  }

  /** Queues a message, or drops it if the member is not connected. */
  notify(member: number, message: MemberMessage): void {
    const known = this.#members.get(member)
    if (known?.connection !== 'open') return
    if (known.withheld === undefined) this.#messages.push({ member, message })
    else known.withheld.push(message)
  }

  /**
   * Tells members without credit on this node that records are waiting, so that they can move unused credit here. A
   * member assumes that its next grant serves those records, so it is told again if that credit is used up and records
   * still wait.
   */
  notifyOfBacklog(isWaiting: boolean): void {
    for (const [member, known] of this.#members) {
      const { left, grants = 0 } = known.credit
      if (left > 0 || !isWaiting) known.notifiedAtGrants = undefined
      else if (known.notifiedAtGrants !== grants) {
        known.notifiedAtGrants = grants
        this.notify(member, { type: 'waiting' })
      }
    }
  }

  /** The members that have credit, least recently served first. */
  withCredit(): MemberCapacity[] {
    return [...this.#members]
      .filter(([, member]) => member.connection === 'open' && member.credit.left > 0 && !this.#isSilent(member))
      .sort(([, a], [, b]) => (a.servedMs ?? 0) - (b.servedMs ?? 0))
      .map(([member, { leaseMs, credit }]) => {
        // A polling call ends with its first batch, so it gets as many records as it can accept.
        return { member, leaseMs, room: credit.left, handlers: leaseMs > 0 ? 0 : credit.handlers }
      })
  }

  /** The connected members, with or without credit. A polling member reports no handlers. */
  *connected(): Generator<Pick<MemberCapacity, 'member' | 'handlers'>> {
    for (const [member, { connection, leaseMs, credit }] of this.#members)
      if (connection === 'open') yield { member, handlers: (leaseMs === 0 && credit.handlers) || undefined }
  }

  /** Removes and returns the queued messages, in order. */
  takeMessages(): readonly { readonly member: number; readonly message: MemberMessage }[] {
    return this.#messages.splice(0)
  }

  /**
   * The members that have left or timed out and still hold records. Also forgets disconnected members without records:
   * each polling call is a member, so there may be thousands per minute.
   */
  lost(dispatcher: Pick<Dispatcher, 'isHolder'>): Map<number, Member> {
    const lost = new Map<number, Member>()
    for (const [member, known] of this.#members) {
      const isHolder = dispatcher.isHolder(member)
      if (!isHolder && known.connection !== 'open') this.#members.delete(member)
      if (isHolder && (known.connection === 'left' || this.#isSilent(known))) lost.set(member, known)
    }
    return lost
  }

  #isSilent({ connection, deadlineMs, leaseMs }: Member): boolean {
    // A long poll sends no heartbeats. Its lease starts when the call returns.
    if (connection === 'open' && leaseMs > 0) return false
    return this.#nowMs > deadlineMs
  }

  #renew(known: Member): void {
    known.deadlineMs = this.#nowMs + (known.leaseMs || (known.connection === 'closed' ? CLOSED_MS : SILENT_MS))
    known.isDeadlineFinal = false
  }

  /** @returns false if the feature level does not allow stored deadlines */
  #markUnstored(member: number): boolean {
    if (!this.#hasInheritedDeadlines && !this.#storesDeadlines()) return false
    this.#unstored.add(member)
    return true
  }

  #storedRemainingMs({ connection, leaseMs, deadlineMs }: Member): number | undefined {
    // Store no deadline for a streaming member, even if its stream has closed. This node's shutdown may have closed it,
    // so the next leader should allow the full timeout.
    if (leaseMs === 0 && connection !== 'awaited') return undefined
    return connection === 'open' ? leaseMs : Math.max(0, Math.floor(deadlineMs - this.#nowMs))
  }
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
    notifiedAtGrants: undefined,
  }
}
