/**
 * Maps signed stream tokens to callers. Verification is cached, since every chunk of a stream carries the token.
 *
 * The cache records only which key signed which claims, and that never changes. `AccessControl` checks expiry and the
 * signer's current key on each use.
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
  /** Key objects are reused, because jose caches its key import per object. */
  readonly #keys = new WeakMap<IdentityInfo, KeyObject>()

  constructor(identities: Pick<Identities, 'named'>, max?: number) {
    this.#identities = identities
    this.#verified = new VerifiedTokens(max)
  }

  /** The caller behind a token that was verified before. */
  known(token: string): SignedCaller | undefined {
    return this.#verified.get(token)
  }

  /** The identity that signed a caller's token, or undefined if that identity was revoked or now has another key. */
  signerOf({ signer, signerKey }: SignedCaller): IdentityInfo | undefined {
    const identity = this.#identities.named(signer)
    return identity?.signerKey === signerKey ? identity : undefined
  }

  /**
   * @param signer the identity that the claims name
   * @returns undefined unless that identity signed the token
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
