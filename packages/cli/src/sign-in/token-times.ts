/**
 * When a token is renewed, and until when it is used. Its lifetime is counted from the request, so the clock of this machine
 * need not agree with that of the provider.
 */
import type { Tokens } from './login-file.ts'

/** Assumed lifetime of a token if neither the provider's response nor its claims state one. */
const LIFETIME_GUESS_S = 300
/** Maximum safety margin before a token's expiry, to let a request reach the node. */
const MARGIN_MAX_MS = 10_000

/** The claims of a JWT, which are not verified; undefined for any other token. */
export function claimsOf(token: string): Readonly<Record<string, unknown>> | undefined {
  const [, payload] = /^[\w-]+\.([\w-]+)\.[\w-]*$/.exec(token) ?? []
  if (payload === undefined) return undefined
  try {
    const claims: unknown = JSON.parse(Buffer.from(payload, 'base64url').toString())
    return typeof claims === 'object' && claims !== null ? { ...claims } : undefined
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}

/**
 * @param expiresInS the `expires_in` of the token response
 * @param askedMs when the token was requested
 */
export function tokenTimes(
  accessToken: string,
  expiresInS: number | undefined,
  askedMs: number,
): Pick<Tokens, 'renewTimeMs' | 'endTimeMs'> {
  const { exp, iat = askedMs / 1000 } = claimsOf(accessToken) ?? {}
  const byClaims = typeof exp === 'number' && typeof iat === 'number' ? exp - iat : LIFETIME_GUESS_S
  // Subtract a second, because a token's expiry is rounded down to whole seconds.
  const lifetimeMs = Math.max(1, (expiresInS ?? byClaims) - 1) * 1000
  return {
    renewTimeMs: askedMs + lifetimeMs / 2,
    endTimeMs: askedMs + lifetimeMs - Math.min(MARGIN_MAX_MS, lifetimeMs / 4),
  }
}
