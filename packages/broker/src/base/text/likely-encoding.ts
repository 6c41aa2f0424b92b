/** Guesses the encoding of text that is not UTF-8. For messages only: no text is converted by a guess. */
import { decodeWindows1252 } from './windows-1252.ts'

export interface LikelyEncoding {
  readonly name: string
  /** The first word with non-ASCII letters, decoded, so that the user can check the guessed encoding. */
  readonly word: string
}

const SAMPLE_BYTES = 4_096

/** Encodings with two bytes per character, and what text in them looks like. The first match wins. */
const WIDE: readonly { readonly name: string; readonly text: RegExp; readonly bytes?: RegExp }[] = [
  { name: 'shift_jis', text: /[ぁ-ん]/ },
  { name: 'euc-jp', text: /[ぁ-ん]/ },
  { name: 'euc-kr', text: /[가-힣]{2}/, bytes: /^(?:[\0-\x7f]|[\xa1-\xc8][\xa1-\xfe])*$/ },
  // Match only the common Chinese characters in the first half of the GB2312 range: text in other languages resembles
  // the second half.
  { name: 'gb18030', text: /\p{Script=Han}{2}/u, bytes: /^(?:[\0-\x7f]|[\xa1-\xd7][\xa1-\xfe])*$/ },
  { name: 'big5', text: /\p{Script=Han}{2}/u, bytes: /^(?:[\0-\x7f]|[\xa1-\xc6][\x40-\x7e\xa1-\xfe])*$/ },
]

/**
 * Detects Mac OS Roman: its accented letters use codes that in Windows-1252 are symbols, which never follow a
 * lower-case letter.
 */
const MACINTOSH = /[a-z][\x87-\x8a\x8c-\x90\x98-\x9f]/
/** Detects a non-Latin alphabet by runs of high bytes; accented Latin letters mostly stand alone. */
const OTHER_ALPHABET = /[\xa8\xb8\xc0-\xff]{3}/

/** Guesses the encoding from a sample. Returns undefined for UTF-8 with a few invalid bytes. */
export function likelyEncoding(bytes: Uint8Array): LikelyEncoding | undefined {
  const sample = Buffer.from(bytes.buffer, bytes.byteOffset, Math.min(bytes.byteLength, SAMPLE_BYTES))
  if (isMostlyUtf8(sample)) return undefined
  const raw = sample.toString('latin1')
  for (const { name, text: looks, bytes: pattern } of WIDE) {
    const text = decoded(sample, name)
    if (looks.test(text) && pattern?.test(raw) !== false) return { name, word: firstWord(text) }
  }
  if (OTHER_ALPHABET.test(raw)) return { name: 'windows-1251', word: firstWord(decoded(sample, 'windows-1251')) }
  if (MACINTOSH.test(raw)) return { name: 'macintosh', word: firstWord(decoded(sample, 'macintosh')) }
  return { name: 'windows-1252', word: firstWord(decodeWindows1252(sample)) }
}

function isMostlyUtf8(sample: Buffer): boolean {
  const text = sample.toString('utf8')
  const broken = text.match(/\ufffd/g)?.length ?? 0
  return (text.match(/[^\p{ASCII}\ufffd]/gu)?.length ?? 0) > broken
}

/** Describes text that is not UTF-8, for messages. Begins with a verb. */
export function describeOtherText(likely: LikelyEncoding | undefined): string {
  if (likely === undefined) return 'is UTF-8 with some invalid bytes'
  return `is not UTF-8 but probably ${likely.name}, which reads "${likely.word}"`
}

/** Decodes a sample, which may end within a character. Returns '' if the bytes are not valid in the encoding. */
function decoded(sample: Uint8Array, encoding: string): string {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(sample, { stream: true })
  } catch {
    return ''
  }
}

function firstWord(text: string): string {
  return /[\p{L}\p{N}]{0,15}[^\p{ASCII}][\p{L}\p{N}]{0,15}/u.exec(text)?.[0] ?? ''
}
