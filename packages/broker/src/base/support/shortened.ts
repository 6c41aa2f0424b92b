/** Bounds text that may hold what a caller has sent, for the log and for error messages, and takes tokens out of it. */
import { withoutTokens } from '@millrace/credentials'
import { JWT_CHARS_MAX } from './jwt.ts'

const GAP = ' … '

/**
 * Leaves out the middle of a long text, since messages say at their end what is wrong.
 *
 * @param bytesMax as JSON, which writes a control character in six bytes
 */
export function shortened(text: string, bytesMax: number): string {
  if (text.length <= bytesMax && jsonBytes(text) <= bytesMax) return withoutTokens(text)
  // Before the cut, which could leave a part of a token that is no longer recognised.
  const reach = 2 * bytesMax + JWT_CHARS_MAX
  const [head, tail] = [withoutTokens(text.slice(0, reach)), withoutTokens(text.slice(-reach))]
  if (text.length <= reach && jsonBytes(head) <= bytesMax) return head
  for (let half = Math.floor(bytesMax / 2) - GAP.length; half > 0; half = Math.floor(half * 0.75)) {
    const short = `${head.slice(0, half)}${GAP}${tail.slice(-half)}`.toWellFormed()
    if (jsonBytes(short) <= bytesMax) return short
  }
  return ''
}

/** Shortens the longest texts among the values, so that all of them together have at most `bytesMax` bytes. */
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
    // What a short text does not need is left to the longer ones.
    const short = shortened(text, Math.floor(leftBytes / (texts.length - at)))
    result[name] = short
    leftBytes -= jsonBytes(short)
  }
  return result
}

function jsonBytes(text: string): number {
  return Buffer.byteLength(JSON.stringify(text)) - 2
}
