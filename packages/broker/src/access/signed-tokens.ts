/**
 * Finds the caller behind a signed token. A signature is verified once, since every chunk of a stream comes with the token.
 *
 * What is kept says only which key signed which claims, and that never changes. Whether the signer still has that key,
 * and whether the token has ended, is checked for each use by `AccessControl`.
 */
import { hash, type KeyObject } from 'node:crypto'
import { signerKeyFrom } from '@millrace/credentials'
import type { Identities, IdentityInfo } from '@millrace/topics'
import type { SignedCaller } from './caller.ts'
import { isSignedWith, type SignedClaims } from './signed-token.ts'

/** About 400 bytes each with usual names. A token that was pushed out is verified again. */
const VERIFIED_TOKENS_MAX = 20_000

export class SignedTokens {
  readonly #identities: Pick<Identities, 'named'>
  readonly #max: number
  /** By the hash of the token; the oldest first. */
  readonly #verified = new Map<string, SignedCaller>()
  /** jose prepares each key object once. */
  readonly #keys = new WeakMap<IdentityInfo, KeyObject>()

  constructor(identities: Pick<Identities, 'named'>, max: number = VERIFIED_TOKENS_MAX) {
    this.#identities = identities
    this.#max = max
  }

  /** The caller behind a token that was verified before. */
  known(token: string): SignedCaller | undefined {
    return this.#verified.get(hashOf(token))
  }

  /** The signer, as long as it has the key that signed the token. */
  signerOf({ signer, signerKey }: SignedCaller): IdentityInfo | undefined {
    const identity = this.#identities.named(signer)
    return identity?.signerKey === signerKey ? identity : undefined
  }

  /**
   * @param signer the identity that the claims name
   * @returns undefined unless it signed the token
   */
  async verify(
    token: string,
    claims: SignedClaims,
    signer: IdentityInfo | undefined,
  ): Promise<SignedCaller | undefined> {
    if (signer?.signerKey === undefined) return undefined
    const { signerKey } = signer
    const key = this.#keys.get(signer) ?? signerKeyFrom(Buffer.from(signerKey, 'hex'))
    this.#keys.set(signer, key)
    if (!(await isSignedWith(token, key))) return undefined
    const caller: SignedCaller = { type: 'signed', ...claims, signerKey }
    this.#verified.set(hashOf(token), caller)
    for (const oldest of this.#verified.keys()) {
      if (this.#verified.size <= this.#max) break
      this.#verified.delete(oldest)
    }
    return caller
  }
}

function hashOf(token: string): string {
  return hash('sha256', token, 'base64')
}
