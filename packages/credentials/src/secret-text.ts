/**
 * Cleans up tokens and keys from files and environment variables (quotes, PowerShell's encodings), and keeps them out
 * of messages. Also runs in browsers.
 */

/** Byte order marks, as they appear when decoded as Latin-1. */
const MARKS = /^(?:\xff\xfe|\xfe\xff|\xef\xbb\xbf)/

/**
 * Recovers an ASCII key or token from wrongly decoded text. UTF-16 decoded as UTF-8 has a NUL next to each character
 * and starts with replacement characters.
 */
export function plainText(text: string): string {
  return text.replace(MARKS, '').replaceAll(/[\0\uFEFF\uFFFD]/g, '')
}

/** Strips surrounding whitespace and quotes from a token or path. */
export function plainWord(text: string): string {
  const word = plainText(text).trim()
  return /^["'“”](.*)["'“”]$/s.exec(word)?.[1]?.trim() ?? word
}

/** Cleans up a token, also stripping a copied `Authorization: Bearer` prefix. */
export function plainToken(text: string): string {
  return plainWord(plainWord(text).replace(/^(?:authorization: *)?bearer +/i, ''))
}

/** Explains why a text cannot be a token, without quoting it. Undefined if it can be one. */
export function tokenProblem(token: string): string | undefined {
  if (token === '') return 'is empty'
  if (/^[\x21-\x7e]+$/.test(token)) return undefined
  return 'contains spaces, line breaks or other characters that no token has'
}

/** The prefix of identity tokens. */
export const TOKEN_PREFIX = 'millrace_'

/** Matches an identity token or a JWT, whose first two parts are base64url-encoded JSON objects. */
const TOKEN = /millrace_[\w-]{32,}|eyJ[\w-]{8,512}\.eyJ[\w.-]+/g
/**
 * Matches PEM markers or 40 consecutive base64 characters. Names are shorter, and most paths contain dots or hyphens.
 */
const KEY = /BEGIN |PRIVATE KEY|[A-Za-z0-9+/]{40}/

/** Redacts all tokens in a text. */
export function withoutTokens(text: string): string {
  return text.replaceAll(TOKEN, '(a token)')
}

/** Whether a text may contain all or part of a token or key. */
export function mayBeSecret(text: string): boolean {
  return KEY.test(plainText(text)) || withoutTokens(text) !== text
}
