/** Tracks the quota usage of each identity and account that has limits. */
import type { IdentityInfo } from '@millrace/topics'
import { IdentityUse, type Limited } from './identity-use.ts'

const FIRST_SWEEP_AT = 1_024

export class IdentityUses {
  readonly #ofIdentities = new Map<number, IdentityUse>()
  readonly #ofAccounts = new Map<string, IdentityUse>()
  #sweepAt = FIRST_SWEEP_AT

  /** The identity's quota usage, or undefined if it has no limits. */
  of(identity: IdentityInfo): IdentityUse | undefined {
    return useIn(this.#ofIdentities, identity.id, identity)
  }

  /**
   * The account's quota usage. Providers do not report deleted accounts, so idle entries are swept whenever their
   * number has doubled.
   */
  ofAccount(account: Limited): IdentityUse | undefined {
    if (this.#ofAccounts.size >= this.#sweepAt) {
      for (const [name, { isIdle }] of this.#ofAccounts) if (isIdle) this.#ofAccounts.delete(name)
      this.#sweepAt = Math.max(FIRST_SWEEP_AT, 2 * this.#ofAccounts.size)
    }
    return useIn(this.#ofAccounts, account.name, account)
  }

  /** Forgets identities that were revoked. */
  keepOnly(identities: readonly IdentityInfo[]): void {
    const known = new Set(identities.map(({ id }) => id))
    for (const id of this.#ofIdentities.keys()) if (!known.has(id)) this.#ofIdentities.delete(id)
  }
}

function useIn<Key>(uses: Map<Key, IdentityUse>, key: Key, identity: Limited): IdentityUse | undefined {
  if (Object.values(identity.limits).every(limit => limit === 0)) return undefined
  const use = uses.get(key) ?? new IdentityUse(identity)
  uses.set(key, use)
  return use
}
