/** Converts and displays the bytes of keys, values and headers, which are mostly text. */

const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

export function bytesOf(base64: string): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(atob(base64), character => character.charCodeAt(0))
}

export function base64Of(bytes: Uint8Array): string {
  let text = ''
  for (let at = 0; at < bytes.length; at += 8_192) text += String.fromCharCode(...bytes.subarray(at, at + 8_192))
  return btoa(text)
}

export function base64OfText(text: string): string {
  return base64Of(new TextEncoder().encode(text))
}

/**
 * Decodes UTF-8.
 * @param isCut tolerates partial characters at both ends
 * @returns undefined if the bytes are not UTF-8
 */
export function textOf(bytes: Uint8Array, isCut = false): string | undefined {
  try {
    return strictUtf8.decode(bytes)
  } catch {
    if (!isCut) return undefined
  }
  // Trim up to three bytes of a partial UTF-8 character from each end.
  const start = bytes.findIndex(byte => (byte & 0xc0) !== 0x80)
  for (let missing = 0; missing < 4; missing++) {
    try {
      return strictUtf8.decode(bytes.subarray(start, bytes.length - missing))
    } catch {
      // Retry UTF-8 decoding with one more trailing byte removed.
    }
  }
  return undefined
}

/** Replaces invisible and bidirectional control characters with visible symbols. */
export function visible(text: string): string {
  return text
    .replaceAll(/[^\P{Cc}\t\n\r]/gu, character => {
      const code = character.charCodeAt(0)
      return code < 0x20 ? String.fromCharCode(0x2400 + code) : named(code)
    })
    .replaceAll(/[\u061c\u200b\u200e\u200f\u202a-\u202e\u2028\u2029\u2060-\u2069\ufeff]/g, character =>
      named(character.charCodeAt(0)),
    )
}

function named(code: number): string {
  return `[U+${code.toString(16).toUpperCase().padStart(4, '0')}]`
}

/** Collapses text into one line, and makes control characters visible. */
export function oneLine(text: string): string {
  return visible(text.replaceAll(/\s*[\n\r]\s*/g, ' ').replaceAll('\t', ' '))
}

/** Formats bytes as a hex dump, 16 per line, with their ASCII text. */
export function hexLines(bytes: Uint8Array): string {
  const lines: string[] = []
  for (let at = 0; at < bytes.length; at += 16) {
    const part = [...bytes.subarray(at, at + 16)]
    const hex = part.map(byte => byte.toString(16).padStart(2, '0')).join(' ')
    const text = part.map(byte => (byte > 31 && byte < 127 ? String.fromCharCode(byte) : '·')).join('')
    lines.push(`${at.toString(16).padStart(6, '0')}  ${hex.padEnd(47)}  ${text}`)
  }
  return lines.join('\n')
}
