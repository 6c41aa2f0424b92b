/** Tokens: 32 random bytes each, so a plain hash is enough to store them safely. */
import { createHash, randomBytes } from 'node:crypto'
import { TOKEN_PREFIX } from './secret-text.ts'

/** Shown to its owner once. The prefix lets scanners for leaked secrets find it. */
export function newToken(): string {
  return TOKEN_PREFIX + randomBytes(32).toString('base64url')
}

/** SHA-256: what the cluster keeps. */
export function hashToken(token: string): Buffer {
  return createHash('sha256').update(token).digest()
}

/** Whether a text begins as the tokens of `newToken` do. */
export function looksLikeToken(text: string): boolean {
  return text.startsWith(TOKEN_PREFIX)
}
