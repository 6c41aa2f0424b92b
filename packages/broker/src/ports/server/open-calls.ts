/**
 * The open calls of the client port. Releases what a call holds when it ends, and ends a call whose client has stalled while
 * its caller is short of room. A client may stall for as long as it likes while there is room. Calls that
 * hold no bytes take memory, too, so a caller may have only so many.
 */
import { LIMITS, MillraceError } from '@millrace/record'
import { setTimeout } from '@millrace/record/real-timers'
import type { CallAccess } from '../../access/call-access.ts'
import type { CallHolds } from '../../access/call-holds.ts'
import { networkOf } from '../../access/failed-logins.ts'
import { readStreamsMax } from '../../base/config/read-streams-max.ts'
import { breakOff, type NodeRequest, type NodeResponse, unsentBytes } from '../../base/support/node-http.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

/** Checks in a row without progress, after which a call has stalled. */
const STALLED_CHECKS = 3
/** Intervals between checks that a body with a time limit may take. By default it ends before the limit of HTTP/1.1 does. */
const BODY_CHECKS = 10
/** What a read asks for before it knows its batch. */
const WANTED_BYTES = 2 * LIMITS.recordSetBytesMax
/** A caller may have one open call for so many bytes of its share. */
const SHARE_BYTES_PER_CALL = 16_384
/** Leaves room for other calls beside all the reads, or all the calls of `take`, that their own limits allow. */
const OTHER_CALLS_FACTOR = 1.25
/** The tokens of a signer share its limits, and one user of an application must not use them up for all others. */
const PREFIX_SHARE = 1 / 4

interface OpenCall {
  readonly request: NodeRequest
  readonly response: NodeResponse
  readonly holds: CallHolds
  checks: number
  /** Undefined until the call is checked for the first time. */
  progress?: Progress
}

export class OpenCalls {
  readonly #checkMs: number
  readonly #calls = new Set<OpenCall>()
  /** Only callers that have some. */
  readonly #countOf = new Map<string, number>()
  /** What a caller may have however small its share is. */
  readonly #callsMin: number
  #isCheckDue = false

  constructor({ readIdleMs, limits }: BrokerContext['settings']) {
    this.#checkMs = readIdleMs
    this.#callsMin = Math.ceil(OTHER_CALLS_FACTOR * Math.max(readStreamsMax(limits), limits.takesMax))
  }

  /** @returns false if the caller has too many. Then the call is not added, and its access refuses it */
  add(request: NodeRequest, response: NodeResponse, access: CallAccess): boolean {
    const { holds, identity, address } = access
    const caller = identity === '' ? `address ${networkOf(address)}` : `identity ${identity}`
    const max = Math.max(this.#callsMin, Math.floor(holds.bytesMax / SHARE_BYTES_PER_CALL))
    if ((this.#countOf.get(caller) ?? 0) >= max && access.caller.type !== 'node') {
      const message = `${caller} has ${max} open calls on this node, the limit (limits.heldBytesMax): close one first`
      access.refuse(new MillraceError('THROTTLED', message, { details: { limit: 'openCallsMax', max } }))
      return false
    }
    const prefix = prefixOf(access)
    const prefixMax = Math.ceil(this.#callsMin * PREFIX_SHARE)
    if (prefix !== undefined && (this.#countOf.get(prefix) ?? 0) >= prefixMax) {
      const message = `signed tokens with this prefix have ${prefixMax} open calls on this node, the limit (limits.readStreamsMax): close one first`
      access.refuse(new MillraceError('THROTTLED', message, { details: { limit: 'openCallsMax', max: prefixMax } }))
      return false
    }
    const call = { request, response, holds, checks: 0 }
    this.#calls.add(call)
    this.#count(caller, 1)
    if (prefix !== undefined) this.#count(prefix, 1)
    response.once('close', () => {
      this.#calls.delete(call)
      this.#count(caller, -1)
      if (prefix !== undefined) this.#count(prefix, -1)
      holds.end()
    })
    this.#checkLater()
    return true
  }

  #count(caller: string, more: number): void {
    const count = (this.#countOf.get(caller) ?? 0) + more
    if (count === 0) this.#countOf.delete(caller)
    else this.#countOf.set(caller, count)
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
      if (call.checks++ === BODY_CHECKS) holds.onBodyOverdue?.(BODY_CHECKS * this.#checkMs)
      call.progress ??= new Progress(response, holds)
      if (!call.progress.checkStalled()) continue
      if (!holds.hasRoom('answer', WANTED_BYTES) || !holds.hasRoom('request', WANTED_BYTES)) breakOff(request)
    }
    this.#checkLater()
  }
}

/** Under which name the calls with a signed token count, beside that of its signer. */
function prefixOf({ caller }: CallAccess): string | undefined {
  return caller.type === 'signed' ? `prefix ${caller.signer} ${caller.topic}/${caller.prefix}` : undefined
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
