/** Signs stream tokens. The SDK exports these types, so they must not depend on Node's type declarations. */
import type { KeyObject, webcrypto } from 'node:crypto'
import { types } from 'node:util'
import { checkOptions, MillraceError } from '@millrace/record'
import { withoutTokens } from './secret-text.ts'
import { checkEd25519, signerPrivateKey } from './signer-key.ts'
import { checkedScope, STREAM_TOKEN_HEADER, STREAM_TOKEN_TTL_MS_MAX, type StreamScope } from './stream-token.ts'

/** Options of `signStreamToken`: who signs the token, and what it allows. */
export interface StreamTokenOptions extends StreamScope {
  /**
   * The signer's private Ed25519 key: PEM text or bytes, a `KeyObject` or a `CryptoKey`. File paths are not accepted.
   */
  readonly key: string | Uint8Array | { readonly type: string }
  /** The identity that has the public key: the NAME of `millrace tokens create NAME --signer FILE`. */
  readonly signer: string
  /** The token's lifetime, rounded up to a whole second. From 1,000 to 3,600,000; default 900,000 (15 minutes). */
  readonly ttlMs?: number | undefined
}

const TTL_MS_DEFAULT = 900_000
const TTL_MS_MIN = 1_000

/**
 * Signs a short-lived token that gives a browser access to only the streams under one prefix. It does not contact the
 * cluster, so a wrong signer or key is detected only when the token is used.
 *
 * @example
 * const token = await signStreamToken({ key, signer: 'chat', topic: 'chats', prefix: 'user-7/', allow: 'read' })
 * @throws INVALID_ARGUMENT naming the option
 */
export async function signStreamToken(options: StreamTokenOptions): Promise<string> {
  if (typeof options !== 'object' || options === null)
    throw invalid('signStreamToken takes one object: { key, signer, topic, prefix, allow }')
  checkOptions('signStreamToken', options, ['key', 'signer', 'topic', 'prefix', 'allow', 'ttlMs'])
  const { signer, ttlMs = TTL_MS_DEFAULT } = options
  // Reject a secret passed as `signer`, because anyone holding the token can read that field.
  if (typeof signer !== 'string' || signer === '' || isKeyOrToken(signer))
    throw invalid('signer: must be the name of the identity that has the public key, as millrace tokens list shows it')
  if (typeof ttlMs !== 'number' || !(ttlMs >= TTL_MS_MIN && ttlMs <= STREAM_TOKEN_TTL_MS_MAX))
    throw invalid(`ttlMs: must be milliseconds, from ${TTL_MS_MIN} to ${STREAM_TOKEN_TTL_MS_MAX}, which is one hour`)
  const scope = checkedScope(options)
  const key = privateKeyOf(options.key)
  // Import jose lazily, so that applications that sign nothing do not load it.
  const { SignJWT } = await import('jose/jwt/sign')
  const nowMs = Date.now()
  const iat = Math.floor(nowMs / 1_000)
  const exp = Math.min(Math.ceil((nowMs + ttlMs) / 1_000), iat + STREAM_TOKEN_TTL_MS_MAX / 1_000)
  return new SignJWT({ iss: signer, ...scope, iat, exp }).setProtectedHeader(STREAM_TOKEN_HEADER).sign(key)
}

function isKeyOrToken(text: string): boolean {
  return text.includes('PRIVATE KEY') || withoutTokens(text) !== text
}

function privateKeyOf(key: unknown): KeyObject | webcrypto.CryptoKey {
  if (typeof key === 'string') return signerPrivateKey('key', key)
  if (types.isUint8Array(key)) return signerPrivateKey('key', Buffer.from(key).toString())
  if (!types.isKeyObject(key) && !types.isCryptoKey(key))
    throw invalid(
      `key: ${key === undefined ? 'is missing; it ' : ''}must be a private key as PEM text, KeyObject or CryptoKey`,
    )
  if (key.type !== 'private') throw invalid(`key is a ${key.type} key, and signing needs the private one of a pair`)
  checkEd25519('key', types.isKeyObject(key) ? key.asymmetricKeyType : key.algorithm.name)
  return key
}

function invalid(message: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', message)
}
