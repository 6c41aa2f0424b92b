/**
 * Decodes base64, with or without padding. `Buffer.from` alone would skip invalid characters, and return other bytes.
 * @returns undefined if the text is not base64
 */
export function parseBase64(text: string): Uint8Array | undefined {
  const bytes = Buffer.from(text, 'base64')
  return bytes.toString('base64') === text.padEnd(4 * Math.ceil(text.length / 4), '=') ? bytes : undefined
}
