/** OpenID types used by the rest of the node. The published types refer to them, so they must not use Node's types. */
import type { GrantInfo, IdentityInfo } from '@millrace/topics'

/** The bearer of a verified OpenID token. Two tokens of one account may differ in everything but name and limits. */
export interface Account {
  readonly type: 'account'
  /** Account name `ISSUER#SUB`, where SUB is the value of `subjectClaim`. */
  readonly name: string
  readonly issuer: string
  /** Display name, or '' if the token has none. Never use it for access decisions: users may be able to change it. */
  readonly username: string
  /** The account's grants. Empty if the token matches no rule in the OpenID provider's `permissions` setting. */
  readonly grants: readonly GrantInfo[]
  /**
   * Explains why an account has no grants: the token's values of the claims that the `permissions` setting tests. Empty
   * if it has grants.
   */
  readonly mismatch: string
  readonly limits: IdentityInfo['limits']
  /** The claim `exp`, in milliseconds since 1970. */
  readonly expireTimeMs: number
  /** Time from which the token is rejected: `expireTimeMs` plus the clock tolerance. */
  readonly endMs: number
  /** Fingerprint of the signing key. The token is valid only while the provider publishes that key. */
  readonly key: string
}

/** OpenID sign-in settings for the console and the CLI. None of them is secret. */
export interface SignIn {
  readonly issuer: string
  readonly clientId: string
  readonly scopes: readonly string[]
  readonly redirectUri?: string | undefined
  readonly parameters?: Readonly<Record<string, string>> | undefined
  /** Accepted audiences, from which the console determines whether the node would accept an ID token. */
  readonly audience: readonly string[]
  /** Provider origins that the console must be allowed to call. */
  readonly origins: readonly string[]
}

export interface ProviderState {
  readonly issuer: string
  readonly keys: number
  /** Start of the provider's outage in Unix milliseconds. Undefined while it is reachable. */
  readonly awaySinceMs: number | undefined
  /** Why the last fetch of signing keys failed; '' while the OpenID provider is reachable. */
  readonly reason: string
  /** Hash of the provider's authorisation settings, which should be equal on all nodes. */
  readonly digest: string
}

/** Read-only view of the OpenID providers for handlers. */
export interface ProvidersView {
  /** OpenID sign-in settings. Undefined if no provider has a `clientId`. */
  readonly signIn: SignIn | undefined
  states(): readonly ProviderState[]
  /** The accounts whose tokens this node has verified recently. */
  seen(): Iterable<Account>
}
