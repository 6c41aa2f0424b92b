/** Keys that sign tokens, and the set of them that a provider publishes (RFC 7517, RFC 7518). */
import {
  constants,
  createHmac,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomUUID,
  sign,
} from 'node:crypto'

/** The algorithms that have a public key. */
export type Algorithm = `${'RS' | 'PS' | 'ES'}${256 | 384 | 512}` | 'EdDSA'

/** A private key with its name and its public half. */
export interface SigningKey {
  readonly kid: string
  readonly alg: Algorithm
  readonly privateKey: KeyObject
  readonly publicPem: string
  /** The public key as it is published. */
  readonly jwk: Readonly<Record<string, unknown>>
}

/** Makes a key that no provider publishes yet. RSA keys take a tenth of a second or more. */
export function newKey(alg: Algorithm = 'ES256', kid: string = randomUUID()): SigningKey {
  const privateKey = newPrivateKey(alg)
  const publicKey = createPublicKey(privateKey)
  const publicPem = publicKey.export({ type: 'spki', format: 'pem' }).toString()
  return { kid, alg, privateKey, publicPem, jwk: { ...publicKey.export({ format: 'jwk' }), kid, alg, use: 'sig' } }
}

function newPrivateKey(alg: Algorithm): KeyObject {
  if (alg === 'EdDSA') return generateKeyPairSync('ed25519').privateKey
  if (!alg.startsWith('ES')) return generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey
  return generateKeyPairSync('ec', { namedCurve: alg === 'ES512' ? 'P-521' : `P-${alg.slice(2)}` }).privateKey
}

/** Signs with `alg`, whatever the key is meant for. `none` gives no bytes; HS* takes `publicPem` as its secret. */
export function signature(text: string, alg: string, key: SigningKey): Uint8Array {
  if (alg.toLowerCase() === 'none') return new Uint8Array()
  if (alg === 'EdDSA') return sign(null, Buffer.from(text), key.privateKey)
  const hash = `sha${alg.slice(2)}`
  if (alg.startsWith('HS')) return createHmac(hash, key.publicPem).update(text).digest()
  const pss = { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST }
  return sign(hash, Buffer.from(text), {
    key: key.privateKey,
    dsaEncoding: 'ieee-p1363',
    ...(alg.startsWith('PS') && pss),
  })
}

/** The keys that a provider publishes. The newest one signs. */
export class KeySet {
  #keys: readonly SigningKey[]

  constructor(first: SigningKey) {
    this.#keys = [first]
  }

  /** Oldest first. */
  get published(): readonly SigningKey[] {
    return this.#keys
  }

  /** The key that signs. Throws if all are withdrawn. */
  get current(): SigningKey {
    const key = this.#keys.at(-1)
    if (key === undefined) throw new Error('the test provider has no key left: add one')
    return key
  }

  /** Publishes a key, which signs from now on. */
  add(key: SigningKey = newKey()): SigningKey {
    this.#keys = [...this.#keys, key]
    return key
  }

  /** Stops publishing a key. */
  withdraw(key: SigningKey): void {
    if (!this.#keys.includes(key)) throw new Error(`the test provider does not publish the key ${key.kid}`)
    this.#keys = this.#keys.filter(other => other !== key)
  }

  /** Publishes another key under the same `kid`, which signs from now on. */
  replace(key: SigningKey): SigningKey {
    this.withdraw(key)
    return this.add(newKey(key.alg, key.kid))
  }
}
