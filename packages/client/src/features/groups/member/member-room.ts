/**
 * The room of a member for records: how many each node may send, and what goes back because others may begin it earlier.
 * All nodes together never get more than is free; room that one of them does not use moves to another one that has records
 * waiting.
 */
import { countOffsets, type HandedOut } from '@millrace/proto'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import { afterInput, elapsedMs, runningMs } from '../../../base/running-clock.ts'
import type { MemberPartition } from './member-partition.ts'
import type { NodeLink } from './node-link.ts'
import { AHEAD_MS, type Pace } from './pace.ts'
import { blockingExcess, freeRoom, type Room } from './room.ts'

/** The member, as it is now. */
export interface RoomUser {
  /** Handlers that run. */
  readonly running: number
  /** How many may run. */
  readonly places: number
  /** Whether it takes more records. */
  readonly mayStart: boolean
}

interface MemberParts {
  readonly links: ReadonlyMap<string, NodeLink>
  readonly partitions: readonly MemberPartition[]
  readonly pace: Pace
  /** Whether records may be here before a handler is free for them. */
  readonly fetchesAhead: boolean
  /** Whether other topics may take the places for which records have come. */
  readonly isShared: boolean
  /** Starts what can start. */
  readonly work: () => void
}

const AHEAD_MAX = 8_000
/** Of records that are here and not handled. */
const AHEAD_BYTES_MAX = 8 * 1_048_576
/** Part of the room for records ahead that has to be free before it is given to a node. */
const AHEAD_STEP = 0.25

export class MemberRoom {
  readonly #user: RoomUser
  readonly #links: ReadonlyMap<string, NodeLink>
  readonly #partitions: readonly MemberPartition[]
  readonly #pace: Pace
  readonly #fetchesAhead: boolean
  readonly #isShared: boolean
  readonly #work: () => void
  /** Of the last records that came. */
  #recordBytes = 0
  /** Whether room was given in this turn of the program, and whether there may be more of it since. */
  #hasGiven = false
  #hasMore = false
  /** When each node last got room, counted in grants. */
  readonly #turns = new WeakMap<NodeLink, number>()
  #grants = 0
  /** Looks again whether the handlers have become slower. */
  #review: ReturnType<typeof setTimeout> | undefined

  constructor(user: RoomUser, { links, partitions, pace, fetchesAhead, isShared, work }: MemberParts) {
    this.#user = user
    this.#links = links
    this.#partitions = partitions
    this.#pace = pace
    this.#fetchesAhead = fetchesAhead
    this.#isShared = isShared
    this.#work = work
  }

  /** Records have come. */
  came(handedOut: HandedOut): void {
    this.#recordBytes = averageBytes(handedOut)
  }

  close(): void {
    clearTimeout(this.#review)
  }

  /** At once, and again when the program has read its input: thousands of handlers may end until then. */
  give(): void {
    if (this.#hasGiven) {
      this.#hasMore = true
      return
    }
    this.#giveNow()
    this.#hasGiven = true
    afterInput(() => {
      this.#hasGiven = false
      if (this.#hasMore && this.#user.mayStart) this.give()
      this.#hasMore = false
    })
  }

  /** Gives free room to nodes that have records waiting, or evenly to all, and moves what is not used. */
  #giveNow(): void {
    const links = [...this.#links.values()]
    if (links.length === 0) return
    const room = this.#room(links)
    const { ahead, held, granted } = room
    const idle = this.#user.places - this.#user.running
    if ((this.#user.running > 0 || idle === 0) && (held > 0 || granted > idle)) this.#reviewSoon()
    const isBlocked = this.#isBlocked(room)
    let free = freeRoom(room, isBlocked)
    const waiting = links.filter(({ isWaiting }) => isWaiting)
    // Room in small pieces brings records in small pieces, which costs the nodes and this program more.
    if (waiting.length === 0 && !isBlocked && free <= ahead * AHEAD_STEP) return
    // In turns, or a node that always has records would get all of a small room.
    waiting.sort((a, b) => (this.#turns.get(a) ?? 0) - (this.#turns.get(b) ?? 0))
    const receivers = (waiting.length > 0 ? waiting : links).toSorted((a, b) => a.granted - b.granted)
    for (const [at, link] of receivers.entries()) {
      const share = Math.ceil(free / (receivers.length - at))
      if (share <= 0) break
      link.grant(share)
      this.#turns.set(link, ++this.#grants)
      free -= share
    }
    if (free > 0 || !links.some(({ isWaiting }) => isWaiting)) return
    // The records of a node that waits and has room may have gone to another member.
    const isStarved = links.some(({ isWaiting, granted }) => isWaiting && granted <= 0)
    const unused = links.filter(link => link.granted > 0 && (!link.isWaiting || (isStarved && !link.isWaitingChecked)))
    const [richest] = unused.sort((a, b) => b.granted - a.granted)
    richest?.withdraw(Math.ceil(richest.granted / 2))
  }

  /** How many records may be here before a handler is free. */
  #ahead(): number {
    if (!this.#fetchesAhead) return 0
    const bytesMax = Math.floor(AHEAD_BYTES_MAX / (this.#recordBytes + 1))
    return Math.min(this.#pace.ahead(runningMs()), bytesMax, AHEAD_MAX)
  }

  /**
   * Looks later whether records have to go back. Not at once: quick handlers will be done with what is in the way, and after a
   * pause of the program all of them seem slow until it has read what has arrived.
   */
  #reviewSoon(): void {
    this.#review ??= setTimeout(() => {
      afterInput(() => {
        this.#review = undefined
        if (this.#user.mayStart) this.#giveExcessBack()
        this.#work()
      })
    }, AHEAD_MS)
  }

  /** Others may begin earlier what waits here for another record of its key, or for handlers that have become slower. */
  #giveExcessBack(): void {
    const links = [...this.#links.values()]
    const room = this.#room(links)
    if (this.#user.running < this.#user.places) {
      if (this.#isBlocked(room) && !this.#pace.isQuick(runningMs())) this.#giveBack(blockingExcess(room))
      return
    }
    if (!this.#fetchesAhead && !this.#isShared) return
    let left = this.#pace.excess(room.held + room.granted, runningMs())
    for (const link of links) {
      const unused = Math.min(left, link.granted)
      link.withdraw(unused)
      left -= unused
    }
    this.#giveBack(left)
  }

  #room(links: readonly NodeLink[]): Room {
    return {
      handlers: this.#user.places,
      ahead: this.#ahead(),
      running: this.#user.running,
      held: this.#partitions.reduce((sum, partition) => sum + partition.waiting, 0),
      granted: links.reduce((sum, { granted }) => sum + granted, 0),
    }
  }

  /** Whether handlers are idle, and all records that are here wait for another one of their key. */
  #isBlocked({ handlers, running, granted }: Room): boolean {
    const nowMs = elapsedMs()
    return running + granted < handlers && this.#partitions.every(partition => partition.mayStart(nowMs))
  }

  #giveBack(count: number): void {
    let left = count
    for (const partition of this.#partitions) if (left > 0) left -= partition.giveBack(left)
  }
}

function averageBytes({ frames, records, offsets }: HandedOut): number {
  const bytes = records.reduce((sum, { value }) => sum + (value?.length ?? 0), frames.length)
  return bytes / Math.max(1, countOffsets(offsets))
}
