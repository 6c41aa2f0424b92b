/** Certificates and keys in PEM, from files or given as text. */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { isCutOff, isPemContent, pemBlocks, pemProblem } from './pem.ts'
import { plainText, plainWord } from './secret-text.ts'
import type { TlsSources } from './tls-sources.ts'

/** TLS certificates and key as PEM text. Without `ca`, Node's trusted CAs apply. */
export interface TlsMaterial {
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
}

/**
 * Loads TLS material, and checks that the key matches the certificate.
 *
 * @param prefix prepended to option names in errors, such as `tls.`
 * @throws Error naming the unusable input and the reason, never quoting a key
 */
export function readMaterial(sources: TlsSources, prefix = 'tls.'): TlsMaterial {
  const material: { ca?: string; cert?: string; key?: string } = {}
  for (const name of ['ca', 'cert', 'key'] as const) {
    const source = sources[name]
    if (source !== undefined) material[name] = readPem(prefix + name, source, name === 'key' ? keyIn : chainIn)
  }
  const { cert, key } = material
  if ((cert === undefined) !== (key === undefined)) {
    const [missing, given] = cert === undefined ? ['cert', 'key'] : ['key', 'cert']
    throw new Error(`${prefix}${missing} is missing: ${prefix}${given} needs it`)
  }
  if (cert !== undefined && key !== undefined) checkPair(prefix, cert, key)
  return material
}

/**
 * Reads PEM from text or a file.
 * @param find extracts the wanted PEM blocks
 */
function readPem(name: string, source: string | Uint8Array, find: (name: string, text: string) => string): string {
  const text = plainText(typeof source === 'string' ? source : Buffer.from(source).toString())
  if (text.trim() === '' || isPemContent(text)) return find(name, text)
  const path = plainWord(text)
  // A key that lacks its BEGIN line may be mistaken for a path, and must not appear in the error.
  const isShown = isSurelyPath(path)
  let content: string
  try {
    content = readFileSync(path, 'utf8')
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? String(error.code) : 'unknown error'
    const reason = code === 'ENOENT' ? 'there is no such file' : `the file cannot be read (${code})`
    const more = isShown ? `: cannot read ${path}` : ', and this is not PEM text, which begins with -----BEGIN'
    // Omit Node's error as the cause, because it contains the path, which may be a key.
    throw new Error(`${name}: ${reason}${more}`)
  }
  return find(isShown ? `${name} ${path}` : name, plainText(content))
}

/**
 * Whether a text is certainly a path and not key material. Neither base64 nor base64url mixes slashes with `.`, `_` or
 * `-`, or has a file extension.
 */
function isSurelyPath(text: string): boolean {
  if (!/^[\p{L}\p{N} ._/\\:~@+,()-]{1,500}$/u.test(text)) return false
  return /[/\\]/.test(text) ? /[._-]/.test(text) || text.length <= 24 : /\.\w{1,8}$/.test(text)
}

function keyIn(name: string, text: string): string {
  const key = pemBlocks(text).find(({ label }) => label.endsWith('PRIVATE KEY'))
  if (key === undefined) throw new Error(`${name} ${pemProblem(text, 'PRIVATE KEY')}`)
  if (!key.isEncrypted) return key.text
  const advice = 'make a copy without it, which only this user can read: openssl pkey -in KEY -out COPY'
  throw new Error(`${name} is encrypted with a passphrase, which is not supported: ${advice}`)
}

/**
 * Splits PEM text into certificates and validates each, because OpenSSL silently ignores a damaged one and all after
 * it.
 *
 * @param name names the input in error messages
 * @throws Error naming the unreadable certificate
 */
export function certificatesIn(name: string, content: string): readonly string[] {
  const text = plainText(content)
  const blocks = pemBlocks(text)
  const certificates = blocks.filter(({ label }) => label.endsWith('CERTIFICATE'))
  if (certificates.length === 0) throw new Error(`${name} ${pemProblem(text, 'CERTIFICATE')}`)
  if (isCutOff(text, blocks)) {
    const found = `${certificates.length} complete and at least one other`
    throw new Error(`${name} has certificates of which one lacks its first or last line: there are ${found}`)
  }
  for (const [at, certificate] of certificates.entries()) {
    try {
      new X509Certificate(certificate.text)
    } catch (error) {
      const which =
        certificates.length === 1 ? 'a certificate' : `${certificates.length} certificates: number ${at + 1}`
      throw new Error(`${name} has ${which} that cannot be read: ${messageOf(error)}`, { cause: error })
    }
  }
  return certificates.map(certificate => certificate.text)
}

function chainIn(name: string, text: string): string {
  return certificatesIn(name, text).join('')
}

function checkPair(prefix: string, cert: string, key: string): void {
  let belongs: boolean
  try {
    belongs = new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))
  } catch (error) {
    throw new Error(`${prefix}cert and ${prefix}key cannot be used: ${messageOf(error)}`, { cause: error })
  }
  if (!belongs) throw new Error(`${prefix}key does not belong to the certificate in ${prefix}cert`)
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
