/** The identities of the cluster: looked up for every request, and changed by operators through the catalogue's leader. */
import { MillraceError } from '@millrace/record'
import { parseAccountName, type RevokedAccount } from '../base/account-name.ts'
import {
  type CreateIdentity,
  checkIdentityName,
  checkNewIdentity,
  type IdentityInfo,
  type NewIdentity,
} from '../base/identity-info.ts'
import type { CatalogueMachine } from './catalogue-machine.ts'
import type { CatalogueProposals } from './catalogue-proposals.ts'

/**
 * Methods that change something work on the catalogue's leader; on other nodes they throw NOT_LEADER or NO_LEADER. The
 * others answer from this node's replica of the catalogue.
 */
export interface Identities {
  /**
   * @throws MillraceError INVALID_ARGUMENT naming the rule, also for a name or token that is taken; UNSUPPORTED naming
   *   the nodes to upgrade; LEADERSHIP_LOST
   */
  create(request: CreateIdentity): Promise<IdentityInfo>
  /** @throws MillraceError INVALID_ARGUMENT if no identity has this name; UNSUPPORTED, LEADERSHIP_LOST */
  revoke(name: string): Promise<void>
  /**
   * Locks an account out until it is readmitted. Idempotent.
   *
   * @param name `ISSUER#SUB`
   * @throws MillraceError INVALID_ARGUMENT naming the rule or the limit; UNSUPPORTED, CHANGE_IN_PROGRESS,
   * LEADERSHIP_LOST
   */
  revokeAccount(name: string): Promise<void>
  /**
   * @throws MillraceError INVALID_ARGUMENT if the account is not revoked; UNSUPPORTED, CHANGE_IN_PROGRESS,
   * LEADERSHIP_LOST
   */
  readmitAccount(name: string): Promise<void>
  /** @throws MillraceError UNSUPPORTED, CHANGE_IN_PROGRESS while the cluster cannot store which accounts are revoked */
  assertAccountsSupported(): void
  /**
   * @throws MillraceError UNSUPPORTED, CHANGE_IN_PROGRESS while the feature level is too low for a field of the
   * identity
   */
  assertSupported(identity: NewIdentity): void
  /** @throws MillraceError UNSUPPORTED, CHANGE_IN_PROGRESS while the feature level is too low to record identity use */
  assertUsesSupported(): void
  /**
   * Records that the identities were used on `day`, unless that is already recorded.
   *
   * @param day days since 1970 (UTC)
   * @throws MillraceError UNSUPPORTED, CHANGE_IN_PROGRESS, LEADERSHIP_LOST
   */
  noteUses(day: number, ids: readonly number[]): Promise<void>
  /** When the tracking of identity use began, in milliseconds since 1970. Undefined until then. */
  usesSinceMs(): number | undefined
  /** @param hashHex SHA-256 of the token, in lower-case hexadecimal digits */
  withToken(hashHex: string): IdentityInfo | undefined
  /**
   * @param name common name of a verified client certificate
   * @returns undefined unless the identity exists and uses a certificate
   */
  withCertificate(name: string): IdentityInfo | undefined
  named(name: string): IdentityInfo | undefined
  isEmpty(): boolean
  /** The identities, sorted by name. */
  list(): readonly IdentityInfo[]
  /** Undefined unless the account is revoked. Called for every message, so it is a single map lookup. */
  revokedAccount(name: string): RevokedAccount | undefined
  /** The revoked accounts, sorted by name. */
  revokedAccounts(): readonly RevokedAccount[]
}

/** @param nowMs wall clock, used to validate the expiry time of new identities */
export function clusterIdentities(
  machine: Pick<CatalogueMachine, 'state'>,
  proposals: CatalogueProposals,
  nowMs: () => number,
): Identities {
  const changeAccount = async (type: 'revokeAccount' | 'readmitAccount', name: string): Promise<void> => {
    proposals.mustLead()
    parseAccountName(name)
    await proposals.propose({ type, name })
  }
  return {
    assertSupported: identity =>
      proposals.assertSupported({ type: 'createIdentity', identity, tokenHash: '', onlyFirst: false }),
    assertUsesSupported: () => proposals.assertSupported({ type: 'noteUses', day: 0, identities: [] }),
    assertAccountsSupported: () => proposals.assertSupported({ type: 'revokeAccount', name: '' }),
    async create(request) {
      proposals.mustLead()
      checkNewIdentity(request, nowMs())
      const { identity, onlyFirst } = request
      const tokenHash = Buffer.from(request.tokenHash).toString('hex')
      const result = await proposals.propose({ type: 'createIdentity', identity, tokenHash, onlyFirst })
      if (result.type === 'identity') return result.identity
      throw new MillraceError('INTERNAL', `creating identity ${identity.name} was answered with ${result.type}`)
    },
    async revoke(name) {
      proposals.mustLead()
      checkIdentityName(name)
      await proposals.propose({ type: 'revokeIdentity', name })
    },
    revokeAccount: name => changeAccount('revokeAccount', name),
    readmitAccount: name => changeAccount('readmitAccount', name),
    async noteUses(day, ids) {
      proposals.mustLead()
      const news = machine.state.identities.unusedOn(day, ids)
      if (news.length > 0) await proposals.propose({ type: 'noteUses', day, identities: news })
    },
    usesSinceMs: () => machine.state.identities.usesSinceMs,
    isEmpty: () => machine.state.identities.isEmpty,
    withToken: hashHex => machine.state.identities.withTokenHash(hashHex),
    withCertificate(name) {
      const identity = machine.state.identities.named(name)
      return identity?.usesCertificate === true ? identity : undefined
    },
    named: name => machine.state.identities.named(name),
    list: () => machine.state.identities.list(),
    revokedAccount: name => machine.state.identities.revokedAccount(name),
    revokedAccounts: () => machine.state.identities.revokedAccounts(),
  }
}
