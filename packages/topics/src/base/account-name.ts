/**
 * Names of accounts, which are identities of an OpenID provider: `ISSUER#SUB`. Issuers and the names of other identities have
 * no `#`, so a name says what it stands for.
 *
 * Every account that a node accepts must have a name that passes these rules: otherwise it could not be revoked.
 */
import { MillraceError } from '@millrace/record'

/** An account that is refused, whatever token it has. */
export interface RevokedAccount {
  /** The account name, `ISSUER#SUB`. */
  readonly name: string
  /** When the account was revoked, in milliseconds since 1970. */
  readonly revokeTimeMs: number
}

/** Rejects lone surrogates: they have no UTF-8 encoding, so the catalogue would store a different name. */
const SUBJECT = /^[^\p{Cc}\p{Cs}]{1,255}$/u
const ISSUER = /^[^#\p{Cc}\p{Cs}]{1,255}$/u

/** The rule of {@link isSubject}, as error messages state it. */
export const SUBJECT_RULE = '1 to 255 characters, and no control characters'
/** The rule of {@link isIssuer}, as error messages state it. */
export const ISSUER_RULE = '1 to 255 characters, and neither # nor control characters'

/** Whether a token's `sub` claim is valid in an account name. */
export function isSubject(value: unknown): value is string {
  return typeof value === 'string' && SUBJECT.test(value)
}

/** Whether an issuer is valid in an account name. */
export function isIssuer(issuer: string): boolean {
  return ISSUER.test(issuer)
}

/** Builds an account name. The arguments must have passed {@link isIssuer} and {@link isSubject}. */
export function accountName(issuer: string, subject: string): string {
  return `${issuer}#${subject}`
}

/** Whether an identity name has the `#` that marks an OpenID account. Does not validate the name. */
export function isAccountName(name: string): boolean {
  return name.includes('#')
}

/** @throws MillraceError INVALID_ARGUMENT. The message omits the name, which may be a token passed by mistake */
export function parseAccountName(name: string): { readonly issuer: string; readonly subject: string } {
  if (!isAccountName(name))
    throw invalid('must be ISSUER#SUB: the claims iss and sub of its tokens, with # between them')
  const at = name.indexOf('#')
  const issuer = name.slice(0, at)
  const subject = name.slice(at + 1)
  if (!isIssuer(issuer)) throw invalid(`ISSUER in ISSUER#SUB must have ${ISSUER_RULE}`)
  if (!isSubject(subject)) throw invalid(`SUB in ISSUER#SUB must have ${SUBJECT_RULE}`)
  return { issuer, subject }
}

function invalid(rule: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', `name of the account: ${rule}`)
}
