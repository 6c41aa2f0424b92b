/**
 * When a token is renewed, and until when it is used. Its lifetime is counted from the request, so the clock of this machine
 * need not agree with that of the provider.
 */
import type { Tokens } from './login-file.ts'

/** For a token whose end neither the provider's answer nor the token itself tells. */
const LIFETIME_GUESS_S = 300
/** The time that a call has to arrive before its token expires. */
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

/** @param expiresInS as the provider has answered to the request of `askedMs` */
export function tokenTimes(
  accessToken: string,
  expiresInS: number | undefined,
  askedMs: number,
): Pick<Tokens, 'renewTimeMs' | 'endTimeMs'> {
  const { exp, iat = askedMs / 1000 } = claimsOf(accessToken) ?? {}
  const byClaims = typeof exp === 'number' && typeof iat === 'number' ? exp - iat : LIFETIME_GUESS_S
  // A token's end is rounded down to a second.
  const lifetimeMs = Math.max(1, (expiresInS ?? byClaims) - 1) * 1000
  return {
    renewTimeMs: askedMs + lifetimeMs / 2,
    endTimeMs: askedMs + lifetimeMs - Math.min(MARGIN_MAX_MS, lifetimeMs / 4),
  }
}
