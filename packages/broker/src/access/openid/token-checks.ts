/**
 * Validates the header and claims of an OpenID token. Each check returns a problem description that never contains the
 * token. Pure.
 */
import { accountName, isSubject, SUBJECT_RULE } from '@millrace/topics'
import type { ProviderConfig } from '../../base/config/node-config.ts'
import { type DecodedJwt, isSeconds } from '../../base/support/jwt.ts'
import { shortened } from '../../base/support/shortened.ts'
import type { Account } from './account.ts'
import { claimAt, grantsFor, mismatchOf } from './claim-grants.ts'

/** Asymmetric algorithms only: with HMAC, anybody who knows the provider's public key could sign tokens. */
export const ALGORITHMS: string[] = [
  ...['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'],
  ...['ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'],
]

/** Accepted `typ` headers, from RFC 7519, RFC 9068 and SPIFFE. Others, such as `logout+jwt`, are not access tokens. */
const TYPES = /^(?:application\/)?(?:jwt|at\+jwt|jose)$/i
/** How Keycloak (`typ`) and Cognito (`token_use`) mark tokens that are not for access. */
const OTHER_USES = /^(?:id|refresh|offline|logout)$/i
const USERNAME_CLAIMS = ['preferred_username', 'email', 'upn'] as const
const SHOWN_BYTES_MAX = 300
const USERNAME_BYTES_MAX = 100

type Claims = DecodedJwt['claims']

export function headerProblem({ alg, typ, crit }: DecodedJwt['header']): string | undefined {
  if (alg === 'none') return 'it is not signed (alg is "none")'
  if (typeof alg !== 'string' || !ALGORITHMS.includes(alg))
    return `its algorithm (alg) is ${shown(alg)}, and must be one of ${ALGORITHMS.join(', ')}`
  if (typ !== undefined && !(typeof typ === 'string' && TYPES.test(typ)))
    return `its type (typ) is ${shown(typ)}: send an access token`
  // Reject `crit`: a JWS extension could change what the signature covers.
  return crit === undefined ? undefined : 'its header must not have "crit"'
}

/**
 * @param claims the claims of a token with a verified signature
 * @param key the fingerprint of the signing key
 * @returns the account, even if the token has expired; or a problem description
 */
export function accountOf(provider: ProviderConfig, claims: Claims, key: string, nowMs: number): Account | string {
  const { issuer, permissions, limits, clockToleranceMs, subjectClaim = ['sub'] } = provider
  const problem = useProblem(claims) ?? audienceProblem(provider, claims)
  if (problem !== undefined) return problem
  const { exp, iat = 0, nbf = 0 } = claims
  const sub = subjectClaim.map(path => claimAt(claims, path)).find(value => value !== undefined)
  if (!isSubject(sub))
    return `its subject (${subjectClaim.join(', ')}) is ${shown(sub)}, and must be text with ${SUBJECT_RULE}`
  if (!isSeconds(exp) || !isSeconds(iat) || !isSeconds(nbf))
    return 'it needs an expiry (exp), and its times must be seconds since 1970'
  const earlyMs = Math.max(iat, nbf) * 1_000 - nowMs
  if (earlyMs > clockToleranceMs)
    return `it begins in ${Math.ceil(earlyMs / 1_000)} s (iat, nbf): compare the clocks of the provider and of this node`
  const grants = grantsFor(permissions, claims)
  const expireTimeMs = Math.floor(exp * 1_000)
  return {
    type: 'account',
    name: accountName(issuer, sub),
    issuer,
    username: usernameOf(claims),
    grants,
    mismatch: grants.length === 0 ? mismatchOf(permissions, claims) : '',
    limits,
    expireTimeMs,
    endMs: expireTimeMs + clockToleranceMs,
    key,
  }
}

function useProblem({ typ, token_use: use, events, cnf }: Claims): string | undefined {
  const other = [typ, use].find(value => typeof value === 'string' && OTHER_USES.test(value))
  if (other !== undefined) return `it is a token of the type ${shown(other)}: send the access token`
  if (events !== undefined) return 'it reports an event (events): send an access token'
  if (cnf === undefined) return undefined
  return 'it is bound to a key of its owner (cnf), which this node does not check: the provider must issue a bearer token'
}

function audienceProblem({ audience, audienceClaim = 'aud' }: ProviderConfig, claims: Claims): string | undefined {
  const aud = claimAt(claims, audienceClaim)
  if ([aud].flat().some(one => typeof one === 'string' && audience.includes(one))) return undefined
  const wanted = audience.map(shown).join(' or ')
  return `its audience (${audienceClaim}) is ${shown(aud)}, and must include ${wanted}: have the provider add that for this client`
}

function usernameOf(claims: Claims): string {
  const name = USERNAME_CLAIMS.map(claim => claims[claim]).find(value => typeof value === 'string')
  return shortened(name ?? '', USERNAME_BYTES_MAX).replaceAll(/\p{C}/gu, '?')
}

/** Formats an untrusted value for an error message, with bounded size. */
export function shown(value: unknown): string {
  if (value === undefined) return 'missing'
  // Serialising a deeply nested value would overflow the stack.
  const isFlat = [value].flat().every(item => typeof item !== 'object' || item === null)
  return isFlat ? shortened(JSON.stringify(value), SHOWN_BYTES_MAX) : 'not text'
}
