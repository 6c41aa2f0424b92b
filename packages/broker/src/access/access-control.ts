/**
 * Authentication and authorisation on this node. Identities are looked up in the local catalogue for each request and
 * stream message, so a revocation takes effect immediately, even on open calls. OpenID accounts are in the catalogue
 * only if revoked: their permissions derive from their tokens.
 *
 * A node that has lost contact with the catalogue leader rejects all identities, except that those with `monitor` may
 * still read the cluster's state. Otherwise the node would look dead when its state is needed most.
 */
import type { Presented } from '@millrace/credentials'
import { Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance, sleep, wallMs } from '@millrace/record/real-timers'
import type { GrantInfo, Identities, IdentityInfo } from '@millrace/topics'
import type { Logger } from 'pino'
import { CallerLog } from '../base/support/caller-log.ts'
import { type Connection, connectionOf, presentedOn, remoteAddressOf } from '../base/support/connection.ts'
import { header, type NodeRequest } from '../base/support/node-http.ts'
import { notAMember } from '../base/support/non-member.ts'
import type { Allowance } from './allowance.ts'
import { CallAccess } from './call-access.ts'
import { type Caller, callerOf, hasExpired, type Jwt, tokenInUrl, unverified } from './caller.ts'
import type { CatalogueContact } from './catalogue-contact.ts'
import { FailedLogins, networkOf } from './failed-logins.ts'
import { HeldBytes } from './held-bytes.ts'
import type { IdentityUse } from './identity-use.ts'
import { IdentityUses } from './identity-uses.ts'
import { LastUses, type NoteUses } from './last-uses.ts'
import type { Account } from './openid/account.ts'
import type { Providers } from './openid/providers.ts'
import { isGranted, isInScope, NO_TARGET, type Target } from './permissions.ts'
import {
  accountRevoked,
  accountTokenExpired,
  denied,
  ended,
  invalidSignedToken,
  keyWithdrawn,
  matchesNoLine,
  NO_IDENTITIES,
  outOfScope,
  outOfTouch,
  shownAccount,
  signedTokenExpired,
  unknownCaller,
  unknownIdentity,
} from './refusals.ts'
import { claimsOf, isForStreams, type SignedClaims } from './signed-token.ts'
import { SignedTokens } from './signed-tokens.ts'

export interface AccessOptions {
  /** The `auth.enabled` setting. If false, every caller has all permissions. */
  readonly isEnabled: boolean
  readonly nodeId: number
  readonly clusterId: string
  readonly identities: Identities
  /** The OpenID providers of `auth.openid`. Undefined if none is configured. */
  readonly providers?: Providers | undefined
  /** Whether a node belongs to the cluster. */
  readonly isMember: (node: number) => boolean
  readonly contact: Pick<CatalogueContact, 'isCurrent' | 'established' | 'refresh'>
  /** Records in the catalogue when identities were used. */
  readonly noteUses: NoteUses
  /** The node's memory budget for calls: `limits.heldBytesMax`, with its default resolved. */
  readonly heldBytesMax: number
  readonly log: Pick<Logger, 'info' | 'warn'>
}

/** The address, credentials and connection of a request's sender. */
export interface Sender {
  readonly address: string
  /** The TLS client certificate, if any. */
  readonly presented: Presented
  /** Credentials in the format of the HTTP Authorization header. */
  readonly authorization: string | undefined
  /** A token that came in the URL. */
  readonly urlToken?: string | undefined
  readonly connection: Connection
  readonly onInvalid?: (() => void) | undefined
}

/** Minimum interval between catalogue refreshes triggered by invalid tokens. */
const REFRESH_INTERVAL_MS = 50
/** Maximum calls held in the failed-login delay. Further ones are rejected immediately, since each uses memory. */
const DELAYED_MAX = 512

export class AccessControl {
  readonly held: HeldBytes
  readonly log: CallerLog
  readonly #options: AccessOptions
  readonly #logins = new FailedLogins(() => performance.now())
  readonly #uses = new IdentityUses()
  readonly #lastUses: LastUses
  readonly #signed: SignedTokens
  #delayed = 0
  #nextRefresh: Promise<boolean> | undefined
  #refreshedMs = Number.NEGATIVE_INFINITY

  constructor(options: AccessOptions) {
    this.#options = options
    this.held = new HeldBytes(options.heldBytesMax)
    this.log = new CallerLog(options.log)
    this.#lastUses = new LastUses(options.noteUses)
    this.#signed = new SignedTokens(options.identities)
  }

  get isEnabled(): boolean {
    return this.#options.isEnabled
  }

  /** Whether this node may have missed a revocation, and therefore grants identities only `monitor`. */
  get isOutOfTouch(): boolean {
    return this.isEnabled && !this.#options.contact.isCurrent
  }

  /** Resolves when tokens can be checked. */
  get established(): Promise<void> {
    return this.isEnabled ? this.#options.contact.established : Promise.resolve()
  }

  /** Must be called when identities have changed. */
  identitiesChanged(): void {
    this.#uses.keepOnly(this.#options.identities.list())
  }

  /** Rejected calls since the node started, by error code. */
  readonly refused: Record<'UNAUTHENTICATED' | 'PERMISSION_DENIED', number> = {
    UNAUTHENTICATED: 0,
    PERMISSION_DENIED: 0,
  }

  /**
   * Authenticates an HTTP request. Asynchronous only for unknown credentials or a new JWT. Never throws or rejects: the
   * call fails later, when it requires a permission.
   *
   * @param onInvalid called when the credentials prove invalid, before the failed-login delay
   */
  of(request: NodeRequest, onInvalid?: () => void): CallAccess | Promise<CallAccess> {
    return this.ofSender({
      onInvalid,
      address: remoteAddressOf(request),
      presented: presentedOn(request),
      authorization: header(request, 'authorization'),
      urlToken: this.isEnabled ? tokenInUrl(request.url ?? '') : undefined,
      connection: connectionOf(request),
    })
  }

  /**
   * Authenticates a sender independently of the protocol. Never throws or rejects: with invalid credentials, the call
   * fails later, when it requires a permission.
   */
  ofSender({
    address,
    presented,
    authorization,
    urlToken,
    connection,
    onInvalid,
  }: Sender): CallAccess | Promise<CallAccess> {
    if (!this.isEnabled) {
      const isNode = presented.type === 'node' && presented.owner.clusterId === this.#options.clusterId
      return new CallAccess(this, { type: 'anyone', isNode }, address)
    }
    const claimed = callerOf(this.#options.clusterId, presented, authorization, urlToken)
    const caller =
      claimed.type === 'jwt' ? this.#bearerOf(claimed, address, onInvalid) : this.#lookUp(claimed, address, onInvalid)
    const access = (found: Caller): CallAccess => new CallAccess(this, found, address, connection)
    return caller instanceof Promise ? caller.catch(error => this.#failed(error, address)).then(access) : access(caller)
  }

  /**
   * Turns a failed credential lookup into a rejection. Unauthenticated callers control the input, so it must not crash
   * the process.
   */
  #failed(error: unknown, address: string): Caller {
    this.log.warn({ from: address, reason: String(error) }, 'a token or a certificate could not be checked')
    return { type: 'unknown', reason: 'this node could not authenticate the caller: its log says why', isAttempt: true }
  }

  #lookUp(caller: Caller, address: string, onInvalid: Sender['onInvalid']): Caller | Promise<Caller> {
    return this.#isWrong(caller) ? this.#recheckUnknown(caller, address, onInvalid) : caller
  }

  #bearerOf({ token, isInUrl }: Jwt, address: string, onInvalid: Sender['onInvalid']): Caller | Promise<Caller> {
    const providers = isInUrl ? undefined : this.#options.providers
    const account = providers?.known(token)
    if (account !== undefined) return this.#lookUp(account, address, onInvalid)
    const known = this.#signed.known(token)
    if (known !== undefined && this.#identityOf(known) !== undefined) return known
    if (providers !== undefined && !isForStreams(token)) return this.#accountOf(providers, token, address, onInvalid)
    const nowMs = wallMs()
    const claims = claimsOf(token, nowMs)
    if (typeof claims === 'string')
      return this.#lookUp({ type: 'unknown', reason: invalidSignedToken(claims), isAttempt: true }, address, onInvalid)
    // An expired token is not a guessing attempt, so skip the failed-login delay. The rejection reveals nothing but the
    // token's own claims.
    return claims.endMs <= nowMs ? unverified(claims) : this.#verify(token, claims, address, onInvalid)
  }

  /**
   * Verifies a signed token. On a signature mismatch, refreshes the catalogue and retries: the signer or its key may be
   * new.
   */
  async #verify(token: string, claims: SignedClaims, address: string, onInvalid: Sender['onInvalid']): Promise<Caller> {
    const { identities } = this.#options
    const signer = identities.named(claims.signer)
    const caller = await this.#signed.verify(token, claims, signer)
    if (caller !== undefined) return caller
    return this.#recheckUnknown(unverified(claims), address, onInvalid, () => {
      const newer = identities.named(claims.signer)
      return newer?.signerKey === signer?.signerKey ? undefined : this.#signed.verify(token, claims, newer)
    })
  }

  async #accountOf(
    providers: Providers,
    token: string,
    address: string,
    onInvalid: Sender['onInvalid'],
  ): Promise<Caller> {
    const beganMs = performance.now()
    const found = await providers.verify(token)
    if (found.type === 'account') return this.#lookUp(found, address, onInvalid)
    if (found.type === 'invalid') await this.#slowDown(address, onInvalid, performance.now() - beganMs)
    return {
      type: 'unknown',
      reason: found.reason,
      isAttempt: true,
      isOfProvider: true,
      isUndecided: found.type === 'undecided',
    }
  }

  #isWrong(caller: Caller): boolean {
    if (caller.type === 'unknown') return caller.isAttempt
    if (caller.type === 'anyone' || caller.type === 'node') return false
    if (caller.type === 'account') return this.#options.identities.revokedAccount(caller.name) !== undefined
    const identity = this.#identityOf(caller)
    // Recheck a certificate whose identity has expired: the identity may have been recreated under the same name. An
    // expired token, in contrast, never becomes valid again.
    const hasEnded = caller.type === 'certificate' && wallMs() >= (identity?.expireTimeMs ?? Infinity)
    return identity === undefined || hasEnded
  }

  /**
   * Rechecks unknown credentials after catching up with the catalogue, since another node may just have created the
   * identity or readmitted the account. Delays the caller if they are still invalid.
   *
   * @param verifyAgain re-verifies the caller against the refreshed catalogue, where a lookup is not enough
   */
  async #recheckUnknown(
    claimed: Caller,
    address: string,
    onInvalid: Sender['onInvalid'],
    verifyAgain?: () => Promise<Caller | undefined> | undefined,
  ): Promise<Caller> {
    const { contact, nodeId } = this.#options
    const beganMs = performance.now()
    // Always await, so that the invalid-credentials callback never runs before `AccessControl.of` has returned.
    const isDecided = await (claimed.type === 'unknown' || (contact.isCurrent && this.#refresh()))
    const caller = (await verifyAgain?.()) ?? claimed
    if (!this.#isWrong(caller)) return caller
    await this.#slowDown(address, onInvalid, performance.now() - beganMs)
    return isDecided ? caller : { type: 'unknown', reason: outOfTouch(nodeId), isAttempt: true, isUndecided: true }
  }

  /**
   * Applies the failed-login delay.
   * @param waitedMs time already spent, which is deducted so that the SDK does not time out
   */
  async #slowDown(address: string, onInvalid: Sender['onInvalid'], waitedMs: number = 0): Promise<void> {
    onInvalid?.()
    if (this.#options.identities.isEmpty() || this.#delayed >= DELAYED_MAX) return
    this.#delayed++
    await sleep(Math.max(0, this.#logins.note(address) - waitedMs))
    this.#delayed--
  }

  #refresh(): Promise<boolean> {
    const refresh = (): Promise<boolean> => {
      this.#nextRefresh = undefined
      this.#refreshedMs = performance.now()
      return this.#options.contact.refresh()
    }
    const waitMs = this.#refreshedMs + REFRESH_INTERVAL_MS - performance.now()
    if (waitMs > 0) this.#nextRefresh ??= sleep(waitMs).then(refresh)
    return this.#nextRefresh ?? refresh()
  }

  /** Whether the caller has a valid token or certificate, as far as this node can tell; or needs none. */
  isKnown(caller: Caller): boolean {
    if (caller.type === 'anyone' || caller.type === 'node') return true
    const grants = this.#grantsOf(caller)
    if (grants === undefined || hasExpired(caller)) return false
    return this.#options.contact.isCurrent || isGranted(grants, Permission.MONITOR, NO_TARGET)
  }

  /** The caller's grants, or undefined if it has no valid identity. */
  #grantsOf(caller: Caller): readonly GrantInfo[] | undefined {
    if (caller.type === 'account') return this.#refusalOf(caller) === undefined ? caller.grants : undefined
    const identity = this.#identityOf(caller)
    return wallMs() >= (identity?.expireTimeMs ?? Infinity) ? undefined : identity?.grants
  }

  /** The reason, other than token expiry, why an account is rejected entirely; undefined if there is none. */
  #refusalOf(account: Account): MillraceError | undefined {
    const { identities, providers } = this.#options
    if (providers?.hasKeyOf(account) !== true) return keyWithdrawn(account)
    const revoked = identities.revokedAccount(account.name)
    if (revoked !== undefined) return accountRevoked(revoked)
    return account.grants.length === 0 ? matchesNoLine(account) : undefined
  }

  /** @throws MillraceError UNAUTHENTICATED, PERMISSION_DENIED; NO_LEADER while the local catalogue may be stale */
  check(caller: Caller, need: Permission, target: Target): void {
    if (caller.type === 'unknown') throw unknownCaller(caller, this.#options.providers?.signIn !== undefined)
    if (caller.type === 'node') this.#checkNode(caller.node, need)
    if (caller.type === 'anyone' || caller.type === 'node') return
    if (caller.type === 'signed' && hasExpired(caller)) throw signedTokenExpired(caller)
    if (caller.type === 'account' && hasExpired(caller)) throw accountTokenExpired(caller, wallMs())
    const { contact, nodeId } = this.#options
    if (!contact.isCurrent && !(need === Permission.MONITOR && this.isKnown(caller)))
      throw new MillraceError('NO_LEADER', outOfTouch(nodeId))
    if (caller.type === 'account') this.#checkAccount(caller, need, target)
    else this.#checkIdentity(caller, need, target)
  }

  #checkAccount(account: Account, need: Permission, target: Target): void {
    const refusal = this.#refusalOf(account)
    if (refusal !== undefined) throw refusal
    if (!isGranted(account.grants, need, target)) throw denied(shownAccount(account), need, target)
  }

  #checkIdentity(caller: Caller, need: Permission, target: Target): void {
    const { identities } = this.#options
    const identity = this.#identityOf(caller)
    if (identity === undefined && identities.isEmpty()) throw new MillraceError('NO_LEADER', NO_IDENTITIES)
    if (identity === undefined) throw new MillraceError('UNAUTHENTICATED', unknownIdentity(caller, identities))
    const nowMs = wallMs()
    if (identity.expireTimeMs !== undefined && identity.expireTimeMs <= nowMs) throw ended(identity)
    if (caller.type === 'signed' && !isInScope(caller, need, target)) throw outOfScope(caller, need, target)
    this.#lastUses.note(identity, nowMs)
    if (!isGranted(identity.grants, need, target)) throw denied(identity.name, need, target)
  }

  /** Grant patterns of the topics and consumer groups that the caller may consume. */
  consumableBy(caller: Caller): readonly string[] {
    if (caller.type === 'anyone' || caller.type === 'node') return ['*']
    const grants = caller.type === 'signed' ? [] : (this.#grantsOf(caller) ?? [])
    if (grants.some(({ permission }) => permission === 'administer')) return ['*']
    return grants.filter(({ permission }) => permission === 'consume').map(({ topics }) => topics)
  }

  /** The caller's quota usage on this node; undefined for callers without limits. */
  useOf(caller: Caller): IdentityUse | undefined {
    if (caller.type === 'account') return this.isKnown(caller) ? this.#uses.ofAccount(caller) : undefined
    const identity = this.#identityOf(caller)
    return identity === undefined ? undefined : this.#uses.of(identity)
  }

  /** The caller's memory budget: per identity, or per address for a caller without one. */
  allowanceOf(caller: Caller, address: string): Allowance {
    // Accounts without grants share their address's budget, because anybody may be able to register such accounts.
    const identity = caller.type === 'account' && caller.grants.length > 0 ? caller : this.#identityOf(caller)
    if (identity !== undefined) return this.held.of(`identity ${identity.name}`)
    const isNode = caller.type === 'node' || (caller.type === 'anyone' && caller.isNode)
    return isNode ? this.held.of('other nodes', true) : this.held.of(`address ${networkOf(address)}`)
  }

  /** The caller's name for logs; '' if it has none. */
  nameOf(caller: Caller): string {
    if (caller.type === 'node') return `node ${caller.node}`
    return caller.type === 'account' ? caller.name : (this.#identityOf(caller)?.name ?? '')
  }

  /** Expiry time of the account's token or of the identity. Undefined if it never expires. */
  expireTimeOf(caller: Caller): number | undefined {
    return (caller.type === 'account' ? caller : this.#identityOf(caller))?.expireTimeMs
  }

  #identityOf(caller: Caller): IdentityInfo | undefined {
    const { identities } = this.#options
    if (caller.type === 'token') return identities.withToken(caller.hash)
    if (caller.type === 'signed') return this.#signed.signerOf(caller)
    return caller.type === 'certificate' ? identities.withCertificate(caller.name) : undefined
  }

  /** Authorises another node. One that was removed or has yet to join may only join and read the cluster's state. */
  #checkNode(node: number, need: Permission): void {
    if (need === Permission.JOIN || need === Permission.KNOWN || need === Permission.MONITOR) return
    if (!this.#options.isMember(node)) throw notAMember(node, this.#options.nodeId)
  }
}
