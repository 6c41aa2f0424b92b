import { bytesOf, textOf, visible } from '../base/bytes.ts'

/** A key from a list of a consumer group, as text that is safe to show. */
export function keyText(base64: string): string {
  const text = textOf(bytesOf(base64))
  return text === undefined ? `${base64} (base64)` : visible(text) || '(empty)'
}
