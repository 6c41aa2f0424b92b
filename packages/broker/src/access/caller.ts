/** The identity that a request claims, before any lookup. */

import { createHash } from 'node:crypto'
import { looksLikeToken, type Presented } from '@millrace/credentials'
import { wallMs } from '@millrace/record/real-timers'
import { isJwt } from '../base/support/jwt.ts'
import { ANY_STREAM_PREFIX } from '../base/support/stream-prefix.ts'
import type { Account } from './openid/account.ts'
import type { SignedClaims } from './signed-token.ts'

export type Caller =
  /** Authentication is off. `isNode` is set if the certificate belongs to a node of this cluster. */
  | { readonly type: 'anyone'; readonly isNode: boolean }
  | { readonly type: 'node'; readonly node: number }
  /** An identity token. `lacksPrefix` means that it is probably not a token at all, but for example a file name. */
  | { readonly type: 'token'; readonly hash: string; readonly lacksPrefix?: boolean }
  | { readonly type: 'certificate'; readonly name: string }
  | SignedCaller
  | Account
  | UnknownCaller

export interface UnknownCaller {
  readonly type: 'unknown'
  readonly reason: string
  /** Whether credentials were presented and are invalid, as opposed to missing. */
  readonly isAttempt: boolean
  /** Whether the token was treated as an OpenID token. */
  readonly isOfProvider?: boolean
  /**
   * Whether the credentials could not be checked, because the provider's key or the catalogue leader is unreachable.
   */
  readonly isUndecided?: boolean
}

/** The bearer of a signed token, which stays valid only while the signer's key is `signerKey`. */
export interface SignedCaller extends SignedClaims {
  readonly type: 'signed'
  /** The signer's key that verified the token, as the catalogue stores it; '' if unverified. */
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
  'token in the URL must be a signed token, as signStreamToken makes it. URLs end up in logs, so other tokens are accepted only in the header Authorization'

/**
 * @param authorization the Authorization header
 * @param urlToken used only if that header is absent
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
    // Tolerate a doubled "Bearer": users paste the word into password fields and forms.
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

/** Extracts the `token` parameter from a stream URL. It exists because `EventSource` cannot send headers. */
export function tokenInUrl(url: string): string | undefined {
  const queryAt = ANY_STREAM_PREFIX.test(url) ? url.indexOf('?') : -1
  return queryAt === -1 ? undefined : (new URLSearchParams(url.slice(queryAt)).get('token') ?? undefined)
}

/**
 * Builds a caller for a signed token whose signature is not verified. Its signer key is empty and matches no identity,
 * so the caller is rejected as if the signer were revoked.
 */
export function unverified(claims: SignedClaims): SignedCaller {
  return { type: 'signed', ...claims, signerKey: '' }
}

/** Whether the caller's signed token or OpenID token has expired. */
export function hasExpired(caller: Caller): boolean {
  return (caller.type === 'signed' || caller.type === 'account') && caller.endMs <= wallMs()
}

/** Whether the caller presented an OpenID token, valid or not. */
export function isOfProvider(caller: Caller): boolean {
  return caller.type === 'account' || (caller.type === 'unknown' && caller.isOfProvider === true)
}

/** The user name of an OpenID account; '' for other callers. */
export function usernameOf(caller: Caller): string {
  return caller.type === 'account' ? caller.username : ''
}

function unknown(reason: string): Caller {
  return { type: 'unknown', reason, isAttempt: true }
}
