/** Errors for unauthenticated and unauthorised callers. Each states a remedy, and none contains a token. Pure. */
import { withoutTokens } from '@millrace/credentials'
import { Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { Identities, IdentityInfo, RevokedAccount } from '@millrace/topics'
import type { Caller, SignedCaller, UnknownCaller } from './caller.ts'
import type { Account } from './openid/account.ts'
import { ANY, described, nameOf, type Target } from './permissions.ts'

/** Error text for a cluster without identities. A new cluster gets its first administrator once all its nodes run. */
export const NO_IDENTITIES =
  'the cluster has no identities yet: a new one has its first administrator within seconds. If there is none, make one with the certificate of a node: millrace tokens create NAME --admin'

export function outOfTouch(nodeId: number): string {
  return `node ${nodeId} has lost touch with the leader of the catalogue, and cannot check permissions: try again, or use another node`
}

/** @param canSignIn whether interactive OpenID login is configured */
export function unknownCaller({ reason, isAttempt, isUndecided }: UnknownCaller, canSignIn: boolean): MillraceError {
  if (isUndecided === true) return new MillraceError('NO_LEADER', reason)
  return new MillraceError('UNAUTHENTICATED', canSignIn && !isAttempt ? `${reason}, or run millrace login` : reason)
}

export function unknownIdentity(caller: Caller, identities: Identities): string {
  if (caller.type === 'signed') return notSignedBy(caller.signer)
  if (caller.type === 'token' && caller.lacksPrefix === true)
    return 'the token is not valid: tokens begin with millrace_, and this does not. If it is the name of a file, give the text in that file; the command takes --token @FILE. A token of an OpenID provider must be a JWT'
  if (caller.type !== 'certificate')
    return 'the token is not valid: it is mistyped, was revoked, or belongs to another cluster. An administrator makes a new one with millrace tokens create'
  const { name } = caller
  const identity = identities.named(name)
  if (identity !== undefined)
    return `identity ${name} ${identity.signerKey === undefined ? 'has a token' : 'is a signer'}: it cannot use a client certificate`
  return `the client certificate is that of ${JSON.stringify(name)}, which is no identity of this cluster: add it with millrace tokens create ${name} --certificate`
}

export function ended({ name, usesCertificate, signerKey, expireTimeMs = 0 }: IdentityInfo): MillraceError {
  const what = usesCertificate || signerKey !== undefined ? `identity ${name}` : `the token of ${name}`
  const end = new Date(expireTimeMs).toISOString()
  const message = `${what} ended at ${end}: an administrator makes a new one with millrace tokens create`
  return new MillraceError('UNAUTHENTICATED', message, { details: { identity: name, expireTime: expireTimeMs } })
}

export function denied(who: string, need: Permission, target: Target): MillraceError {
  const permission = nameOf(need)
  const { topic, group } = target
  // Only CONSUME can be granted per consumer group.
  const ofGroup = need === Permission.CONSUME && group !== '' && group !== ANY
  const names = ofGroup ? `${topic === ANY ? 'TOPIC' : topic}/${group}` : topic
  const example = group === '' ? `read:${topic}` : `consume:${topic}/${group}`
  const other = need === Permission.KNOW_TOPIC ? `: it needs any permission for it, such as ${example}` : ''
  const grant = permission === '' ? other : `: it needs ${permission}${names === '' ? '' : `:${names}`}`
  const ofStream = target.stream === undefined ? '' : ', or a permission stream:TOPIC/PREFIX/* that includes it'
  const details = {
    ...(permission !== '' && { permission }),
    ...(topic !== '' && topic !== ANY && { topic }),
    ...(group !== '' && group !== ANY && { group }),
  }
  return new MillraceError(
    'PERMISSION_DENIED',
    withoutTokens(`${who} may not ${described(need, target)}${grant}${ofStream}`),
    { details },
  )
}

export function signedTokenExpired({ endMs }: SignedCaller): MillraceError {
  const message = `the signed token expired at ${new Date(endMs).toISOString()}: get a new one from the application that signed it`
  return new MillraceError('UNAUTHENTICATED', message, { details: { expireTime: endMs } })
}

export function invalidSignedToken(problem: string): string {
  return withoutTokens(`the signed token is not valid: ${problem}`)
}

/** Uses one message for all causes, so that unauthenticated callers cannot discover which signers exist. */
function notSignedBy(signer: string): string {
  const causes = 'there is no such signer, it was revoked, or it has another key'
  return invalidSignedToken(`signer ${JSON.stringify(signer)} did not sign it: ${causes}. See millrace tokens list`)
}

export function outOfScope({ topic, prefix, allow }: SignedCaller, need: Permission, target: Target): MillraceError {
  const scope = `it is only for ${allow === 'read' ? 'reading' : 'reading and writing'} the streams at ${prefix} of topic ${topic}`
  const message = `the signed token may not ${described(need, target)}: ${scope}`
  return new MillraceError('PERMISSION_DENIED', withoutTokens(message))
}

/** Formats an account with its user name, because people rarely know their `sub` claim. */
export function shownAccount({ name, username }: Account): string {
  return username === '' ? name : `${name} (${username})`
}

export function accountTokenExpired({ expireTimeMs }: Account, nowMs: number): MillraceError {
  const [end, now] = [expireTimeMs, nowMs].map(timeMs => new Date(timeMs).toISOString())
  const message = `the token expired at ${end}, and it is ${now} on this node: get a new one from the provider. If it is new, compare the clocks`
  return new MillraceError('UNAUTHENTICATED', message, { details: { expireTime: expireTimeMs } })
}

export function keyWithdrawn({ issuer }: Account): MillraceError {
  return new MillraceError('UNAUTHENTICATED', `${issuer} has withdrawn the key that signed the token: get a new token`)
}

export function accountRevoked({ name, revokeTimeMs }: RevokedAccount): MillraceError {
  const since = new Date(revokeTimeMs).toISOString()
  const message = `account ${name} was revoked at ${since}: an administrator lets it in again with millrace tokens readmit`
  return new MillraceError('UNAUTHENTICATED', message, { details: { identity: name } })
}

export function matchesNoLine(account: Account): MillraceError {
  const message = `${shownAccount(account)} may do nothing, since its token matches no line of the permissions in auth.openid: ${account.mismatch}`
  return new MillraceError('PERMISSION_DENIED', withoutTokens(message), { details: { identity: account.name } })
}
