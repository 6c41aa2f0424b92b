/** What the rest of a node knows of OpenID providers. The published types name these, so they work without those of Node. */
import type { GrantInfo, IdentityInfo } from '@millrace/topics'

/** The bearer of a verified token of a provider. Two tokens of one account may differ in all but name and limits. */
export interface Account {
  readonly type: 'account'
  /** `ISSUER#SUB`, with the value of `subjectClaim` as SUB. */
  readonly name: string
  readonly issuer: string
  /** For people to read, and never for decisions: its owner may be able to change it. '': the token has none. */
  readonly username: string
  /** Empty if the token matches no line. */
  readonly grants: readonly GrantInfo[]
  /** Without grants: what the token has in the claims that the lines ask about. Otherwise ''. */
  readonly mismatch: string
  readonly limits: IdentityInfo['limits']
  /** The claim `exp`, in milliseconds since 1970. */
  readonly expireTimeMs: number
  /** From which on the token is refused: later than `expireTimeMs` by the tolerance for clocks. */
  readonly endMs: number
  /** The `fingerprint` of the key that signed it. The token counts while the provider publishes that key. */
  readonly key: string
}

/** Where people sign in. All of it is public. */
export interface SignIn {
  readonly issuer: string
  readonly clientId: string
  readonly scopes: readonly string[]
  readonly redirectUri?: string | undefined
  readonly parameters?: Readonly<Record<string, string>> | undefined
  /** Tells the console whether an ID token would count here. */
  readonly audience: readonly string[]
  /** Those that the console has to call. */
  readonly origins: readonly string[]
}

export interface ProviderState {
  readonly issuer: string
  readonly keys: number
  /** Milliseconds since 1970; undefined: it answers. */
  readonly awaySinceMs: number | undefined
  /** Why it is away; '' while it answers. */
  readonly reason: string
  /** Of the settings that decide who may do what. All nodes should have the same. */
  readonly digest: string
}

/** What handlers see of the providers. */
export interface ProvidersView {
  /** Undefined where no provider has a `clientId`. */
  readonly signIn: SignIn | undefined
  states(): readonly ProviderState[]
  /** The bearers of the tokens that this node has verified last. */
  seen(): Iterable<Account>
}
