/**
 * The cluster has no list of accounts, so it cannot refuse to revoke a wrong name. The tokens that this node has verified give a
 * hint. It decides nothing, since people can choose their user names.
 */
import { accountName } from '@millrace/topics'
import type { Account } from '../../access/openid/account.ts'

export interface AccountHint {
  /** This node has seen a token of the account. */
  readonly isSeen: boolean
  /** Otherwise an account whose user name stands in the place of SUB; '': none. */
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
