/**
 * Credit-based flow control of a member: how many records each node may send, and which records to return because other
 * members could start them sooner. Total credit never exceeds the free capacity, and unused credit moves to nodes with
 * a backlog.
 */
import { countOffsets, type HandedOut } from '@millrace/proto'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import { afterInput, elapsedMs, runningMs } from '../../../base/running-clock.ts'
import { blockingExcess, type Capacity, freeCapacity } from './capacity.ts'
import type { MemberPartition } from './member-partition.ts'
import type { NodeLink } from './node-link.ts'
import { AHEAD_MS, type Pace } from './pace.ts'

/** The member state that flow control reads. */
export interface CreditUser {
  /** Number of running handlers. */
  readonly running: number
  /** Number of handlers that may run. */
  readonly slots: number
  /** Whether the member still accepts records. */
  readonly mayStart: boolean
}

interface MemberParts {
  readonly links: ReadonlyMap<string, NodeLink>
  readonly partitions: readonly MemberPartition[]
  readonly pace: Pace
  /** Whether to prefetch records before a handler is free. */
  readonly fetchesAhead: boolean
  /** Whether other topics can occupy the handler slots for which records were fetched. */
  readonly isShared: boolean
  /** Starts all handlers that can start. */
  readonly work: () => void
}

const AHEAD_MAX = 8_000
/** Maximum bytes of prefetched records. */
const AHEAD_BYTES_MAX = 8 * 1_048_576
/** Fraction of the prefetch capacity that must be free before more credit is granted. */
const AHEAD_STEP = 0.25

export class MemberCredit {
  readonly #user: CreditUser
  readonly #links: ReadonlyMap<string, NodeLink>
  readonly #partitions: readonly MemberPartition[]
  readonly #pace: Pace
  readonly #fetchesAhead: boolean
  readonly #isShared: boolean
  readonly #work: () => void
  /** Average record size in the latest hand-out. */
  #recordBytes = 0
  /** Whether credit was already granted in this event-loop iteration. */
  #hasGiven = false
  #hasMore = false
  /** Sequence number of each node's latest credit grant, for round-robin. */
  readonly #lastGrants = new WeakMap<NodeLink, number>()
  #grants = 0
  /** Timer that rechecks whether the handlers have slowed down. */
  #review: ReturnType<typeof setTimeout> | undefined

  constructor(user: CreditUser, { links, partitions, pace, fetchesAhead, isShared, work }: MemberParts) {
    this.#user = user
    this.#links = links
    this.#partitions = partitions
    this.#pace = pace
    this.#fetchesAhead = fetchesAhead
    this.#isShared = isShared
    this.#work = work
  }

  /** Updates the average record size from a hand-out. */
  recordsArrived(handedOut: HandedOut): void {
    this.#recordBytes = averageBytes(handedOut)
  }

  close(): void {
    clearTimeout(this.#review)
  }

  /** Grants free credit, at most once per event-loop iteration, since thousands of handlers may end within one. */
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

  /** Grants free credit to nodes with a backlog, or evenly to all nodes, and reclaims unused credit. */
  #giveNow(): void {
    const links = [...this.#links.values()]
    if (links.length === 0) return
    const capacity = this.#capacity(links)
    const { ahead, held, granted } = capacity
    const idle = this.#user.slots - this.#user.running
    if ((this.#user.running > 0 || idle === 0) && (held > 0 || granted > idle)) this.#reviewSoon()
    const isBlocked = this.#isBlocked(capacity)
    let free = freeCapacity(capacity, isBlocked)
    const waiting = links.filter(({ isWaiting }) => isWaiting)
    // Small grants cause small hand-outs, which cost the nodes and the client more per record.
    if (waiting.length === 0 && !isBlocked && free <= ahead * AHEAD_STEP) return
    // Grant round-robin, or a node with a permanent backlog would get all of the scarce credit.
    waiting.sort((a, b) => (this.#lastGrants.get(a) ?? 0) - (this.#lastGrants.get(b) ?? 0))
    const receivers = (waiting.length > 0 ? waiting : links).toSorted((a, b) => a.granted - b.granted)
    for (const [at, link] of receivers.entries()) {
      const share = Math.ceil(free / (receivers.length - at))
      if (share <= 0) break
      link.grant(share)
      this.#lastGrants.set(link, ++this.#grants)
      free -= share
    }
    if (free > 0 || !links.some(({ isWaiting }) => isWaiting)) return
    // A node that reported a backlog but still has credit may have given those records to another member.
    const isStarved = links.some(({ isWaiting, granted }) => isWaiting && granted <= 0)
    const unused = links.filter(link => link.granted > 0 && (!link.isWaiting || (isStarved && !link.isWaitingChecked)))
    const [richest] = unused.sort((a, b) => b.granted - a.granted)
    richest?.withdraw(Math.ceil(richest.granted / 2))
  }

  /** Number of records to prefetch. */
  #ahead(): number {
    if (!this.#fetchesAhead) return 0
    const bytesMax = Math.floor(AHEAD_BYTES_MAX / (this.#recordBytes + 1))
    return Math.min(this.#pace.ahead(runningMs()), bytesMax, AHEAD_MAX)
  }

  /**
   * Schedules a check for prefetched records that the member should return. The delay lets fast handlers catch up, and
   * avoids judging handlers right after an event-loop pause, when all of them appear slow.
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

  /** Returns records that other members could start sooner because key order or slow handlers block them here. */
  #giveExcessBack(): void {
    const links = [...this.#links.values()]
    const capacity = this.#capacity(links)
    if (this.#user.running < this.#user.slots) {
      if (this.#isBlocked(capacity) && !this.#pace.isQuick(runningMs())) this.#giveBack(blockingExcess(capacity))
      return
    }
    if (!this.#fetchesAhead && !this.#isShared) return
    let left = this.#pace.excess(capacity.held + capacity.granted, runningMs())
    for (const link of links) {
      const unused = Math.min(left, link.granted)
      link.withdraw(unused)
      left -= unused
    }
    this.#giveBack(left)
  }

  #capacity(links: readonly NodeLink[]): Capacity {
    return {
      handlers: this.#user.slots,
      ahead: this.#ahead(),
      running: this.#user.running,
      held: this.#partitions.reduce((sum, partition) => sum + partition.waiting, 0),
      granted: links.reduce((sum, { granted }) => sum + granted, 0),
    }
  }

  /** Whether handlers are idle because every held record waits for an earlier record of its key. */
  #isBlocked({ handlers, running, granted }: Capacity): boolean {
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
