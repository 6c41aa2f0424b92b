/**
 * A node's OpenID providers, which map tokens to accounts.
 *
 * The token cache records only which key signed which claims, and that never changes. `AccessControl` checks expiry,
 * key withdrawal and revocation on each use.
 */
import { hash } from 'node:crypto'
import { performance, wallMs } from '@millrace/record/real-timers'
import type { NotesFile } from '@millrace/topics'
import type { Logger } from 'pino'
import type { ProviderConfig } from '../../base/config/node-config.ts'
import { isExposed } from '../../base/config/openid-settings.ts'
import { type DecodedJwt, decodedJwt, JWT_CHARS_MAX } from '../../base/support/jwt.ts'
import { StartError } from '../../base/support/start-error.ts'
import { within } from '../../base/support/timing.ts'
import { VerifiedTokens } from '../../base/support/verified-tokens.ts'
import type { Account, ProviderState, ProvidersView, SignIn } from './account.ts'
import { fetchKeys, trustOf } from './fetch-keys.ts'
import { KeyCache } from './key-cache.ts'
import { ProviderKeys } from './provider-keys.ts'
import type { SigningKey } from './signing-key.ts'
import { accountOf, headerProblem, shown } from './token-checks.ts'

/** A failed token verification. `undecided` means that the token may be valid, but its key cannot be fetched now. */
export interface NoAccount {
  readonly type: 'invalid' | 'undecided'
  readonly reason: string
}

interface Provider {
  readonly config: ProviderConfig
  readonly keys: ProviderKeys
  /** Number of calls waiting for the provider's signing keys to be fetched. */
  waiting: number
}

type Log = Pick<Logger, 'info' | 'warn'>

/**
 * Maximum calls waiting for one provider's keys. Further ones are rejected, since each uses memory even after its
 * caller disconnects.
 */
const WAITING_MAX = 512
/**
 * Total time that a call waits for an OpenID provider's signing keys; the fetch continues afterwards. Longer than the
 * minimum fetch interval, and well below the SDK's 3 s timeout, which would make this node look down.
 */
const WAIT_MS = 2_000

export class Providers implements ProvidersView {
  /** Providers by issuer. */
  readonly #providers = new Map<string, Provider>()
  readonly #verified = new VerifiedTokens<Account>()
  readonly #kept: KeyCache

  /**
   * Begins to fetch keys, and does not wait for them.
   *
   * @returns undefined where there is no provider
   * @throws StartError CONFIG_INVALID for a `ca` that cannot be used
   */
  static open(configs: readonly ProviderConfig[], file: NotesFile, log: Log): Providers | undefined {
    try {
      for (const config of configs) trustOf(config)
    } catch (error) {
      throw new StartError('CONFIG_INVALID', error instanceof Error ? error.message : String(error))
    }
    return configs.length === 0 ? undefined : new Providers(configs, file, log)
  }

  private constructor(configs: readonly ProviderConfig[], file: NotesFile, log: Log) {
    const kept = new KeyCache(file, log)
    this.#kept = kept
    for (const config of configs) {
      const { issuer, keysUrl = issuer, renewKeysMs: renewMs } = config
      if (isExposed(keysUrl))
        log.warn({ issuer }, 'keys are fetched without TLS: an attacker on the network can sign in as anybody')
      const keys = new ProviderKeys({ issuer, renewMs, fetch: signal => fetchKeys(config, signal), kept, log })
      this.#providers.set(issuer, { config, keys, waiting: 0 })
    }
  }

  /** Returns the cached account of a verified token, if its signing key is still published. */
  known(token: string): Account | undefined {
    const account = this.#verified.get(token)
    return account !== undefined && this.hasKeyOf(account) ? account : undefined
  }

  hasKeyOf({ issuer, key }: Account): boolean {
    return this.#providers.get(issuer)?.keys.keys.some(({ fingerprint }) => fingerprint === key) === true
  }

  /** Verifies a token's signature and claims. An expired token still yields its account. */
  async verify(token: string): Promise<Account | NoAccount> {
    if (token.length > JWT_CHARS_MAX) return invalid(`it is longer than ${JWT_CHARS_MAX} characters`)
    const jwt = decodedJwt(token)
    if (jwt === undefined) return invalid('it cannot be decoded: a part may be missing')
    const { header, claims } = jwt
    const provider = typeof claims.iss === 'string' ? this.#providers.get(claims.iss) : undefined
    if (provider === undefined) {
      const issuers = [...this.#providers.keys()].map(shown).join(' or ')
      return invalid(`its issuer (iss) is ${shown(claims.iss)}, and must be ${issuers} (auth.openid)`)
    }
    const problem = headerProblem(header)
    if (problem !== undefined) return invalid(problem)
    const key = await keyOf(provider, token, header)
    if ('reason' in key) return key
    const account = accountOf(provider.config, claims, key.fingerprint, wallMs())
    if (typeof account === 'string') return invalid(account)
    this.#verified.set(token, account)
    return account
  }

  seen(): Iterable<Account> {
    return this.#verified.values()
  }

  get signIn(): SignIn | undefined {
    for (const { config, keys } of this.#providers.values()) {
      const { issuer, clientId, scopes, redirectUri, parameters, audience } = config
      if (clientId === undefined) continue
      // Drop origins with characters that could break out of the console's Content Security Policy.
      const origins = [new URL(issuer).origin, ...keys.origins].filter(origin => /^[\w.:/[\]-]+$/.test(origin))
      return { issuer, clientId, scopes, redirectUri, parameters, audience, origins: [...new Set(origins)] }
    }
    return undefined
  }

  states(): readonly ProviderState[] {
    return [...this.#providers.values()].map(({ config, keys }) => ({
      issuer: config.issuer,
      keys: keys.keys.length,
      awaySinceMs: keys.awaySinceMs,
      reason: keys.reason,
      digest: digestOf(config),
    }))
  }

  /** Stops fetching OpenID signing keys. Resolves when pending writes to the key cache have finished. */
  close(): Promise<void> {
    for (const { keys } of this.#providers.values()) keys.close()
    return this.#kept.settled()
  }
}

/**
 * Hashes the authorisation settings. Newer settings are included only if set, so that the digest matches older nodes'
 * digests.
 */
function digestOf({ audience, permissions, audienceClaim, subjectClaim }: ProviderConfig): string {
  const claims = (audienceClaim ?? subjectClaim) === undefined ? [] : [audienceClaim, subjectClaim]
  return hash('sha256', JSON.stringify([audience, permissions, ...claims])).slice(0, 12)
}

/**
 * Finds the key that signed a token. If none matches, refetches the keys: the provider may have rotated one, even under
 * the same `kid`.
 */
async function keyOf(provider: Provider, token: string, header: DecodedJwt['header']): Promise<SigningKey | NoAccount> {
  const { config, keys } = provider
  const { issuer } = config
  const deadlineMs = performance.now() + WAIT_MS
  if (keys.keys.length === 0) await waitFor(provider, keys.started, deadlineMs)
  const known = await signerIn(keys.keys, token, header)
  if (known !== undefined) return known
  const fetched = await waitFor(provider, keys.refresh(), deadlineMs)
  if (fetched === 'crowded') {
    const reason = `this node does not know the key of the token, and ${WAITING_MAX} calls wait for the keys of ${issuer} already: try again`
    return { type: 'undecided', reason }
  }
  const renewed = await signerIn(keys.keys, token, header)
  if (renewed !== undefined) return renewed
  const { kid } = header
  const { awaySinceMs } = keys
  // If the key fetch is merely slow, do not declare the token invalid: the provider may be about to send a new key with
  // the token's key id.
  const isSlow = fetched === 'late' && awaySinceMs === undefined
  if (!isSlow && kid !== undefined && keys.keys.some(({ jwk }) => jwk.kid === kid))
    return invalid(`its signature does not fit key ${shown(kid)} of ${issuer}: the token was changed, or the key was`)
  if (fetched === 'ended' && awaySinceMs === undefined)
    return invalid(`no key of ${issuer} signed it: its key (kid) is ${shown(kid)}, which is unknown or was withdrawn`)
  const cause =
    awaySinceMs === undefined
      ? `still waits for the keys of ${issuer}`
      : `gets no keys from ${issuer} since ${new Date(awaySinceMs).toISOString()}: its log says why`
  const reason = `this node does not know the key of the token, and ${cause}. Try again, or use another node`
  return { type: 'undecided', reason }
}

async function waitFor(
  provider: Provider,
  fetch: Promise<void>,
  deadlineMs: number,
): Promise<'ended' | 'late' | 'crowded'> {
  if (provider.waiting >= WAITING_MAX) return 'crowded'
  provider.waiting++
  const hasEnded = await within(Math.max(0, deadlineMs - performance.now()), fetch)
  provider.waiting--
  return hasEnded ? 'ended' : 'late'
}

async function signerIn(
  keys: readonly SigningKey[],
  token: string,
  header: DecodedJwt['header'],
): Promise<SigningKey | undefined> {
  for (const key of keys) if (await key.hasSigned(token, header)) return key
  return undefined
}

function invalid(problem: string): NoAccount {
  return { type: 'invalid', reason: `the token is not valid: ${problem}` }
}
