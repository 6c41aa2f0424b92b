/**
 * Parses and verifies signed stream tokens. Their `typ` header distinguishes them from other JWTs, which must never be
 * accepted here. No error text contains the token.
 */
import type { KeyObject } from 'node:crypto'
import { checkedScope, STREAM_TOKEN_HEADER, STREAM_TOKEN_TTL_MS_MAX, type StreamScope } from '@millrace/credentials'
import { MillraceError } from '@millrace/record'
import { decodedJwt, isSeconds, isSignedBy } from '../base/support/jwt.ts'

/** The claims of a signed stream token. Trust them only after {@link isSignedWith}. */
export interface SignedClaims extends StreamScope {
  readonly signer: string
  /** Expiry time in Unix milliseconds. */
  readonly endMs: number
}

/** How far a signer's clock may be ahead. Token expiry has no tolerance. */
const CLOCK_TOLERANCE_MS = 60_000
/** Maximum token length; enough for the longest names in its claims. */
const TOKEN_CHARS_MAX = 4_096
/** Maximum length of the `iss` claim; longer than any identity name. */
const SIGNER_CHARS_MAX = 200
const { alg: ALGORITHM, typ: TYPE } = STREAM_TOKEN_HEADER
const OF_PROVIDER =
  'it looks like an OpenID token, which is accepted only with the setting auth.openid, in the header Authorization'

/** Whether a JWT's `typ` header declares it a signed stream token. */
export function isForStreams(token: string): boolean {
  return decodedJwt(token)?.header.typ === TYPE
}

/** @returns the claims, even if expired; or a description of why the token is invalid */
export function claimsOf(token: string, nowMs: number): SignedClaims | string {
  if (token.length > TOKEN_CHARS_MAX) return `it is longer than ${TOKEN_CHARS_MAX} characters`
  const jwt = decodedJwt(token)
  if (jwt === undefined) return 'it cannot be decoded: a part may be missing'
  if (jwt.header.typ !== TYPE && typeof jwt.claims.iss === 'string' && URL.canParse(jwt.claims.iss)) return OF_PROVIDER
  try {
    return headerProblem(jwt.header) ?? checkedClaims(jwt.claims, nowMs)
  } catch (error) {
    if (error instanceof MillraceError) return `its claim ${error.message}`
    throw error
  }
}

export function isSignedWith(token: string, key: KeyObject): Promise<boolean> {
  return isSignedBy(token, () => key, [ALGORITHM])
}

function headerProblem({ typ, alg, crit }: Readonly<Record<string, unknown>>): string | undefined {
  if (typ !== TYPE) return `its header must have "typ": "${TYPE}", as signStreamToken writes it`
  if (alg !== ALGORITHM) return `its header must have "alg": "${ALGORITHM}"`
  // Reject `crit`: a JWS extension could change what the signature covers.
  return crit === undefined ? undefined : 'its header must not have "crit"'
}

function checkedClaims(claims: Readonly<Record<string, unknown>>, nowMs: number): SignedClaims | string {
  const { iss, iat, exp, nbf = iat, aud } = claims
  if (typeof iss !== 'string' || iss.length > SIGNER_CHARS_MAX) return 'its claim iss must be the name of the signer'
  if (!isSeconds(iat) || !isSeconds(exp) || !isSeconds(nbf))
    return 'it needs the claims iat and exp, and its times must be seconds since 1970'
  if (aud !== undefined) return 'it must not have an audience (aud): leave the claim out'
  if ((exp - iat) * 1_000 > STREAM_TOKEN_TTL_MS_MAX) return 'it is for more than one hour, from iat to exp'
  // Reject a future `iat`, which would bypass the limit on token lifetime.
  const earlyMs = Math.max(iat, nbf) * 1_000 - nowMs
  if (earlyMs > CLOCK_TOLERANCE_MS)
    return `it begins in ${Math.round(earlyMs / 1_000)} s (iat, nbf): compare the clocks of the signer and of this node`
  return { ...checkedScope(claims), signer: iss, endMs: exp * 1_000 }
}
