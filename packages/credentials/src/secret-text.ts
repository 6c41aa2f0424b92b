/**
 * Tokens and keys in texts: takes them as people have them, from files that Windows PowerShell wrote, from variables, in
 * quotes; and keeps them out of messages. Runs in browsers, too.
 */

/** The marks that begin a text, as they look where it was read as Latin-1. */
const MARKS = /^(?:\xff\xfe|\xfe\xff|\xef\xbb\xbf)/

/**
 * The characters of a key or token in a text that may have been read in a wrong encoding. UTF-16 that is read as UTF-8 has a
 * NUL beside each of them, and begins with characters that stand for unreadable bytes.
 */
export function plainText(text: string): string {
  return text.replace(MARKS, '').replaceAll(/[\0\uFEFF\uFFFD]/g, '')
}

/** The token or path in a text: without quotes, and without the line break that files end with. */
export function plainWord(text: string): string {
  const word = plainText(text).trim()
  return /^["'“”](.*)["'“”]$/s.exec(word)?.[1]?.trim() ?? word
}

/** The token in a text, also where that was copied from the header `Authorization: Bearer TOKEN`. */
export function plainToken(text: string): string {
  return plainWord(plainWord(text).replace(/^(?:authorization: *)?bearer +/i, ''))
}

/** Why a text is no token; undefined if it can be one. Does not show it. */
export function tokenProblem(token: string): string | undefined {
  if (token === '') return 'is empty'
  if (/^[\x21-\x7e]+$/.test(token)) return undefined
  return 'contains spaces, line breaks or other characters that no token has'
}

/** What the token of an identity begins with. */
export const TOKEN_PREFIX = 'millrace_'

/** That of an identity, or a JWT, whose first two parts are JSON objects in base64url. */
const TOKEN = /millrace_[\w-]{32,}|eyJ[\w-]{8,512}\.eyJ[\w.-]+/g
/** Letters and digits in such a number come from a key. Names are shorter, and most paths have dots or hyphens. */
const KEY = /BEGIN |PRIVATE KEY|[A-Za-z0-9+/]{40}/

/** The text with a note in place of each token. */
export function withoutTokens(text: string): string {
  return text.replaceAll(TOKEN, '(a token)')
}

/** Whether a text may be a token or a key, or have a part of one. */
export function mayBeSecret(text: string): boolean {
  return KEY.test(plainText(text)) || withoutTokens(text) !== text
}
