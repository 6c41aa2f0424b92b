/** Who calls: what a request says about its sender, before anything is looked up. */

import { createHash } from 'node:crypto'
import { looksLikeToken, type Presented } from '@millrace/credentials'
import { wallMs } from '@millrace/record/real-timers'
import { isJwt } from '../base/support/jwt.ts'
import { ANY_STREAM_PREFIX } from '../base/support/stream-prefix.ts'
import type { Account } from './openid/account.ts'
import type { SignedClaims } from './signed-token.ts'

export type Caller =
  /** Authentication is off. `isNode`: a node of the cluster, by its certificate. */
  | { readonly type: 'anyone'; readonly isNode: boolean }
  | { readonly type: 'node'; readonly node: number }
  /** `lacksPrefix`: it is probably something else, such as the name of a file. */
  | { readonly type: 'token'; readonly hash: string; readonly lacksPrefix?: boolean }
  | { readonly type: 'certificate'; readonly name: string }
  | SignedCaller
  | Account
  | UnknownCaller

export interface UnknownCaller {
  readonly type: 'unknown'
  readonly reason: string
  /** Something was presented, and it does not count. */
  readonly isAttempt: boolean
  /** Its token was taken for one of a provider. */
  readonly isOfProvider?: boolean
  /** It may be valid: the key of its provider, or the leader of the catalogue, cannot be reached now. */
  readonly isUndecided?: boolean
}

/** The bearer of a signed token. It counts while the signer has `signerKey`. */
export interface SignedCaller extends SignedClaims {
  readonly type: 'signed'
  /** The key that has verified its signature, as `IdentityInfo` has it; '' if none has. */
  readonly signerKey: string
}

/** A JWT, before it is verified. */
export interface Jwt {
  readonly type: 'jwt'
  readonly token: string
  readonly isInUrl: boolean
}

const NOTHING_PRESENTED =
  'this cluster needs a token or a client certificate: send the header Authorization: Bearer TOKEN (--token, MILLRACE_TOKEN)'

const NOT_SIGNED =
  'token in the URL must be a signed token, as signStreamToken makes it. URLs end up in logs, so other tokens count only in the header Authorization'

/**
 * @param authorization the header
 * @param urlToken counts where there is no such header
 */
export function callerOf(
  clusterId: string,
  presented: Presented,
  authorization: string | undefined,
  urlToken?: string,
): Caller | Jwt {
  if (presented.type === 'node') {
    const { clusterId: other, node } = presented.owner
    if (other === clusterId) return { type: 'node', node }
    return unknown(`the certificate belongs to node ${node} of cluster ${other}, and this is cluster ${clusterId}`)
  }
  if (authorization !== undefined) {
    // Twice where somebody has copied the word into a password or a form.
    const token = /^(?:Bearer +){1,2}"?([^\s"]+)"? *$/i.exec(authorization)?.[1]
    if (token === undefined) return unknown('the header Authorization is not of the form: Bearer TOKEN')
    if (isJwt(token)) return { type: 'jwt', token, isInUrl: false }
    return {
      type: 'token',
      hash: createHash('sha256').update(token).digest('hex'),
      lacksPrefix: !looksLikeToken(token),
    }
  }
  if (urlToken !== undefined)
    return isJwt(urlToken) ? { type: 'jwt', token: urlToken, isInUrl: true } : unknown(NOT_SIGNED)
  if (presented.type === 'client') return { type: 'certificate', name: presented.name }
  if (presented.type === 'refused') return unknown(presented.reason)
  return { type: 'unknown', reason: NOTHING_PRESENTED, isAttempt: false }
}

/** The parameter `token` of a URL of streams. `EventSource` cannot send headers. */
export function tokenInUrl(url: string): string | undefined {
  const queryAt = ANY_STREAM_PREFIX.test(url) ? url.indexOf('?') : -1
  return queryAt === -1 ? undefined : (new URLSearchParams(url.slice(queryAt)).get('token') ?? undefined)
}

/** No identity has this key, so the caller is refused as one whose signer was revoked. */
export function unverified(claims: SignedClaims): SignedCaller {
  return { type: 'signed', ...claims, signerKey: '' }
}

/** Whether the caller has a signed token, or one of a provider, whose time is over. */
export function hasExpired(caller: Caller): boolean {
  return (caller.type === 'signed' || caller.type === 'account') && caller.endMs <= wallMs()
}

/** Whether its token is one of a provider, or was taken for one. */
export function isOfProvider(caller: Caller): boolean {
  return caller.type === 'account' || (caller.type === 'unknown' && caller.isOfProvider === true)
}

/** What the provider of an account calls its user; '' for other callers. */
export function usernameOf(caller: Caller): string {
  return caller.type === 'account' ? caller.username : ''
}

function unknown(reason: string): Caller {
  return { type: 'unknown', reason, isAttempt: true }
}
