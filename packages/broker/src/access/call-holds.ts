/**
 * Tracks the memory that one client port call has charged to its caller's budget. Everything is released when the call
 * ends, because a handler waiting for a disconnected client may never resume.
 */
import type { MillraceError } from '@millrace/record'
import type { Allowance, Hold, Stage } from './allowance.ts'

/** Estimated memory that Node.js uses per open call. */
export const CALL_BYTES = 4_096

export class CallHolds implements Allowance {
  /** Whether a part of a request has arrived, and the call waits for the rest. */
  isReceiving = false
  /**
   * Monotonic progress counters for stall detection: request data received, and response data consumed by the client.
   */
  receivedSteps = 0
  sentSteps = 0
  /** Called with the timeout when the request body has not arrived in time. Unset if the body has no timeout. */
  onBodyOverdue: ((ms: number) => void) | undefined
  readonly #share: Allowance
  readonly #holds = new Set<Hold>()
  #received: Hold | undefined
  #receivedBytes = 0
  #message: Hold | undefined
  #isOver = false

  constructor(share: Allowance) {
    this.#share = share
  }

  get bytesMax(): number {
    return this.#share.bytesMax
  }

  hasRoom(stage: Stage, bytes: number): boolean {
    return this.#share.hasRoom(stage, bytes)
  }

  hasSpareRoom(stage: Stage, bytes: number, counted?: number): boolean {
    return this.#share.hasSpareRoom(stage, bytes, counted)
  }

  refusal(): MillraceError {
    return this.#share.refusal()
  }

  count(stage: Stage, bytes: number): Hold {
    return this.#tracked(stage, bytes, this.#share.count(stage, bytes))
  }

  hold(stage: Stage, bytes: number): Hold {
    return this.#tracked(stage, bytes, this.#share.hold(stage, bytes))
  }

  async waitToHold(stage: Stage, bytes: number, limits: Parameters<Allowance['waitToHold']>[2]): Promise<Hold> {
    return this.#tracked(stage, bytes, await this.#share.waitToHold(stage, bytes, limits))
  }

  /**
   * Sets the request bytes that were received or announced and that the handler has not yet consumed.
   *
   * @throws MillraceError THROTTLED if they grow beyond the memory budget
   */
  receive(bytes: number, isIncomplete: boolean): void {
    if (bytes > this.#receivedBytes && !this.hasSpareRoom('request', bytes, this.#receivedBytes)) throw this.refusal()
    this.#receivedBytes = bytes
    this.isReceiving = isIncomplete
    this.receivedSteps++
    if (this.#received !== undefined) this.#received.resize(bytes)
    else if (bytes > 0) this.#received = this.count('request', bytes)
  }

  /** Sets the charged size of a unary response that is not encoded yet. */
  prepare(bytes: number): void {
    if (this.#message !== undefined) this.#message.resize(bytes)
    else if (bytes > 0) this.#message = this.count('answer', bytes)
  }

  /**
   * Marks the response as fully written. Its unsent bytes and the call's overhead stay charged until the client has
   * read them.
   */
  answered(unsentBytes: number): void {
    this.count('answer', unsentBytes)
    this.count('request', CALL_BYTES)
    this.prepare(0)
  }

  end(): void {
    this.#isOver = true
    for (const hold of this.#holds) hold.release()
    this.#holds.clear()
  }

  #tracked(stage: Stage, first: number, hold: Hold): Hold {
    if (this.#isOver) hold.release()
    else this.#holds.add(hold)
    let held = first
    const note = (bytes: number): void => {
      if (stage === 'answer' && bytes < held) this.sentSteps++
      held = bytes
    }
    return {
      resize: bytes => {
        note(bytes)
        hold.resize(bytes)
      },
      release: () => {
        note(0)
        this.#holds.delete(hold)
        hold.release()
      },
    }
  }
}
