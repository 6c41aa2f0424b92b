/**
 * The memory budget for calls: `limits.heldBytesMax` per node, and a quarter of that per caller.
 *
 * A call passes through stages, holding the bytes of one while reserving those of the next. To prevent deadlock, a
 * caller that holds nothing in a stage may exceed the budget by one reservation. So one batch always gets through, even
 * if the caller's readers have used up its share.
 */
import { Condition, invariants, LIMITS, MillraceError } from '@millrace/record'
import { type Allowance, type Hold, SMALL_BYTES_MAX, type Stage } from './allowance.ts'

const CALLER_SHARE = 1 / 4
/** Size of a maximum batch in its largest encoding, JSON. */
const BATCH_BYTES_MAX = 2 * LIMITS.recordSetBytesMax
/** Fraction of the caller's and the node's budget available for memory that outlives calls. */
const KEPT_SHARE = 1 / 2
/** Long-lived memory guaranteed to each caller, regardless of what others hold. */
const KEPT_BYTES_MIN = 262_144
/**
 * Factor by which data that cannot wait, such as an arriving body, may overdraw the caller's and the node's memory
 * budget.
 */
const SPARE_FACTOR = 1.25
/** Factor by which small data that cannot wait, such as a short request body, may overdraw the memory budget. */
const SMALL_SPARE_FACTOR = 1.5
/**
 * A caller that holds at most this many bytes for one processing stage is always granted memory for data that cannot
 * wait, such as an arriving body.
 */
const SPARE_BYTES_MIN = 262_144

/** The calls of one caller that are waiting for memory. */
class Waiting {
  readonly released = new Condition()
  calls = 0
  /** Whether memory released by another caller could unblock one of the waiting calls. */
  dependsOnOthers = false
}

class Usage {
  bytes = 0
  readonly byStage: Record<Stage, number> = { request: 0, decoded: 0, unpacked: 0, answer: 0, kept: 0 }

  add(stage: Stage, bytes: number): void {
    this.bytes += bytes
    this.byStage[stage] += bytes
  }
}

const EMPTY = new Usage()

export class HeldBytes {
  readonly bytesMax: number
  readonly callerBytesMax: number
  /** Number of times that a caller had to wait for memory or was rejected, since the node started. */
  limited = 0
  readonly #node = new Usage()
  /** Memory usage by caller. Callers that hold nothing are removed. */
  readonly #callers = new Map<string, Usage>()
  /**
   * Calls waiting for memory, grouped by caller, so that one caller's thousands of waiters do not slow down other
   * callers that free memory.
   */
  readonly #waiting = new Map<string, Waiting>()

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
    this.callerBytesMax = Math.floor(bytesMax * CALLER_SHARE)
  }

  get bytes(): number {
    return this.#node.bytes
  }

  /**
   * @param caller name for error messages; calls with the same name share a budget
   * @param isNode whether the call was forwarded by a node that already admitted it; it is then counted but never
   * rejected
   */
  of(caller: string, isNode = false): Allowance {
    const hasRoom = (stage: Stage, bytes: number): boolean => isNode || this.#hasRoom(caller, stage, bytes)
    const count = (stage: Stage, bytes: number): Hold => this.#count(caller, stage, bytes)
    const refusal = (): MillraceError => {
      this.limited++
      return this.#throttled(caller)
    }
    return {
      bytesMax: this.callerBytesMax,
      hasRoom,
      hasSpareRoom: (stage, bytes, counted = 0) => isNode || this.#hasSpareRoom(caller, stage, bytes, counted),
      refusal,
      count,
      hold: (stage, bytes) => {
        if (hasRoom(stage, bytes)) return count(stage, bytes)
        throw refusal()
      },
      waitToHold: async (stage, bytes, { ms = Number.POSITIVE_INFINITY, signal }) => {
        if (hasRoom(stage, bytes)) return count(stage, bytes)
        this.limited++
        const hold = await this.#waitToHold(caller, stage, bytes, ms, signal)
        if (hold !== undefined) return hold
        if (signal.aborted) throw new MillraceError('CANCELLED', 'the call was cancelled', { outcome: 'not_stored' })
        throw this.#throttled(caller)
      },
    }
  }

  /**
   * Waits for memory, and reserves it synchronously when another call releases some. Otherwise all waiters would wake
   * up for capacity that only one can get.
   */
  async #waitToHold(
    caller: string,
    stage: Stage,
    bytes: number,
    ms: number,
    signal: AbortSignal,
  ): Promise<Hold | undefined> {
    const waiting = this.#waiting.get(caller) ?? new Waiting()
    this.#waiting.set(caller, waiting)
    let hold: Hold | undefined
    const isHeld = (): boolean => {
      if (hold !== undefined || signal.aborted) return hold !== undefined
      if (this.#hasRoom(caller, stage, bytes)) hold = this.#count(caller, stage, bytes)
      else waiting.dependsOnOthers ||= !this.#exceedsShare(caller, stage, bytes)
      return hold !== undefined
    }
    waiting.calls++
    await waiting.released.until(isHeld, { signal, ...(Number.isFinite(ms) && { ms }) })
    if (--waiting.calls === 0) this.#waiting.delete(caller)
    return hold
  }

  #exceedsShare(caller: string, stage: Stage, bytes: number): boolean {
    const own = this.#callers.get(caller) ?? EMPTY
    return own.byStage[stage] > 0 && own.bytes + bytes > this.callerBytesMax
  }

  #hasSpareRoom(caller: string, stage: Stage, bytes: number, counted: number): boolean {
    const own = this.#callers.get(caller) ?? EMPTY
    if (own.byStage[stage] - counted <= SPARE_BYTES_MIN) return true
    const more = bytes - counted
    const factor = bytes <= SMALL_BYTES_MAX ? SMALL_SPARE_FACTOR : SPARE_FACTOR
    return own.bytes + more <= factor * this.callerBytesMax && this.#node.bytes + more <= factor * this.bytesMax
  }

  #hasRoom(caller: string, stage: Stage, bytes: number): boolean {
    const own = this.#callers.get(caller) ?? EMPTY
    if (stage === 'kept') return this.#mayKeep(own.byStage.kept + bytes, this.#node.byStage.kept + bytes)
    if (own.bytes + bytes <= this.callerBytesMax && this.#node.bytes + bytes <= this.bytesMax) return true
    if (own.byStage[stage] > 0) return false
    return bytes <= BATCH_BYTES_MAX || this.#node.byStage[stage] < this.callerBytesMax
  }

  /** Whether long-lived memory fits its budget. Ignores the transient usage of calls in flight. */
  #mayKeep(ofCaller: number, ofNode: number): boolean {
    if (ofCaller > this.callerBytesMax * KEPT_SHARE) return false
    return ofNode <= this.bytesMax * KEPT_SHARE || ofCaller <= KEPT_BYTES_MIN
  }

  #count(caller: string, stage: Stage, first: number): Hold {
    let held = 0
    let isReleased = false
    const resize = (bytes: number): void => {
      if (isReleased) return
      invariants?.check(
        Number.isSafeInteger(bytes) && bytes >= 0,
        'a caller is charged a whole number of bytes, and none below zero',
        { stage, bytes },
      )
      const more = bytes - held
      held = bytes
      this.#add(caller, stage, more)
    }
    resize(first)
    return {
      resize,
      release: () => {
        resize(0)
        isReleased = true
      },
    }
  }

  #add(caller: string, stage: Stage, bytes: number): void {
    if (bytes === 0) return
    const own = this.#callers.get(caller) ?? new Usage()
    own.add(stage, bytes)
    this.#node.add(stage, bytes)
    if (own.bytes === 0) this.#callers.delete(caller)
    else this.#callers.set(caller, own)
    if (bytes < 0) this.#wake(caller)
  }

  #wake(releaser: string): void {
    for (const [caller, waiting] of this.#waiting) {
      if (caller !== releaser && !waiting.dependsOnOthers) continue
      waiting.dependsOnOthers = false
      waiting.released.notify()
    }
  }

  #throttled(caller: string): MillraceError {
    const own = this.#callers.get(caller)?.bytes ?? 0
    const message = `this node holds ${own} bytes for calls of ${caller} and ${this.bytes} for all calls; it allows ${this.callerBytesMax} and ${this.bytesMax} (limits.heldBytesMax): read pending responses, or send less at a time`
    const details = { limit: 'heldBytesMax', value: this.bytesMax }
    return new MillraceError('THROTTLED', message, { details, outcome: 'not_stored' })
  }
}
