/** The keys in a provider's key set (RFC 7517) that can have signed a token. */
import { createPublicKey, hash } from 'node:crypto'
import type { JWK, JWSHeaderParameters } from 'jose'
import { createLocalJWKSet } from 'jose/jwks/local'
import { isSignedBy } from '../../base/support/jwt.ts'
import { ALGORITHMS } from './token-checks.ts'

export interface SigningKey {
  /** Hash of the key material, which changes on rotation even if the provider reuses the `kid`. */
  readonly fingerprint: string
  readonly jwk: JWK
  /** @param header the token's decoded header */
  hasSigned(token: string, header: JWSHeaderParameters): Promise<boolean>
}

/** Maximum keys per key set, because a token without `kid` is tried against each. */
const KEYS_MAX = 100
const RSA_BITS_MIN = 2_048

/**
 * Parses a key set, skipping encryption keys and weak, malformed or unknown ones.
 *
 * @throws Error if no key remains: such a provider fault must not invalidate all tokens
 */
export function signingKeysIn(keySet: unknown): readonly SigningKey[] {
  const listed: unknown = typeof keySet === 'object' && keySet !== null ? Reflect.get(keySet, 'keys') : undefined
  if (!Array.isArray(listed)) throw new Error('the answer is no key set: it has no list "keys"')
  if (listed.length > KEYS_MAX) throw new Error(`the key set has ${listed.length} keys, and the limit is ${KEYS_MAX}`)
  const keys = listed.flatMap(jwk => signingKey(jwk) ?? [])
  if (keys.length > 0) return keys
  throw new Error(`the key set has no public key for signatures: RSA of ${RSA_BITS_MIN} bits or more, EC or Ed25519`)
}

function signingKey(listed: JWK | null): SigningKey | undefined {
  // Skip a key whose private part (`d`) was published: anybody could sign with it.
  if (listed?.kty === undefined || (listed.use ?? 'sig') !== 'sig' || listed.d !== undefined) return undefined
  const material = materialOf(listed)
  if (material === undefined) return undefined
  const { kid, alg, key_ops: operations } = listed
  if (Array.isArray(operations) && !operations.includes('verify')) return undefined
  const jwk = { ...material, ...(typeof kid === 'string' && { kid }), ...(typeof alg === 'string' && { alg }) }
  // jose decides whether the key fits the `kid` and the `alg` of a token.
  const key = createLocalJWKSet({ keys: [jwk] })
  return {
    fingerprint: hash('sha256', JSON.stringify(material), 'base64'),
    jwk,
    hasSigned: (token, header) => isSignedBy(token, () => key(header), ALGORITHMS),
  }
}

function materialOf(jwk: JWK): JWK | undefined {
  try {
    const key = createPublicKey({ key: { ...jwk }, format: 'jwk' })
    const bits = key.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN
    return bits < RSA_BITS_MIN ? undefined : (key.export({ format: 'jwk' }) as JWK)
  } catch {
    // RFC 7517, section 5: keys that are not understood are ignored.
    return undefined
  }
}
