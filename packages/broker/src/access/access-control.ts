/**
 * Who may do what on this node. Identities are looked up in this node's catalogue for each request and each message of a
 * stream, so a revocation counts at once, also for calls that are open.
 *
 * A node that is out of touch with the leader of the catalogue refuses all identities, except that those which last had
 * `monitor` still see the state of the cluster: otherwise the node would look dead when its state is needed most.
 */
import type { Presented } from '@millrace/credentials'
import { Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance, sleep, wallMs } from '@millrace/record/real-timers'
import type { Identities, IdentityInfo } from '@millrace/topics'
import type { Logger } from 'pino'
import { CallerLog } from '../support/caller-log.ts'
import { connectionOf, presentedOn, remoteAddressOf } from '../support/connection.ts'
import { header, type NodeRequest } from '../support/node-http.ts'
import type { Allowance } from './allowance.ts'
import { CallAccess } from './call-access.ts'
import { type Caller, callerOf } from './caller.ts'
import type { CatalogueContact } from './catalogue-contact.ts'
import { FailedLogins, networkOf } from './failed-logins.ts'
import { HeldBytes } from './held-bytes.ts'
import { IdentityUse } from './identity-use.ts'
import { LastUses, type NoteUses } from './last-uses.ts'
import { ANY, described, isGranted, NO_TARGET, nameOf, type Target } from './permissions.ts'

export interface AccessOptions {
  /** `auth.enabled`. Otherwise everybody may do everything. */
  readonly isEnabled: boolean
  readonly nodeId: number
  readonly clusterId: string
  readonly identities: Identities
  /** Whether a node belongs to the cluster. */
  readonly isMember: (node: number) => boolean
  readonly contact: Pick<CatalogueContact, 'isCurrent' | 'established' | 'refresh'>
  /** Keeps in the catalogue when identities were used. */
  readonly noteUses: NoteUses
  /** `limits.heldBytesMax`, with its default worked out. */
  readonly heldBytesMax: number
  readonly log: Pick<Logger, 'info' | 'warn'>
}

/** What is known of the sender of a request. */
export interface Sender {
  readonly address: string
  /** Its certificate. */
  readonly presented: Presented
  /** As the header of HTTP has it. */
  readonly authorization: string | undefined
  /** Emits `close`. */
  readonly connection: NodeJS.EventEmitter
  readonly onWrong?: (() => void) | undefined
}

/** However many wrong tokens come, the leader of the catalogue is asked about them at most this often. */
const REFRESH_INTERVAL_MS = 50
/** Calls that wait in the delay for wrong tokens. More are refused at once, since each takes memory. */
const DELAYED_MAX = 512

export class AccessControl {
  readonly held: HeldBytes
  readonly log: CallerLog
  readonly #options: AccessOptions
  readonly #logins = new FailedLogins(() => performance.now())
  readonly #uses = new Map<number, IdentityUse>()
  readonly #lastUses: LastUses
  #delayed = 0
  #nextRefresh: Promise<unknown> | undefined
  #refreshedMs = Number.NEGATIVE_INFINITY

  constructor(options: AccessOptions) {
    this.#options = options
    this.held = new HeldBytes(options.heldBytesMax)
    this.log = new CallerLog(options.log)
    this.#lastUses = new LastUses(options.noteUses)
  }

  get isEnabled(): boolean {
    return this.#options.isEnabled
  }

  /** Whether this node may have missed a revocation, and therefore accepts identities for `monitor` only. */
  get isOutOfTouch(): boolean {
    return this.isEnabled && !this.#options.contact.isCurrent
  }

  /** Resolves when tokens can be checked. */
  get established(): Promise<void> {
    return this.isEnabled ? this.#options.contact.established : Promise.resolve()
  }

  /** Must be called when identities have changed. */
  identitiesChanged(): void {
    const known = new Set(this.#options.identities.list().map(({ id }) => id))
    for (const id of this.#uses.keys()) if (!known.has(id)) this.#uses.delete(id)
  }

  /** Calls that were refused, since the start. */
  readonly refused: Record<'UNAUTHENTICATED' | 'PERMISSION_DENIED', number> = {
    UNAUTHENTICATED: 0,
    PERMISSION_DENIED: 0,
  }

  /**
   * What the sender of a request may do. Takes time only where nobody is known by what it presents. Never throws or rejects:
   * the call fails when it needs something.
   *
   * @param onWrong is called when what it presents has turned out to be wrong, before the delay for that
   */
  of(request: NodeRequest, onWrong?: () => void): CallAccess | Promise<CallAccess> {
    return this.ofSender({
      onWrong,
      address: remoteAddressOf(request),
      presented: presentedOn(request),
      authorization: header(request, 'authorization'),
      connection: connectionOf(request),
    })
  }

  /** As {@link of}, for requests that are none of HTTP. */
  ofSender({ address, presented, authorization, connection, onWrong }: Sender): CallAccess | Promise<CallAccess> {
    if (!this.isEnabled) {
      const isNode = presented.type === 'node' && presented.owner.clusterId === this.#options.clusterId
      return new CallAccess(this, { type: 'anyone', isNode }, address)
    }
    const caller = callerOf(this.#options.clusterId, presented, authorization)
    const access = (): CallAccess => new CallAccess(this, caller, address, connection)
    return this.#isWrong(caller) ? this.#doubt(caller, address, onWrong).then(access) : access()
  }

  #isWrong(caller: Caller): boolean {
    if (caller.type === 'unknown') return caller.isAttempt
    if (caller.type === 'anyone' || caller.type === 'node') return false
    return this.#identityOf(caller) === undefined
  }

  /** An identity may have been created on another node just now. Wrong tokens and certificates are slowed down. */
  async #doubt(caller: Caller, address: string, onWrong: Sender['onWrong']): Promise<void> {
    const { contact, identities } = this.#options
    // Always awaited, so that `onWrong` is not called before `of` has returned.
    await (caller.type !== 'unknown' && contact.isCurrent ? this.#refresh() : undefined)
    if (!this.#isWrong(caller)) return
    onWrong?.()
    if (identities.isEmpty() || this.#delayed >= DELAYED_MAX) return
    this.#delayed++
    await sleep(this.#logins.note(address))
    this.#delayed--
  }

  #refresh(): Promise<unknown> {
    const refresh = (): Promise<unknown> => {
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
    const identity = this.#identityOf(caller)
    if (identity === undefined || wallMs() >= (identity.expireTimeMs ?? Infinity)) return false
    return this.#options.contact.isCurrent || isGranted(identity.grants, Permission.MONITOR, NO_TARGET)
  }

  /** @throws MillraceError UNAUTHENTICATED, PERMISSION_DENIED; NO_LEADER while this node cannot know */
  check(caller: Caller, need: Permission, target: Target): void {
    if (caller.type === 'unknown') throw new MillraceError('UNAUTHENTICATED', caller.reason)
    if (caller.type === 'node') this.#checkNode(caller.node, need)
    if (caller.type === 'anyone' || caller.type === 'node') return
    const { identities, contact, nodeId } = this.#options
    if (!contact.isCurrent && !(need === Permission.MONITOR && this.isKnown(caller))) {
      const message = `node ${nodeId} has lost touch with the leader of the catalogue, and cannot tell who may do what: try again, or use another node`
      throw new MillraceError('NO_LEADER', message)
    }
    const identity = this.#identityOf(caller)
    if (identity === undefined && identities.isEmpty()) throw new MillraceError('NO_LEADER', NO_IDENTITIES)
    if (identity === undefined) throw new MillraceError('UNAUTHENTICATED', unknownIdentity(caller, identities))
    const nowMs = wallMs()
    if (identity.expireTimeMs !== undefined && identity.expireTimeMs <= nowMs) throw ended(identity)
    this.#lastUses.note(identity, nowMs)
    if (!isGranted(identity.grants, need, target)) throw denied(identity.name, need, target)
  }

  /** What the caller uses of this node; undefined for callers without limits. */
  useOf(caller: Caller): IdentityUse | undefined {
    const identity = this.#identityOf(caller)
    if (identity === undefined || Object.values(identity.limits).every(limit => limit === 0)) return undefined
    const known = this.#uses.get(identity.id)
    if (known !== undefined) return known
    const use = new IdentityUse(identity)
    this.#uses.set(identity.id, use)
    return use
  }

  /** The share of an identity; that of the address where the caller has none. */
  allowanceOf(caller: Caller, address: string): Allowance {
    const identity = this.#identityOf(caller)
    if (identity !== undefined) return this.held.of(`identity ${identity.name}`)
    const isNode = caller.type === 'node' || (caller.type === 'anyone' && caller.isNode)
    return isNode ? this.held.of('other nodes', true) : this.held.of(`address ${networkOf(address)}`)
  }

  /** For the log. */
  nameOf(caller: Caller): string {
    if (caller.type === 'node') return `node ${caller.node}`
    return this.#identityOf(caller)?.name ?? ''
  }

  #identityOf(caller: Caller): IdentityInfo | undefined {
    const { identities } = this.#options
    if (caller.type === 'token') return identities.withToken(caller.hash)
    return caller.type === 'certificate' ? identities.withCertificate(caller.name) : undefined
  }

  /** A node that was removed, or still has to join, may see who belongs to the cluster. */
  #checkNode(node: number, need: Permission): void {
    if (need === Permission.JOIN || need === Permission.KNOWN || need === Permission.MONITOR) return
    if (!this.#options.isMember(node))
      throw denied(`node ${node}, which does not belong to the cluster,`, need, NO_TARGET)
  }
}

/** A new cluster gets its first administrator when all of its nodes run. */
const NO_IDENTITIES =
  'the cluster has no identities yet: a new one has its first administrator within seconds. If there is none, make one with the certificate of a node: millrace tokens create NAME --admin'

function unknownIdentity(caller: Caller, identities: Identities): string {
  if (caller.type === 'token' && caller.lacksPrefix === true)
    return 'the token is not valid: tokens begin with millrace_, and this does not. If it is the name of a file, give the text in that file; the command takes --token @FILE'
  if (caller.type !== 'certificate')
    return 'the token is not valid: it is mistyped, was revoked, or belongs to another cluster. An administrator makes a new one with millrace tokens create'
  const { name } = caller
  if (identities.named(name) !== undefined)
    return `identity ${name} has a token: a client certificate does not count for it`
  return `the client certificate is that of ${JSON.stringify(name)}, which is no identity of this cluster: add it with millrace tokens create ${name} --certificate`
}

function ended({ name, usesCertificate, expireTimeMs = 0 }: IdentityInfo): MillraceError {
  const what = usesCertificate ? `identity ${name}` : `the token of ${name}`
  const end = new Date(expireTimeMs).toISOString()
  const message = `${what} ended at ${end}: an administrator makes a new one with millrace tokens create`
  return new MillraceError('UNAUTHENTICATED', message, { details: { identity: name, expireTime: expireTimeMs } })
}

function denied(who: string, need: Permission, target: Target): MillraceError {
  const permission = nameOf(need)
  const { topic, group } = target
  // The other permissions are for all groups.
  const ofGroup = need === Permission.CONSUME && group !== '' && group !== ANY
  const names = ofGroup ? `${topic === ANY ? 'TOPIC' : topic}/${group}` : topic
  const example = group === '' ? `read:${topic}` : `consume:${topic}/${group}`
  const other = need === Permission.KNOW_TOPIC ? `: it needs any permission for it, such as ${example}` : ''
  const grant = permission === '' ? other : `: it needs ${permission}${names === '' ? '' : `:${names}`}`
  const details = {
    ...(permission !== '' && { permission }),
    ...(topic !== '' && topic !== ANY && { topic }),
    ...(group !== '' && group !== ANY && { group }),
  }
  return new MillraceError('PERMISSION_DENIED', `${who} may not ${described(need, target)}${grant}`, { details })
}
