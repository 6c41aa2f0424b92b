/** Converts binary keys to strings for use in sets and maps, which compare arrays by identity. */

/** Bytes per `String.fromCharCode` call; engines limit the number of arguments. */
const CHUNK_BYTES = 4_096

/** Maps each byte to one character, so distinct keys give distinct strings. */
export function keyText(key: Uint8Array): string {
  let text = ''
  for (let at = 0; at < key.length; at += CHUNK_BYTES) {
    text += Reflect.apply(String.fromCharCode, undefined, key.subarray(at, at + CHUNK_BYTES))
  }
  return text
}
