/** Truncates caller-supplied text for logs and error messages, and redacts tokens in it. */
import { withoutTokens } from '@millrace/credentials'
import { JWT_CHARS_MAX } from './jwt.ts'

const GAP = ' … '

/**
 * Elides the middle of a long text, because error messages state the problem at their end.
 *
 * @param bytesMax limit of the JSON-encoded size, in which a control character takes six bytes
 */
export function shortened(text: string, bytesMax: number): string {
  if (text.length <= bytesMax && jsonBytes(text) <= bytesMax) return withoutTokens(text)
  // Redact before truncating: a token cut in half would no longer be recognised.
  const reach = 2 * bytesMax + JWT_CHARS_MAX
  const [head, tail] = [withoutTokens(text.slice(0, reach)), withoutTokens(text.slice(-reach))]
  if (text.length <= reach && jsonBytes(head) <= bytesMax) return head
  for (let half = Math.floor(bytesMax / 2) - GAP.length; half > 0; half = Math.floor(half * 0.75)) {
    const short = `${head.slice(0, half)}${GAP}${tail.slice(-half)}`.toWellFormed()
    if (jsonBytes(short) <= bytesMax) return short
  }
  return ''
}

/** Truncates an object's longest string values, so that all its strings together have at most `bytesMax` bytes. */
export function shortenedValues<T>(
  values: Readonly<Record<string, T>>,
  bytesMax: number,
): Readonly<Record<string, T | string>> {
  const texts = Object.entries(values)
    .flatMap(([name, value]) => (typeof value === 'string' ? [{ name, text: value }] : []))
    .sort((a, b) => a.text.length - b.text.length)
  const result: Record<string, T | string> = { ...values }
  let leftBytes = bytesMax
  for (const [at, { name, text }] of texts.entries()) {
    // Bytes that a short string leaves unused of the size limit go to the longer strings.
    const short = shortened(text, Math.floor(leftBytes / (texts.length - at)))
    result[name] = short
    leftBytes -= jsonBytes(short)
  }
  return result
}

function jsonBytes(text: string): number {
  return Buffer.byteLength(JSON.stringify(text)) - 2
}
