/**
 * Decodes windows-1252, the encoding of most old files from Windows. The TextDecoder of Node before 24.7 decodes 0x80
 * to 0x9F as control characters: https://github.com/nodejs/node/issues/56542
 */

/** The characters of 0x80 to 0x9F: https://encoding.spec.whatwg.org/index-windows-1252.txt */
const SPECIAL = '€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ'

export function decodeWindows1252(bytes: Uint8Array): string {
  const latin1 = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1')
  return latin1.replaceAll(/[\x80-\x9f]/g, character => SPECIAL[character.charCodeAt(0) - 0x80]!)
}
