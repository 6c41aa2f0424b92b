/** Creates, lists and revokes identities; revokes and readmits accounts. */
import type {
  AccessService,
  CreateIdentityRequest,
  ReadmitAccountRequest,
  RevokeIdentityRequest,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { identityMessage, isAccountName, type NewIdentity, newIdentityOf, parseAccountName } from '@millrace/topics'
import { isLoopbackHost } from '../../base/config/address.ts'
import { catchUp } from '../catalogue/topic-lookup.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import type { HandledCall, Handler } from '../cluster/node-call.ts'
import { accountHints } from './seen-accounts.ts'

type Calls = typeof AccessService.method

export const createIdentity: Handler<Calls['createIdentity']> = async ({ topics }, request) => {
  const { tokenHash, onlyFirst } = request
  const created = await topics.identities.create({ identity: wantedIdentity(request), tokenHash, onlyFirst })
  return { identity: identityMessage(created) }
}

/** Checks a new identity before forwarding: an older leader would ignore unknown restrictions and grant too much. */
export function checkNewIdentity(context: BrokerContext, request: CreateIdentityRequest, call: HandledCall): void {
  checkOrigin(context, call)
  context.topics.identities.assertSupported(wantedIdentity(request))
}

function wantedIdentity({ identity }: CreateIdentityRequest): NewIdentity {
  if (identity === undefined) throw new MillraceError('INVALID_ARGUMENT', 'identity: is missing')
  return newIdentityOf(identity)
}

export const listIdentities: Handler<Calls['listIdentities']> = async (context, _, { deadline }) => {
  await catchUp(context, deadline)
  const { identities } = context.topics
  const usesSinceMs = identities.usesSinceMs()
  const hintFor = accountHints(context.providers?.seen() ?? [])
  return {
    identities: identities.list().map(identityMessage),
    ...(usesSinceMs !== undefined && { usesSinceTime: BigInt(usesSinceMs) }),
    revokedAccounts: identities
      .revokedAccounts()
      .map(({ name, revokeTimeMs }) => ({ name, revokeTime: BigInt(revokeTimeMs), ...hintFor(name) })),
    issuers: issuersOf(context),
  }
}

function issuersOf({ providers }: BrokerContext): string[] {
  return providers?.states().map(({ issuer }) => issuer) ?? []
}

export const revokeIdentity: Handler<Calls['revokeIdentity']> = async ({ topics }, { name }) => {
  if (isAccountName(name)) await topics.identities.revokeAccount(name)
  else await topics.identities.revoke(name)
  return {}
}

/**
 * Checks a revocation before forwarding: an older leader would misreport an account name as an invalid identity name.
 */
export function checkRevocation(context: BrokerContext, { name }: RevokeIdentityRequest, call: HandledCall): void {
  checkOrigin(context, call)
  if (!isAccountName(name)) return
  const { issuer } = parseAccountName(name)
  // Only the receiving node checks the issuer: during a rolling configuration change, the leader may not know the
  // provider yet.
  if (!call.forwarded) checkIssuer(context, issuer)
  context.topics.identities.assertAccountsSupported()
}

/** Rejects an unknown issuer. A revocation with a mistyped issuer would otherwise succeed and lock nobody out. */
function checkIssuer(context: BrokerContext, issuer: string): void {
  const { nodeId } = context
  const issuers = issuersOf(context)
  if (issuers.includes(issuer)) return
  const problem =
    issuers.length === 0
      ? `node ${nodeId} has no setting auth.openid, so it accepts no accounts`
      : `its ISSUER is not in auth.openid of node ${nodeId}: must be exactly ${issuers.join(' or ')}`
  throw new MillraceError('INVALID_ARGUMENT', `the account is not revoked: ${problem}`)
}

export const readmitAccount: Handler<Calls['readmitAccount']> = async ({ topics }, { name }) => {
  await topics.identities.readmitAccount(name)
  return {}
}

/**
 * Checks a request to readmit a revoked account. Any issuer is allowed, so that a former provider's accounts can be
 * removed from the revocation list.
 */
export function checkReadmission(context: BrokerContext, _request: ReadmitAccountRequest, call: HandledCall): void {
  checkOrigin(context, call)
  context.topics.identities.assertAccountsSupported()
}

/** Records in the catalogue the day on which identities were used. */
export const noteUses: Handler<Calls['noteUses']> = async ({ topics }, { day, identities }) => {
  await topics.identities.noteUses(day, identities.map(Number))
  return {}
}

/**
 * While authentication is off, only loopback callers and forwarding nodes may change identities. Otherwise anybody
 * could create an identity that becomes valid once authentication is enabled.
 */
function checkOrigin({ nodeId }: BrokerContext, { access }: HandledCall): void {
  if (access === undefined) return
  const { caller, address } = access
  if (caller.type !== 'anyone' || caller.isNode || isLoopbackHost(address)) return
  throw new MillraceError(
    'PERMISSION_DENIED',
    `node ${nodeId}: as long as auth.enabled is off, identities are changed on the machine of a node only, at its loopback address`,
  )
}
