/**
 * Permissions and quota usage of one request. Handlers check every resource that the request names against it. Each
 * distinct denial is logged once, up to a limit per call.
 */

import { withoutTokens } from '@millrace/credentials'
import { Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance, sleep } from '@millrace/record/real-timers'
import type { Connection } from '../base/support/connection.ts'
import { isRefusedAsNonMember } from '../base/support/non-member.ts'
import { shortened } from '../base/support/shortened.ts'
import type { AccessControl } from './access-control.ts'
import type { Allowance } from './allowance.ts'
import { CallHolds } from './call-holds.ts'
import type { CallRights } from './call-rights.ts'
import { type Caller, hasExpired, isOfProvider, usernameOf } from './caller.ts'
import type { IdentityUse } from './identity-use.ts'
import { described, isAct, NO_TARGET, type Target } from './permissions.ts'

/** Longest time that a throttled stream sleeps before rechecking its permission. */
const PAUSE_MS_MAX = 1_000
const LOGGED_REFUSALS_MAX = 10
/** Truncation limit for logged names; longer than any valid name. */
const NAME_BYTES_MAX = 300
const ACT_MESSAGE = 'an administrative call'

export class CallAccess implements CallRights {
  readonly caller: Caller
  readonly address: string
  readonly #control: AccessControl
  readonly #use: IdentityUse | undefined
  /** Why the call is refused even if its caller has the permission. */
  #problem: MillraceError | undefined
  readonly #refused = new Set<string>()
  #need: Permission = Permission.KNOWN
  #target: Target = NO_TARGET
  #held: Allowance | undefined
  #holds: CallHolds | undefined
  #wasAllowed = false
  #isCounted = false
  #isAudited = false
  /**
   * Key hash for the audit line. It is stored because an HTTP route starts the audit before the nested method supplies
   * the key.
   */
  #keySha256: unknown

  constructor(control: AccessControl, caller: Caller, address: string, connection?: Connection) {
    this.#control = control
    this.caller = caller
    this.address = address
    this.#use = control.useOf(caller)
    // Do not count a connection that closed during authentication: its `close` event, which ends the count, may already
    // have fired.
    if (this.#use === undefined || connection === undefined || connection.destroyed === true) return
    try {
      this.#use.connect(connection, closed => connection.once('close', closed))
    } catch (error) {
      if (!(error instanceof MillraceError)) throw error
      this.#problem = error
    }
  }

  /** Whether the caller has a valid token or certificate, or needs none. */
  get isKnown(): boolean {
    return this.#control.isKnown(this.caller)
  }

  get needForState(): Permission {
    return this.#control.isOutOfTouch ? Permission.MONITOR : Permission.KNOWN
  }

  /**
   * Creates the permissions for a sub-call that is multiplexed over this streaming call. The sub-call counts as a
   * separate request and shares the memory budget.
   */
  forSharedCall(): CallRights {
    const access = new CallAccess(this.#control, this.caller, this.address)
    access.#held = this.held
    return access
  }

  /** Makes later permission checks of this call throw the error, even if the caller has the permission. */
  refuse(error: MillraceError): void {
    this.#problem ??= error
  }

  require(need: Permission, topic = '', group = ''): void {
    this.#require(need, topic === '' ? NO_TARGET : { topic, group })
  }

  requireStream(need: Permission, topic: string, stream: string): void {
    this.#require(need, { topic, group: '', stream })
  }

  #require(need: Permission, target: Target): void {
    try {
      this.#control.check(this.caller, need, target)
      if (this.#problem !== undefined) throw this.#problem
    } catch (error) {
      this.#logRefusal(error, need, target)
      throw error
    }
    this.#wasAllowed = true
    this.#need = need
    this.#target = target
  }

  get identity(): string {
    return this.#control.nameOf(this.caller)
  }

  get expireTimeMs(): number | undefined {
    return this.#control.expireTimeOf(this.caller)
  }

  get topic(): string {
    return this.#target.topic
  }

  get isLimited(): boolean {
    return this.#use !== undefined
  }

  get held(): Allowance {
    this.#held ??= this.#control.allowanceOf(this.caller, this.address)
    return this.#held
  }

  /**
   * Tracks all memory that this call charges from now on. The client port must call the tracker's `end` to release that
   * memory.
   */
  get holds(): CallHolds {
    this.#holds ??= new CallHolds(this.held)
    this.#held = this.#holds
    return this.#holds
  }

  get consumable(): readonly string[] {
    return this.#control.consumableBy(this.caller)
  }

  may(need: Permission, topic = '', group = ''): boolean {
    try {
      this.#control.check(this.caller, need, { topic, group })
      return true
    } catch {
      return false
    }
  }

  recheck(): void {
    this.#require(this.#need, this.#target)
  }

  countRequest(isAllowed = false): void {
    if (this.#isCounted) return
    this.#isCounted = true
    this.#use?.request(isAllowed)
  }

  count(bytes: number, requests = 0): void {
    this.#use?.message(bytes, requests)
  }

  async waitForLimits(ms: number, signal: AbortSignal): Promise<boolean> {
    const deadline = performance.now() + ms
    for (let leftMs = ms; this.#waitMs > 0; leftMs = deadline - performance.now()) {
      if (leftMs <= 0) return false
      await sleep(Math.min(this.#waitMs, leftMs, PAUSE_MS_MAX), signal)
      if (signal.aborted) return false
      this.recheck()
    }
    return true
  }

  async untilAllowed(deadline: number, signal: AbortSignal): Promise<void> {
    for (let waitMs = this.#waitMs; waitMs > 0 && !signal.aborted; waitMs = this.#waitMs) {
      if (performance.now() + waitMs > deadline) return
      await sleep(Math.min(waitMs, PAUSE_MS_MAX), signal)
      this.recheck()
    }
  }

  get #waitMs(): number {
    return this.#use?.waitMs ?? 0
  }

  /** Counts an open read until it is disposed of. @throws MillraceError THROTTLED */
  openRead(): Disposable | undefined {
    return this.#use?.openRead()
  }

  async pace(bytes: number, requests = 0): Promise<void> {
    this.#use?.message(bytes, requests)
    for (let waitMs = this.#waitMs; waitMs > 0; waitMs = this.#waitMs) {
      await sleep(Math.min(waitMs, PAUSE_MS_MAX))
      this.recheck()
    }
  }

  async paceAppend(bytes: number, signal: AbortSignal): Promise<void> {
    this.count(bytes)
    if (await this.waitForLimits(Number.POSITIVE_INFINITY, signal)) return
    throw new MillraceError('CANCELLED', 'the caller gave up while it was above its limits', { outcome: 'not_stored' })
  }

  async audited<T>(
    need: Permission,
    what: string,
    target: Readonly<Record<string, unknown>>,
    act: () => Promise<T>,
  ): Promise<T> {
    this.#keySha256 ??= target.keySha256
    // An HTTP request has one line, but each of its batches of erased keys gets another, which bounds their length.
    const isCovered = this.#isAudited && target.keysSha256 === undefined
    // Calls from nodes are not audited: the forwarding node has already logged them.
    if (!isAct(need) || isCovered || this.caller.type === 'anyone' || this.caller.type === 'node') return act()
    this.#isAudited = true
    const report = (outcome: string): void => {
      // Read the topic for the audit line after the action: the handler may have resolved it while running.
      const named = withoutSecrets(this.topic === '' ? target : { ...target, topic: this.topic })
      const { address: from, identity } = this
      const facts = { audit: 'act', ...this.#who(), what, ...named, keySha256: this.#keySha256, from, outcome }
      const { log } = this.#control
      // An archiver calls every few seconds for each partition. The address is part of the key, so that its calls do not
      // hide the use of its token elsewhere.
      if (need === Permission.BACKUP) log.infoOncePerMinute(facts, ACT_MESSAGE, `${outcome} ${from} ${identity}`)
      else log.info(facts, ACT_MESSAGE)
    }
    try {
      const result = await act()
      report('done')
      return result
    } catch (error) {
      report(error instanceof MillraceError ? error.code : 'failed')
      throw error
    }
  }

  #logRefusal(error: unknown, need: Permission, target: Target): void {
    if (!(error instanceof MillraceError)) return
    const { caller } = this
    // A non-member node is rejected with NO_LEADER, but is logged as a denial.
    const code = isRefusedAsNonMember(error) ? 'PERMISSION_DENIED' : error.code
    if (code !== 'UNAUTHENTICATED' && code !== 'PERMISSION_DENIED') return
    // An account's open calls routinely end when its token expires; that is not a denial.
    if (caller.type === 'account' && this.#wasAllowed && hasExpired(caller)) return
    this.#control.refused[code]++
    // Do not log expired signed tokens: they are routine and would crowd out important lines.
    if (caller.type === 'signed' && hasExpired(caller)) return
    const { log } = this.#control
    const isKnown = code === 'PERMISSION_DENIED' && this.isKnown
    const limitedAs = isKnown ? this.identity : ''
    const what = shortened(described(need, target), 2 * NAME_BYTES_MAX)
    if (this.#refused.has(what)) return
    if (this.#refused.size >= LOGGED_REFUSALS_MAX) {
      log.countSuppressed(limitedAs)
      return
    }
    this.#refused.add(what)
    // Log the reason for OpenID failures: the operators who can fix the configuration often do not see the response.
    const reason = isOfProvider(caller) && !isKnown ? { reason: error.message } : {}
    log.warn(
      { audit: 'refusal', ...this.#who(), what, from: this.address, code, ...reason },
      'a caller was refused',
      limitedAs,
    )
  }

  #who(): { readonly who: string; readonly username?: string } {
    const username = usernameOf(this.caller)
    return { who: this.identity, ...(username !== '' && { username }) }
  }
}

/** Redacts tokens from audit fields, because users sometimes pass a token in place of a name. */
function withoutSecrets(target: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  const entries = Object.entries(target)
  return Object.fromEntries(
    entries.map(([name, value]) => [name, typeof value === 'string' ? withoutTokens(value) : value]),
  )
}
