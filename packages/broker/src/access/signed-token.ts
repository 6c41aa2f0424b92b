/**
 * Reads and verifies the JWTs that signers make for streams. Their `typ` tells them from other JWTs, which this file must
 * never accept. No reason that it gives shows the token.
 */
import type { KeyObject } from 'node:crypto'
import { checkedScope, STREAM_TOKEN_HEADER, STREAM_TOKEN_TTL_MS_MAX, type StreamScope } from '@millrace/credentials'
import { MillraceError } from '@millrace/record'
import { decodedJwt, isSeconds, isSignedBy } from '../base/support/jwt.ts'

/** What a token says. It counts only after {@link isSignedWith}. */
export interface SignedClaims extends StreamScope {
  readonly signer: string
  /** Milliseconds since 1970, from which on it is refused. */
  readonly endMs: number
}

/** How far the clock of a signer may be ahead. The end of a token has no tolerance. */
const CLOCK_TOLERANCE_MS = 60_000
/** Leaves room for the longest names. */
const TOKEN_CHARS_MAX = 4_096
/** Longer than the name of any identity. */
const SIGNER_CHARS_MAX = 200
const { alg: ALGORITHM, typ: TYPE } = STREAM_TOKEN_HEADER
const OF_PROVIDER =
  'it seems to be of an OpenID provider, and such tokens count only with the setting auth.openid, in the header Authorization'

/** Whether a JWT says that it is one of these. */
export function isForStreams(token: string): boolean {
  return decodedJwt(token)?.header.typ === TYPE
}

/** @returns the claims, which may have ended; or what is wrong with the token */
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
  // An extension could change what the signature covers.
  return crit === undefined ? undefined : 'its header must not have "crit"'
}

function checkedClaims(claims: Readonly<Record<string, unknown>>, nowMs: number): SignedClaims | string {
  const { iss, iat, exp, nbf = iat, aud } = claims
  if (typeof iss !== 'string' || iss.length > SIGNER_CHARS_MAX) return 'its claim iss must be the name of the signer'
  if (!isSeconds(iat) || !isSeconds(exp) || !isSeconds(nbf))
    return 'it needs the claims iat and exp, and its times must be seconds since 1970'
  if (aud !== undefined) return 'it is for an audience (aud), and a cluster is none: leave the claim out'
  if ((exp - iat) * 1_000 > STREAM_TOKEN_TTL_MS_MAX) return 'it is for more than one hour, from iat to exp'
  // Otherwise a late iat would make a token that counts from now until any day.
  const earlyMs = Math.max(iat, nbf) * 1_000 - nowMs
  if (earlyMs > CLOCK_TOLERANCE_MS)
    return `it begins in ${Math.round(earlyMs / 1_000)} s (iat, nbf): compare the clocks of the signer and of this node`
  return { ...checkedScope(claims), signer: iss, endMs: exp * 1_000 }
}
