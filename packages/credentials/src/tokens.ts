/** Tokens: 32 random bytes each, so a plain hash is enough to store them safely. */
import { createHash, randomBytes } from 'node:crypto'
import { TOKEN_PREFIX } from './secret-text.ts'

/** Generates a token, which is shown to its owner once. The prefix lets secret scanners detect leaks. */
export function newToken(): string {
  return TOKEN_PREFIX + randomBytes(32).toString('base64url')
}

/** The SHA-256 hash that the cluster stores instead of the token. */
export function hashToken(token: string): Buffer {
  return createHash('sha256').update(token).digest()
}

/** Whether a text has the prefix of identity tokens. */
export function looksLikeToken(text: string): boolean {
  return text.startsWith(TOKEN_PREFIX)
}
