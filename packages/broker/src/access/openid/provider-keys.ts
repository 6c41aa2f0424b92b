/**
 * The signing keys of one provider, refreshed in the background. Only a valid response replaces them, so an outage does
 * not affect tokens with known keys.
 */
import { clearTimeout, performance, setTimeout, sleep, wallMs } from '@millrace/record/real-timers'
import type { Logger } from 'pino'
import type { Published } from './fetch-keys.ts'
import type { KeyCache } from './key-cache.ts'
import type { SigningKey } from './signing-key.ts'

export interface KeysOptions {
  readonly issuer: string
  readonly renewMs: number
  readonly fetch: (signal: AbortSignal) => Promise<Published>
  readonly kept: Pick<KeyCache, 'of' | 'keep'>
  readonly log: Pick<Logger, 'info' | 'warn'>
  readonly timing?: KeysTiming
}

export interface KeysTiming {
  /** Minimum interval between fetches of signing keys, however many tokens with unknown keys callers present. */
  readonly pauseMs: number
  readonly answerMs: number
  /** Interval between key fetches while the provider is unreachable. */
  readonly retryMs: number
  /** Interval between repeated log warnings about a provider outage. */
  readonly remindMs: number
}

const KEYS_TIMING: KeysTiming = { pauseMs: 1_000, answerMs: 5_000, retryMs: 10_000, remindMs: 600_000 }

export class ProviderKeys {
  readonly #options: KeysOptions
  readonly #timing: KeysTiming
  readonly #closed = new AbortController()
  #keys: readonly SigningKey[] = []
  #origins: readonly string[] = []
  #awaySinceMs: number | undefined
  #warned = { reason: '', atMs: 0 }
  /** The latest fetch of signing keys, and the one queued behind it. Neither rejects. */
  #current: Promise<void> = Promise.resolve()
  #next: Promise<void> | undefined
  #fetchedMs = Number.NEGATIVE_INFINITY
  #timer: NodeJS.Timeout | undefined
  /** Resolves when the first fetch of signing keys has succeeded or failed. */
  readonly started: Promise<void>

  constructor(options: KeysOptions) {
    this.#options = options
    this.#timing = options.timing ?? KEYS_TIMING
    this.started = this.refresh()
  }

  get keys(): readonly SigningKey[] {
    return this.#keys
  }

  get origins(): readonly string[] {
    return this.#origins
  }

  /** Start of the current run of failed fetches, in Unix milliseconds. Undefined if the last fetch succeeded. */
  get awaySinceMs(): number | undefined {
    return this.#awaySinceMs
  }

  /** Why the last fetch of signing keys failed; '' if it succeeded. */
  get reason(): string {
    return this.#warned.reason
  }

  /** Resolves after a fetch that started after this call, successful or not. Concurrent callers share that fetch. */
  refresh(): Promise<void> {
    this.#next ??= this.#current.then(async () => {
      const waitMs = this.#fetchedMs + this.#timing.pauseMs - performance.now()
      if (waitMs > 0) await sleep(waitMs, this.#closed.signal)
      this.#next = undefined
      this.#current = this.#fetch()
      return this.#current
    })
    return this.#next
  }

  /** Stops fetching and caching the OpenID provider's signing keys. */
  close(): void {
    this.#closed.abort()
    clearTimeout(this.#timer)
  }

  async #fetch(): Promise<void> {
    const { signal: closed } = this.#closed
    if (closed.aborted) return
    const { fetch, renewMs } = this.#options
    clearTimeout(this.#timer)
    this.#fetchedMs = performance.now()
    const late = new AbortController()
    const limit = setTimeout(() => late.abort(), this.#timing.answerMs)
    try {
      const published = await fetch(AbortSignal.any([closed, late.signal]))
      if (!closed.aborted) this.#take(published)
    } catch (error) {
      if (!closed.aborted) await this.#failed(error instanceof Error ? error.message : String(error))
    }
    clearTimeout(limit)
    if (closed.aborted) return
    const waitMs = this.#awaySinceMs === undefined ? renewMs : Math.min(renewMs, this.#timing.retryMs)
    this.#timer = setTimeout(() => void this.refresh(), waitMs)
  }

  #take({ keys, origins }: Published): void {
    const { issuer, kept, log } = this.#options
    if (this.#awaySinceMs !== undefined)
      log.info({ issuer, awaySince: new Date(this.#awaySinceMs).toISOString() }, 'the OpenID provider answers again')
    if (fingerprintsOf(keys) !== fingerprintsOf(this.#keys))
      log.info({ issuer, keys: keys.map(({ jwk }) => jwk.kid ?? '') }, 'the keys of the OpenID provider were fetched')
    this.#keys = keys
    this.#origins = origins
    this.#awaySinceMs = undefined
    this.#warned = { reason: '', atMs: 0 }
    kept.keep(issuer, keys)
  }

  async #failed(reason: string): Promise<void> {
    const { issuer, kept, log } = this.#options
    // Use the cached keys only after a failed fetch: the provider may have withdrawn some while this node was down.
    if (this.#keys.length === 0 && this.#awaySinceMs === undefined) this.#keys = await kept.of(issuer)
    this.#awaySinceMs ??= wallMs()
    const nowMs = performance.now()
    if (reason === this.#warned.reason && nowMs - this.#warned.atMs < this.#timing.remindMs) return
    this.#warned = { reason, atMs: nowMs }
    const effect =
      this.#keys.length > 0 ? 'tokens with known keys stay valid' : 'its tokens are refused until it answers'
    const awaySince = new Date(this.#awaySinceMs).toISOString()
    log.warn({ issuer, awaySince, reason }, `the OpenID provider is away: ${effect}`)
  }
}

function fingerprintsOf(keys: readonly SigningKey[]): string {
  return keys
    .map(({ fingerprint }) => fingerprint)
    .sort()
    .join()
}
