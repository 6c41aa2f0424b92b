/** Bytes of keys as text, for sets and maps, which compare arrays by identity. */

/** Arguments of a call are limited in number. */
const PIECE_BYTES = 4_096

/** One character for each byte, so that different keys have different texts. */
export function keyText(key: Uint8Array): string {
  let text = ''
  for (let at = 0; at < key.length; at += PIECE_BYTES) {
    text += Reflect.apply(String.fromCharCode, undefined, key.subarray(at, at + PIECE_BYTES))
  }
  return text
}
