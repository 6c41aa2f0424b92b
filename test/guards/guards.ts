/** The checks that keep the wrong accounts out, each with an edit that removes it, and the tests that must notice. */
import type { Mutant } from '../simulation/mutants/mutant.ts'

export interface Guard extends Pick<Mutant, 'name' | 'edits'> {
  /** Path below packages/broker/src. */
  readonly tests: string
}

function guard(name: string, file: string, from: string, to: string, tests: string): Guard {
  return { name, edits: [{ file: `broker/${file}`, from, to }], tests }
}

const TOKENS = 'scenarios/accounts/tokens.test.ts'
const OPEN_CALLS = 'scenarios/accounts/open-calls.test.ts'
const IDENTITIES = 'scenarios/accounts/identities.test.ts'
const CHECKS = 'access/openid/token-checks.ts'
const CONTROL = 'access/access-control.ts'

export const GUARDS: readonly Guard[] = [
  guard(
    'signature',
    'access/openid/providers.ts',
    'if (await key.hasSigned(token, header)) return key',
    'return key',
    TOKENS,
  ),
  guard('audience', CHECKS, ' ?? audienceProblem(provider, claims)', '', TOKENS),
  guard('id-token', CHECKS, 'useProblem(claims) ?? ', '', TOKENS),
  guard('beginning', CHECKS, 'earlyMs > clockToleranceMs', 'false', TOKENS),
  guard('clock-behind', CHECKS, 'expireTimeMs + clockToleranceMs', 'expireTimeMs', TOKENS),
  guard('token-in-url', CONTROL, 'isInUrl ? undefined : ', '', TOKENS),
  guard('no-line', CONTROL, 'account.grants.length === 0 ?', 'false ?', TOKENS),
  guard('end', CONTROL, "caller.type === 'account' && hasExpired(caller)", 'false', OPEN_CALLS),
  guard('withdrawn-key', CONTROL, 'providers?.hasKeyOf(account) !== true', 'false', OPEN_CALLS),
  guard('permission', CONTROL, '!isGranted(account.grants, need, target)', 'false', IDENTITIES),
  guard('revocation', CONTROL, 'identities.revokedAccount(account.name)', 'undefined', IDENTITIES),
  guard(
    'all-claims',
    'access/openid/claim-grants.ts',
    '.every(fits)',
    '.some(fits)',
    'access/openid/claim-grants.test.ts',
  ),
  guard(
    'keys-by-tls',
    'access/openid/fetch-keys.ts',
    'isWeaker && !plaintext',
    'false',
    'access/openid/fetch-keys.test.ts',
  ),
  guard('weak-key', 'access/openid/signing-key.ts', 'bits < RSA_BITS_MIN', 'false', 'access/openid/fetch-keys.test.ts'),
]
