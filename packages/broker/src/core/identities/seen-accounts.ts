/**
 * Hints that a revoked account name may be wrong, based on the tokens that this node has verified. The cluster has no
 * list of accounts to validate against. Hints are advisory, because users can choose their user names.
 */
import { accountName } from '@millrace/topics'
import type { Account } from '../../access/openid/account.ts'

export interface AccountHint {
  /** Whether this node has verified a token of the account. */
  readonly isSeen: boolean
  /** The account whose user name was probably given instead of its `sub` claim; '' if there is none. */
  readonly likelyMeant: string
}

export function accountHints(seen: Iterable<Account>): (name: string) => AccountHint {
  const names = new Set<string>()
  const byUsername = new Map<string, string>()
  for (const { name, issuer, username } of seen) {
    names.add(name)
    byUsername.set(accountName(issuer, username), name)
  }
  return name => ({ isSeen: names.has(name), likelyMeant: names.has(name) ? '' : (byUsername.get(name) ?? '') })
}
