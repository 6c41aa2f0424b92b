/**
 * Tracks the client port's open calls. Releases a call's memory when it ends, and aborts a stalled call if its caller's
 * budget is exhausted; otherwise a client may stall indefinitely. Also limits open calls per caller, since even idle
 * ones use memory.
 */
import { LIMITS, MillraceError } from '@millrace/record'
import { setTimeout } from '@millrace/record/real-timers'
import type { CallAccess } from '../../access/call-access.ts'
import type { CallHolds } from '../../access/call-holds.ts'
import { networkOf } from '../../access/failed-logins.ts'
import { readStreamsMax } from '../../base/config/read-streams-max.ts'
import { abortCall, type NodeRequest, type NodeResponse, unsentBytes } from '../../base/support/node-http.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

/** Consecutive checks without progress after which a call counts as stalled. */
const STALLED_CHECKS = 3
/** Request body timeout, in check intervals. By default it expires before the HTTP/1.1 server's own timeout. */
const BODY_CHECKS = 10
/** A read's initial memory reservation. A caller that cannot get this much counts as short of memory. */
const WANTED_BYTES = 2 * LIMITS.recordSetBytesMax
/** A caller is allowed one open call per this many bytes of its memory budget. */
const SHARE_BYTES_PER_CALL = 16_384
/**
 * A caller's limit on concurrent calls is at least this factor times its limit on reads or `take` calls, so that those
 * cannot crowd out its other calls.
 */
const OTHER_CALLS_FACTOR = 1.25
/**
 * Fraction of a signer's open-call limit that its signed tokens for one stream name prefix may use, so that one user of
 * an application cannot exhaust the limit.
 */
const PREFIX_SHARE = 1 / 4

interface OpenCall {
  readonly request: NodeRequest
  readonly response: NodeResponse
  readonly holds: CallHolds
  checks: number
  /** Stall detector, created at the call's first check. */
  progress?: Progress
}

export class OpenCalls {
  readonly #checkMs: number
  readonly #calls = new Set<OpenCall>()
  /** Number of open calls by caller. Callers without any are removed. */
  readonly #countOf = new Map<string, number>()
  /** Open calls allowed per caller, however small its memory budget is. */
  readonly #callsMin: number
  #isCheckDue = false

  constructor({ readIdleMs, limits }: BrokerContext['settings']) {
    this.#checkMs = readIdleMs
    this.#callsMin = Math.ceil(OTHER_CALLS_FACTOR * Math.max(readStreamsMax(limits), limits.takesMax))
  }

  /** @returns false if the caller has too many open calls; the call is then untracked and its permission checks fail */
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
      if (!holds.hasRoom('answer', WANTED_BYTES) || !holds.hasRoom('request', WANTED_BYTES)) abortCall(request)
    }
    this.#checkLater()
  }
}

/**
 * The key for counting a signed token's open calls per stream name prefix. They also count towards the signer's total.
 */
function prefixOf({ caller }: CallAccess): string | undefined {
  return caller.type === 'signed' ? `prefix ${caller.signer} ${caller.topic}/${caller.prefix}` : undefined
}

/** Detects a client that has stopped sending its request or reading its response. */
class Progress {
  readonly #response: NodeResponse
  readonly #holds: CallHolds
  readonly #receiving = new StallCounter()
  readonly #sending = new StallCounter()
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

class StallCounter {
  /**
   * The client's progress counter at the last stall check; undefined if the node was not waiting for the client then.
   */
  #steps: number | undefined
  #checks = 0

  /** @returns the number of consecutive checks in which the node waited and the client made no progress */
  check(isWaiting: boolean, steps: number): number {
    this.#checks = isWaiting && steps === this.#steps ? this.#checks + 1 : 0
    this.#steps = isWaiting ? steps : undefined
    return this.#checks
  }
}
