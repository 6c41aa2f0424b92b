/**
 * A lenient PEM parser. Accepts indentation, `\n` or spaces instead of line breaks, and typographic dashes, and
 * normalises blocks to OpenSSL's format. Errors never quote the text, which may be a private key.
 */

export interface PemBlock {
  /** The PEM block's label, such as `CERTIFICATE` or `EC PRIVATE KEY`. */
  readonly label: string
  readonly text: string
  readonly isEncrypted: boolean
}

const DASHES = '[-\\u2010-\\u2015\\u2212]+'
const BLOCK = new RegExp(
  `${DASHES} *BEGIN ([A-Z0-9 ]*[A-Z0-9]) *${DASHES}((?:(?!${DASHES} *(?:BEGIN|END) )[^])*)${DASHES} *END \\1 *${DASHES}`,
  'g',
)
const LIMIT = new RegExp(`(?:BEGIN|END) [A-Z0-9 ]*[A-Z0-9] *${DASHES}`, 'g')
const LINE_CHARS = 64

export function pemBlocks(text: string): readonly PemBlock[] {
  // Environment variables often contain a literal `\n` instead of each line break.
  const blocks = text.replaceAll(/\\+[nr]/g, '\n').matchAll(BLOCK)
  return [...blocks].map(([, label = '', content = '']) => {
    const isEncrypted = label.startsWith('ENCRYPTED ') || content.includes('ENCRYPTED')
    const lines = content.replaceAll(/\s/g, '').match(new RegExp(`.{1,${LINE_CHARS}}`, 'g')) ?? []
    return { label, isEncrypted, text: [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ''].join('\n') }
  })
}

/** Whether any PEM block in the text lacks its BEGIN or END line. */
export function isCutOff(text: string, blocks: readonly PemBlock[]): boolean {
  return [...text.matchAll(LIMIT)].length !== 2 * blocks.length
}

/** Whether a text is meant as PEM, complete or not, and not as the path of a file. */
export function isPemContent(text: string): boolean {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: paths have none, but line breaks and DER do
  return /\b(?:BEGIN|END) [A-Z]|[\x01-\x1f{]/.test(text.trim()) || TWICE_ENCODED.test(text.trim())
}

/** Matches base64-encoded PEM, as Kubernetes displays secrets. */
const TWICE_ENCODED = /^LS0tLS1CRUdJTi/

/**
 * Explains why a text has no PEM block of this kind.
 *
 * @param kind the expected label, such as `CERTIFICATE` or `PRIVATE KEY`
 */
export function pemProblem(text: string, kind: string): string {
  const [other] = pemBlocks(text)
  const expected = `expected -----BEGIN ${kind}-----`
  if (other !== undefined) return `has a ${other.label}; ${expected}`
  if (text.trim() === '') return `is empty; ${expected}`
  if (TWICE_ENCODED.test(text.trim())) return 'is PEM text in base64: decode it first'
  const [begins, ends] = [/\bBEGIN [A-Z]/.test(text), /\bEND [A-Z]/.test(text)]
  if (begins && ends) return `is PEM text whose first and last line do not belong together; ${expected}`
  if (begins) return `is not complete: its last line, -----END ${kind}-----, is missing`
  if (ends) return `is not complete: its first line, -----BEGIN ${kind}-----, is missing`
  // biome-ignore lint/suspicious/noControlCharactersInRegex: text has none of these
  if (/[\x01-\x08\x0e-\x1f]/.test(text)) return `is binary, as DER and PKCS#12 are, not PEM text; ${expected}`
  return `is not PEM text; ${expected}`
}
