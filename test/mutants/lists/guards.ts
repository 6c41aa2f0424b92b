/** Each of these mutants removes a check that keeps the wrong accounts out. */
import type { Mutant } from './mutant.ts'

/** `file` is below packages/broker/src/access, and `tests` below packages/broker/src. */
function guard(name: string, file: string, from: string, to: string, tests: string, title: string): Mutant {
  const edits = [{ file: `broker/access/${file}`, from, to }] as const
  return { name: `guard-${name}`, description: 'a check of tokens is missing', edits, test: [`broker/${tests}`, title] }
}

const TOKENS = 'scenarios/accounts/tokens.test.ts'
const OPEN_CALLS = 'scenarios/accounts/open-calls.test.ts'
const IDENTITIES = 'scenarios/accounts/identities.test.ts'
const CLAIMS = 'access/openid/claim-grants.test.ts'
const KEYS = 'access/openid/fetch-keys.test.ts'
const CHECKS = 'openid/token-checks.ts'
const CONTROL = 'access-control.ts'

export const GUARDS: readonly Mutant[] = [
  guard('signature', 'openid/providers.ts', 'await key.hasSigned(token, header)', 'true', TOKENS, 'signed it as it is'),
  guard('audience', CHECKS, ' ?? audienceProblem(provider, claims)', '', TOKENS, 'is refused'),
  guard('id-token', CHECKS, 'useProblem(claims) ?? ', '', TOKENS, 'is refused'),
  guard('beginning', CHECKS, 'earlyMs > clockToleranceMs', 'false', TOKENS, 'points to the clocks'),
  guard('clock-behind', CHECKS, 'expireTimeMs + clockToleranceMs', 'expireTimeMs', TOKENS, 'a token of a minute'),
  guard('token-in-url', CONTROL, 'isInUrl ? undefined : ', '', TOKENS, 'does not count in a URL'),
  guard('no-line', CONTROL, 'account.grants.length === 0 ?', 'false ?', TOKENS, 'matches no line'),
  guard('end', CONTROL, "caller.type === 'account' && hasExpired(caller)", 'false', OPEN_CALLS, 'after the end of'),
  guard('withdrawn-key', CONTROL, 'providers?.hasKeyOf(account) !== true', 'false', OPEN_CALLS, 'is withdrawn'),
  guard('permission', CONTROL, '!isGranted(account.grants, need, target)', 'false', IDENTITIES, 'of its own claims'),
  guard('revocation', CONTROL, 'identities.revokedAccount(account.name)', 'undefined', IDENTITIES, 'a revoked account'),
  guard('all-claims', 'openid/claim-grants.ts', '.every(fits)', '.some(fits)', CLAIMS, 'and a token with'),
  guard('keys-by-tls', 'openid/fetch-keys.ts', 'isWeaker && !plaintext', 'false', KEYS, 'from TLS to plain HTTP'),
  guard('weak-key', 'openid/signing-key.ts', 'bits < RSA_BITS_MIN', 'false', KEYS, 'must not verify'),
]
