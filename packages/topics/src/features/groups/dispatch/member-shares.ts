/**
 * Divides a consumer group's room for open records, and its keys, among the members that have credit.
 *
 * A member's capacity is its credit plus the records that it holds. The SDK asks for what its handlers finish in a fixed
 * time, so the capacity also measures the member's speed.
 */
import type { Holders, MemberCapacity } from './holders.ts'

/** A member's limits in one round of hand-outs. Its `room` may be below its credit. */
export interface MemberShare extends MemberCapacity {
  /**
   * The member's share of the keys, in proportion to its capacity. With equal shares, fast members would run ahead in the
   * log, and each frame would be read again for the slow ones.
   */
  readonly keysMax: number
  /**
   * The member passes on a key whose next record is below this offset. A slow member does so with late records, and with
   * all while a fast member has idle handlers.
   */
  readonly passesBelow: number
}

/** The consumer group's records and free capacity at the start of a round. */
export interface Supply {
  /** How many more records may be handed out. */
  readonly room: number
  /** Number of records that all members hold. */
  readonly heldCount: number
  /** Number of records and keys that no member holds, and that can probably be handed out. */
  readonly readyCount: number
  /** Records below this offset are far behind the highest one that was handed out. */
  readonly lateBelow: number
  readonly nowMs: number
}

/** A member is slow beside one whose handlers are this many times as fast. */
const SLOW_FACTOR = 4
/** A fast member has credit only now and then, so it counts for this long. */
const FASTEST_MS = 1_000

type HeldCounts = Pick<Holders, 'parallelism' | 'recordsOf' | 'parallelismOf' | 'firstQueued'>

export class MemberShares {
  readonly #holders: HeldCounts
  #fastest = { speed: 0, atMs: 0 }
  #hasRefused = false

  constructor(holders: HeldCounts) {
    this.#holders = holders
  }

  /** The members that may get records now, in the given order. */
  divide(members: readonly MemberCapacity[], supply: Supply): MemberShare[] {
    const holders = this.#holders
    const credit = sum(members.map(({ room }) => room))
    const quota = credit > supply.room ? this.#quota(members, supply) : Number.POSITIVE_INFINITY
    const usable = (member: MemberCapacity): number => Math.min(quota, this.#capacityOf(member))
    const heldByOthers = supply.heldCount - sum(members.map(({ member }) => holders.recordsOf(member)))
    const keysPerRecord = (holders.parallelism + supply.readyCount) / (sum(members.map(usable)) + heldByOthers)
    const fastest = this.#rememberFastest(this.#topSpeed(members), supply.nowMs)
    const fastestIdle = this.#topSpeed(members.filter(member => this.#idleHandlers(member) > 0))
    return members.flatMap(member => {
      const room = this.#roomOf(member, quota)
      const keysMax = Math.ceil(keysPerRecord * usable(member))
      const isSlowBeside = (speed: number): boolean => speed > SLOW_FACTOR * (this.#speedOf(member) ?? speed)
      const lateBelow = isSlowBeside(fastest) ? supply.lateBelow : 0
      const passesBelow = isSlowBeside(fastestIdle) ? Number.POSITIVE_INFINITY : lateBelow
      return room > 0 ? { ...member, room, keysMax, passesBelow } : []
    })
  }

  /** Whether a refill was refused since the last call. A queued settlement may be all that it waits for. */
  takeRefused(): boolean {
    const hasRefused = this.#hasRefused
    this.#hasRefused = false
    return hasRefused
  }

  /** The most records that one member may hold. Members for which there is no record take nothing from the others. */
  #quota(members: readonly MemberCapacity[], { room, readyCount }: Supply): number {
    const rivals = members.filter(({ member }) => readyCount > 0 || this.#holders.firstQueued(member) !== undefined)
    if (rivals.length < 2) return Number.POSITIVE_INFINITY
    const held = sum(rivals.map(({ member }) => this.#holders.recordsOf(member)))
    const capacities = rivals.map(member => this.#capacityOf(member))
    return equalShare(capacities, room + held)
  }

  /**
   * A quota is refilled once it is half empty. Otherwise the room that one settlement frees would be split into a small
   * hand-out for every member. Idle handlers never wait for that.
   */
  #roomOf(member: MemberCapacity, quota: number): number {
    const { room, handlers } = member
    const held = this.#holders.recordsOf(member.member)
    if (held + room <= quota || held <= quota / 2) return Math.min(room, quota - held)
    this.#hasRefused = true
    return Math.min(room, handlers ? this.#idleHandlers(member) : quota - held)
  }

  #idleHandlers({ member, handlers = 0 }: MemberCapacity): number {
    return handlers - this.#holders.parallelismOf(member)
  }

  #capacityOf({ member, room }: MemberCapacity): number {
    return this.#holders.recordsOf(member) + room
  }

  /** The capacity per handler. Undefined for a polling member, and for one that has not reported its handlers. */
  #speedOf(member: MemberCapacity): number | undefined {
    return member.handlers ? this.#capacityOf(member) / member.handlers : undefined
  }

  #topSpeed(members: readonly MemberCapacity[]): number {
    return members.reduce((top, member) => Math.max(top, this.#speedOf(member) ?? 0), 0)
  }

  #rememberFastest(speed: number, nowMs: number): number {
    const isOutdated = nowMs - this.#fastest.atMs > FASTEST_MS
    if (isOutdated || speed * 2 >= this.#fastest.speed) this.#fastest = { speed, atMs: nowMs }
    return this.#fastest.speed
  }
}

/** The share of `total` for those who want more than it, once all others have what they want. At least 1. */
function equalShare(wanted: readonly number[], total: number): number {
  const ascending = wanted.toSorted((a, b) => a - b)
  let left = total
  let at = 0
  while (at < ascending.length - 1 && ascending[at]! * (ascending.length - at) <= left) left -= ascending[at++]!
  return Math.max(1, Math.floor(left / (ascending.length - at)))
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0)
}
