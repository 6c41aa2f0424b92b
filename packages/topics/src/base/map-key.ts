/** A string with one character for each byte, so that bytes can be the key of a Map or Set. */
export function mapKeyOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')
}

export function isSameKey(stored: Uint8Array | null, key: Uint8Array): boolean {
  return stored !== null && Buffer.compare(stored, key) === 0
}
