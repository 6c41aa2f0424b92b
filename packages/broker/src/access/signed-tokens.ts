/**
 * Finds the caller behind a signed token. A signature is verified once, since every chunk of a stream comes with the token.
 *
 * What is kept says only which key signed which claims, and that never changes. Whether the signer still has that key,
 * and whether the token has ended, is checked for each use by `AccessControl`.
 */
import type { KeyObject } from 'node:crypto'
import { signerKeyFrom } from '@millrace/credentials'
import type { Identities, IdentityInfo } from '@millrace/topics'
import { VerifiedTokens } from '../base/support/verified-tokens.ts'
import type { SignedCaller } from './caller.ts'
import { isSignedWith, type SignedClaims } from './signed-token.ts'

export class SignedTokens {
  readonly #identities: Pick<Identities, 'named'>
  readonly #verified: VerifiedTokens<SignedCaller>
  /** jose prepares each key object once. */
  readonly #keys = new WeakMap<IdentityInfo, KeyObject>()

  constructor(identities: Pick<Identities, 'named'>, max?: number) {
    this.#identities = identities
    this.#verified = new VerifiedTokens(max)
  }

  /** The caller behind a token that was verified before. */
  known(token: string): SignedCaller | undefined {
    return this.#verified.get(token)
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
    this.#verified.set(token, caller)
    return caller
  }
}
