/**
 * The open calls of the client port. Releases what a call holds when it ends, and ends a call whose client has stalled while
 * its caller is short of room. A client may stall for as long as it likes while there is room.
 */
import { LIMITS } from '@millrace/record'
import { setTimeout } from '@millrace/record/real-timers'
import type { CallHolds } from '../access/call-holds.ts'
import { breakOff, type NodeRequest, type NodeResponse, unsentBytes } from '../support/node-http.ts'

/** Checks in a row without progress, after which a call has stalled. */
const STALLED_CHECKS = 3
/** What a read asks for before it knows its batch. */
const WANTED_BYTES = 2 * LIMITS.recordSetBytesMax

interface OpenCall {
  readonly request: NodeRequest
  readonly response: NodeResponse
  readonly holds: CallHolds
  /** Undefined until the call is checked for the first time. */
  progress?: Progress
}

export class OpenCalls {
  readonly #checkMs: number
  readonly #calls = new Set<OpenCall>()
  #isCheckDue = false

  /** @param checkMs `readIdleMs` */
  constructor(checkMs: number) {
    this.#checkMs = checkMs
  }

  add(request: NodeRequest, response: NodeResponse, holds: CallHolds): void {
    const call = { request, response, holds }
    this.#calls.add(call)
    response.once('close', () => {
      this.#calls.delete(call)
      holds.end()
    })
    this.#checkLater()
  }

  #checkLater(): void {
    if (this.#isCheckDue || this.#calls.size === 0) return
    this.#isCheckDue = true
    setTimeout(() => this.#check(), this.#checkMs).unref()
  }

  #check(): void {
    this.#isCheckDue = false
    for (const call of this.#calls) {
      const { request, response, holds } = call
      call.progress ??= new Progress(response, holds)
      if (!call.progress.checkStalled()) continue
      if (!holds.hasRoom('answer', WANTED_BYTES) || !holds.hasRoom('request', WANTED_BYTES)) breakOff(request)
    }
    this.#checkLater()
  }
}

/** Whether a client goes on sending, and taking what is sent to it. */
class Progress {
  readonly #response: NodeResponse
  readonly #holds: CallHolds
  readonly #receiving = new Standstill()
  readonly #sending = new Standstill()
  #drains = 0

  constructor(response: NodeResponse, holds: CallHolds) {
    this.#response = response
    this.#holds = holds
    response.on('drain', () => this.#drains++)
  }

  checkStalled(): boolean {
    const { isReceiving, receivedSteps, sentSteps } = this.#holds
    const isSending = this.#response.writableEnded || unsentBytes(this.#response) > 0
    const checks = [
      this.#receiving.check(isReceiving, receivedSteps),
      this.#sending.check(isSending, sentSteps + this.#drains),
    ]
    return Math.max(...checks) >= STALLED_CHECKS
  }
}

class Standstill {
  /** Undefined: the node did not wait for the client at the last check. */
  #steps: number | undefined
  #checks = 0

  /** @returns for how many checks the node has waited without a step of the client */
  check(isWaiting: boolean, steps: number): number {
    this.#checks = isWaiting && steps === this.#steps ? this.#checks + 1 : 0
    this.#steps = isWaiting ? steps : undefined
    return this.#checks
  }
}
