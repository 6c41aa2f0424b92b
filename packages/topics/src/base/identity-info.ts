/**
 * Identities as the catalogue describes them, with the rules for new ones. The leader applies the rules before it
 * proposes a command; a replica that applies the command does not.
 */
import {
  IDENTITY_LIMITS,
  MillraceError,
  validateGroupName,
  validateStreamName,
  validateTopicName,
} from '@millrace/record'
import { TOPIC_LIMITS } from './topic-limits.ts'

/** The permissions that an identity can be granted. `administer` includes all others. */
export type GrantedPermission =
  'append' | 'read' | 'consume' | 'manage' | 'erase' | 'stream' | 'monitor' | 'backup' | 'administer'

export interface GrantInfo {
  readonly permission: GrantedPermission
  /**
   * A topic name, or a prefix followed by `*`. Empty for `monitor`, `backup` and `administer`. For `consume`, `/` and a
   * consumer group pattern may follow: `orders/billing`. For `stream`, `/` and a stream pattern must follow: `*`, a
   * prefix such as `user-7/*`, or one name.
   */
  readonly topics: string
}

export interface IdentityInfo {
  /** Identity ids are never reused. */
  readonly id: number
  readonly name: string
  readonly grants: readonly GrantInfo[]
  /** The identity's quotas, which each node enforces separately. 0 means no limit. */
  readonly limits: {
    /** This rate limit counts the bytes of both appended and read records. */
    readonly bytesPerSecond: number
    readonly requestsPerSecond: number
    readonly connections: number
    /** Limit on the identity's open reads and consumer group members. */
    readonly reads: number
  }
  /** Identified by a client certificate with this name, instead of a token. */
  readonly usesCertificate: boolean
  /** The public Ed25519 key of a signer, in hexadecimal digits. A signer has no token: it signs tokens for streams. */
  readonly signerKey?: string
  /** When the identity was created, in milliseconds since 1970. */
  readonly createTimeMs: number
  /** The identity is refused from this time on, in milliseconds since 1970. Absent if it never expires. */
  readonly expireTimeMs?: number
  /** The last day on which a node accepted the identity, in days since 1970 (UTC). Absent if no use is known. */
  readonly lastUsedDay?: number
}

export type NewIdentity = Omit<IdentityInfo, 'id' | 'createTimeMs' | 'lastUsedDay'>

export interface CreateIdentity {
  readonly identity: NewIdentity
  /** SHA-256 of the token, 32 bytes. Empty with `usesCertificate` or `signerKey`. */
  readonly tokenHash: Uint8Array
  /** Create the identity only if the cluster has never had one. */
  readonly onlyFirst: boolean
}

/**
 * Valid identity names. Includes e-mail addresses and host names, which client certificates often have as their common
 * name.
 */
const NAME = /^[a-zA-Z0-9][a-zA-Z0-9._@-]{0,127}$/
const NAME_RULE = '1 to 128 of the characters a–z A–Z 0–9 . _ - @ and a letter or digit first'
const SHOWN_MAX = 140
const TOKEN_HASH_BYTES = 32
const SIGNER_KEY_BYTES = 32
/** The permissions that give access to streams, and so can be granted to a signer. */
const FOR_SIGNERS: readonly GrantedPermission[] = ['stream', 'read', 'append']
/** The latest time that `Date` can show. */
const TIME_MS_MAX = 8_640_000_000_000_000

/**
 * @param nowMs the expiry time must be later than this
 * @throws MillraceError INVALID_ARGUMENT naming the violated rule
 */
export function checkNewIdentity({ identity, tokenHash }: CreateIdentity, nowMs: number): void {
  const { name, grants, limits, usesCertificate, signerKey, expireTimeMs } = identity
  checkIdentityName(name)
  const max = TOPIC_LIMITS.grantsPerIdentityMax
  if (grants.length > max)
    throw invalid(`identity ${name}: ${grants.length} grants, above the limit of ${max} (grantsPerIdentityMax)`)
  for (const grant of grants) checkGrant(`identity ${name}`, grant)
  for (const [limit, { max }] of Object.entries(IDENTITY_LIMITS))
    checkLimit(name, limit, limits[limit as keyof typeof limits], max)
  if (expireTimeMs !== undefined) checkEnd(name, expireTimeMs, nowMs)
  if (signerKey !== undefined) checkSigner(identity, signerKey, tokenHash)
  else if (usesCertificate && tokenHash.length > 0)
    throw invalid(`identity ${name}: it uses a certificate, so it has no token: leave the hash of the token out`)
  else if (!usesCertificate && tokenHash.length !== TOKEN_HASH_BYTES)
    throw invalid(
      `identity ${name}: the hash of the token has ${tokenHash.length} bytes: must be its SHA-256, ${TOKEN_HASH_BYTES} bytes`,
    )
}

/** @throws MillraceError INVALID_ARGUMENT if the name is invalid */
export function checkIdentityName(name: string): void {
  if (!NAME.test(name)) throw invalid(`identity name ${shown(name)}: must be ${NAME_RULE}`)
}

function checkSigner({ name, grants, usesCertificate }: NewIdentity, signerKey: string, tokenHash: Uint8Array): void {
  if (usesCertificate || tokenHash.length > 0)
    throw invalid(`identity ${name}: it is a signer, so it has neither a token nor a certificate: leave them out`)
  const bytes = signerKey.length / 2
  if (bytes !== SIGNER_KEY_BYTES)
    throw invalid(
      `identity ${name}: its key has ${bytes} bytes: must be a public Ed25519 key, ${SIGNER_KEY_BYTES} bytes`,
    )
  const useless = grants.find(({ permission }) => !FOR_SIGNERS.includes(permission))
  if (useless === undefined) return
  const remedy = 'grant stream:TOPIC/*, or read:TOPIC for tokens that only read'
  throw invalid(`identity ${name}: signed tokens are for streams, so a signer cannot ${useless.permission}: ${remedy}`)
}

function checkEnd(name: string, expireTimeMs: number, nowMs: number): void {
  if (!Number.isSafeInteger(expireTimeMs) || expireTimeMs < 0 || expireTimeMs > TIME_MS_MAX)
    throw invalid(`identity ${name}: expireTime ${expireTimeMs}: must be milliseconds since 1970`)
  if (expireTimeMs > nowMs) return
  const [end, now] = [expireTimeMs, nowMs].map(timeMs => new Date(timeMs).toISOString())
  throw invalid(`identity ${name}: its expiry time ${end} is in the past: it is ${now}`)
}

/**
 * @param where prefix of the error message
 * @throws MillraceError INVALID_ARGUMENT naming the violated rule
 */
export function checkGrant(where: string, { permission, topics }: GrantInfo): void {
  if (permission === 'monitor' || permission === 'backup' || permission === 'administer') {
    if (topics === '') return
    throw invalid(`${where}: ${permission} is for the whole cluster, not for topics: leave ${shown(topics)} out`)
  }
  if (permission === 'stream') checkStreamGrant(where, topics)
  else checkTopicGrant(where, { permission, topics })
}

function checkTopicGrant(where: string, { permission, topics }: GrantInfo): void {
  const { topic, group } = grantedNames(topics)
  if (group !== undefined && permission !== 'consume') {
    const remedy = `use ${permission}:${topic}, or consume:${topics}`
    throw invalid(`${where}: ${permission} for ${shown(topics)}: only consume can be for one group: ${remedy}`)
  }
  try {
    checkPattern(topic, validateTopicName)
    if (group !== undefined) checkPattern(group, validateGroupName)
  } catch (error) {
    const rule = 'must name a topic, or the beginning of names followed by *'
    const why = error instanceof Error ? error.message : String(error)
    throw invalid(`${where}: ${permission} for ${shown(topics)}: ${rule}; ${why}`, error)
  }
}

/** A `*` matches only whole path segments, because `user-7*` would also grant the streams of `user-70`. */
function checkStreamGrant(where: string, topics: string): void {
  const { topic, group: streams } = grantedNames(topics)
  const refused = (why: string, cause?: unknown): MillraceError =>
    invalid(`${where}: stream for ${shown(topics)}: ${why}`, cause)
  if (streams === undefined) throw refused('say which streams, as in stream:chats/* or stream:chats/user-7/*')
  const stem = streams.replace(/\/\*$/, '')
  if (streams !== '*' && stem.includes('*'))
    throw refused('a * must be the last character and follow a slash, as in stream:chats/user-7/*')
  try {
    checkPattern(topic, validateTopicName)
    validateStreamName(stem)
  } catch (error) {
    throw refused(error instanceof Error ? error.message : String(error), error)
  }
}

function checkPattern(pattern: string, validate: (name: string) => void): void {
  if (pattern !== '*') validate(pattern.endsWith('*') ? pattern.slice(0, -1) : pattern)
}

/**
 * Splits a grant such as `orders/billing`; topic names contain no slash. `group` is undefined if all consumer groups
 * are granted. In a `stream` grant it holds the stream pattern.
 */
export function grantedNames(topics: string): { readonly topic: string; readonly group: string | undefined } {
  const slash = topics.indexOf('/')
  if (slash === -1) return { topic: topics, group: undefined }
  return { topic: topics.slice(0, slash), group: topics.slice(slash + 1) }
}

/** @param pattern an exact name, or a prefix followed by `*` */
export function matchesName(pattern: string, name: string): boolean {
  return pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : pattern === name
}

/** Whether an identity has a permission for one consumer group. */
export function hasGroupGrant({ grants }: NewIdentity): boolean {
  return grants.some(({ permission, topics }) => permission === 'consume' && grantedNames(topics).group !== undefined)
}

function checkLimit(name: string, limit: string, value: number, max: number): void {
  if (Number.isSafeInteger(value) && value >= 0 && value <= max) return
  throw invalid(`identity ${name}: ${limit} ${value}: must be 0 to ${max}; 0 sets no limit`)
}

function shown(text: string): string {
  return JSON.stringify(text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text)
}

function invalid(message: string, cause?: unknown): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', message, { cause })
}
