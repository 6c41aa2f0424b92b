/** What signed tokens for streams and the tokens of OpenID providers share. */
import type { KeyInput } from 'jose'
import { decodeProtectedHeader } from 'jose/decode/protected_header'
import { JOSEError } from 'jose/errors'
import { compactVerify } from 'jose/jws/compact/verify'
import { decodeJwt } from 'jose/jwt/decode'

/** What a token says, before anything is verified. */
export interface DecodedJwt {
  readonly header: Readonly<Record<string, unknown>>
  readonly claims: Readonly<Record<string, unknown>>
}

/** Half of what a port accepts of all headers of a request together. Some providers put many groups into a token. */
export const JWT_CHARS_MAX = 16_000

/** Whether a text has the form of a JWT, whose first part begins with a brace. The tokens of identities have no dots. */
export function isJwt(token: string): boolean {
  return /^e[wy][\w-]*\.[\w-]*\.[\w-]*$/.test(token)
}

/** Undefined where its parts are not JSON objects. */
export function decodedJwt(token: string): DecodedJwt | undefined {
  try {
    return { header: decodeProtectedHeader(token), claims: decodeJwt(token) }
  } catch (error) {
    if (error instanceof JOSEError || error instanceof TypeError) return undefined
    throw error
  }
}

/**
 * @param key may throw a `JOSEError` if there is none for the token. jose does not get this function: it would copy the
 *   header for it, and overflow the stack with one that is nested deeply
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

/** Times in milliseconds, a common mistake, are above the bound. */
export function isSeconds(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && value < 1e11
}
