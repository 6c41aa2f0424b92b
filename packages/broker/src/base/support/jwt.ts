/** JWT helpers shared by signed stream tokens and OpenID tokens. */
import type { KeyInput } from 'jose'
import { decodeProtectedHeader } from 'jose/decode/protected_header'
import { JOSEError } from 'jose/errors'
import { compactVerify } from 'jose/jws/compact/verify'
import { decodeJwt } from 'jose/jwt/decode'

/** The unverified header and claims of a JWT. */
export interface DecodedJwt {
  readonly header: Readonly<Record<string, unknown>>
  readonly claims: Readonly<Record<string, unknown>>
}

/** Maximum JWT length: half the size limit for a request's headers. Some providers list many user groups in a token. */
export const JWT_CHARS_MAX = 16_000

/** Whether a token looks like a JWT: three parts, the first encoding a JSON object. Identity tokens contain no dots. */
export function isJwt(token: string): boolean {
  return /^e[wy][\w-]*\.[\w-]*\.[\w-]*$/.test(token)
}

/** Decodes a JWT without verifying it. Returns undefined if header or claims are not JSON objects. */
export function decodedJwt(token: string): DecodedJwt | undefined {
  try {
    return { header: decodeProtectedHeader(token), claims: decodeJwt(token) }
  } catch (error) {
    if (error instanceof JOSEError || error instanceof TypeError) return undefined
    throw error
  }
}

/**
 * Verifies a JWT's signature.
 * @param key returns the verification key, or throws a `JOSEError` if there is none. It is not passed to the jose
 * library as a callback: jose would then copy the token's header, and a deeply nested one would overflow the stack
 */
export async function isSignedBy(
  token: string,
  key: () => KeyInput | Promise<KeyInput>,
  algorithms: string[],
): Promise<boolean> {
  try {
    await compactVerify(token, await key(), { algorithms })
    return true
  } catch (error) {
    if (error instanceof JOSEError) return false
    throw error
  }
}

/** Whether a value is a plausible Unix time in seconds. Rejects milliseconds, a common mistake. */
export function isSeconds(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && value < 1e11
}
