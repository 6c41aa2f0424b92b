/** The hand-outs of a consumer group in a partition, by fence and by offset. Part of the replicated state. */
import { invariants } from '@millrace/record'
import { NO_LOCK } from '../tables/consumer-limits.ts'
import { OffsetMap } from '../tables/offset-map.ts'
import { isRun } from '../tables/offset-run.ts'
import type { MemberDeadline } from './consumer-change.ts'
import type { HandOutRecords } from './hand-out-records.ts'

export interface HandOut {
  readonly fence: number
  readonly member: number
  readonly leaseMs: number
  readonly records: HandOutRecords
  /**
   * The member's stored deadline. Absent if it was last known to be streaming, or the feature level did not allow
   * deadlines yet.
   */
  readonly deadline?: Deadline | undefined
}

/** When a member loses its records unless it shows activity. Only a new leader reads the stored deadline. */
export interface Deadline {
  /** The member's deadline in wall-clock time. */
  readonly timeMs: number
  /** Whether a new leader has already extended the member's inactivity deadline, which may happen only once. */
  readonly isFinal: boolean
}

export class HandOutTable {
  readonly #byFence = new Map<number, HandOut>()
  /** The fence of each held record, by offset. */
  readonly #held = new OffsetMap()
  /** Number of held records per key lock. Kept only from a failure with a lock until no record is held. */
  #heldOfLock: Map<number, number> | undefined

  /** By fence, oldest first. */
  get all(): ReadonlyMap<number, HandOut> {
    return this.#byFence
  }

  /** The records that members hold. */
  get held(): Pick<OffsetMap, 'size' | 'bytes' | 'has' | 'keys' | 'countIn'> {
    return this.#held
  }

  /** The hand-out that contains the record, if any. */
  containing(offset: number): HandOut | undefined {
    return this.#byFence.get(this.#held.get(offset) ?? 0)
  }

  /** Whether a member holds a record of the key lock. */
  holdsLock(lock: number): boolean {
    if (this.#held.size === 0) return false
    if (this.#heldOfLock === undefined) {
      this.#heldOfLock = new Map()
      for (const { records } of this.#byFence.values()) for (const held of records.locks()) this.#countLock(held, 1)
    }
    return this.#heldOfLock.has(lock)
  }

  add(handOut: HandOut): void {
    const { fence, records } = handOut
    this.#byFence.set(fence, handOut)
    const offsets = records.offsets()
    if (isRun(offsets)) this.#held.setRange(offsets[0]!, offsets[0]! + offsets.length, fence)
    else for (const offset of offsets) this.#held.set(offset, fence)
    if (this.#heldOfLock !== undefined) for (const lock of records.locks()) this.#countLock(lock, 1)
  }

  /** Removes a record from its hand-out, and the hand-out with its last record. */
  release({ fence, records }: HandOut, offset: number): void {
    const lock = records.lockOf(offset)!
    records.delete(offset)
    invariants?.check(this.#held.get(offset) === fence, 'a record is in one hand-out at a time', { offset, fence })
    this.#held.delete(offset)
    this.#countLock(lock, -1)
    if (records.size === 0) this.#byFence.delete(fence)
    if (this.#held.size > 0) return
    invariants?.check(
      this.#byFence.size + (this.#heldOfLock?.size ?? 0) === 0,
      'a group without held records has no hand-out and no key lock',
    )
    this.#heldOfLock = undefined
  }

  /**
   * Releases consecutive records as one range.
   * @returns false if they have to be released one by one
   */
  releaseRun({ fence, records }: HandOut, offsets: readonly number[]): boolean {
    if (this.#heldOfLock !== undefined || !records.hasRun(offsets)) return false
    const from = offsets[0]!
    const to = from + offsets.length
    invariants?.check(this.#held.countIn(from, to, fence) === to - from, 'a run is in one hand-out', { from, fence })
    records.deleteRun(offsets)
    this.#held.deleteRange(from, to)
    if (records.size === 0) this.#byFence.delete(fence)
    return true
  }

  /** @param timeMs the timestamp of the entry */
  setDeadlines(deadlines: readonly MemberDeadline[], timeMs: number): void {
    const byMember = new Map(deadlines.map(deadline => [deadline.member, deadline]))
    for (const handOut of this.#byFence.values()) {
      const found = byMember.get(handOut.member)
      if (found === undefined) continue
      const { remainingMs, isFinal } = found
      const deadline = remainingMs === undefined ? undefined : { timeMs: timeMs + remainingMs, isFinal }
      this.#byFence.set(handOut.fence, { ...handOut, deadline })
    }
  }

  clear(): void {
    this.#heldOfLock = undefined
    this.#byFence.clear()
    this.#held.clear()
  }

  #countLock(lock: number, change: number): void {
    if (this.#heldOfLock === undefined || lock === NO_LOCK) return
    const count = (this.#heldOfLock.get(lock) ?? 0) + change
    if (count > 0) this.#heldOfLock.set(lock, count)
    else this.#heldOfLock.delete(lock)
  }
}

/** A copy that later changes of the hand-out leave alone. */
export function copyOf(handOut: HandOut): HandOut {
  return { ...handOut, records: handOut.records.copy() }
}
