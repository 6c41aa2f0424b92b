/**
 * The token of a login while a command runs. It is renewed in the background from the middle of its life on. A renewal that
 * fails is no error yet: the cluster decides whether the old token still counts, and the failure explains its refusal.
 */
import { clearTimeout, setTimeout, sleep, wallMs } from '@millrace/record/real-timers'
import { describeError } from '../terminal/cli-error.ts'
import { commandLogins } from './command-logins.ts'
import type { StoredLogin, Tokens } from './login-file.ts'

/** How long a command waits for the provider while it has a token that holds. */
const PATIENCE_MS = 1_000
/** Timers stand still while the machine sleeps, so the clock is read again this often. */
const CHECK_EVERY_MS = 30_000
const RETRY_MIN_MS = 1_000
/** A cluster that refuses every token, as for a wrong audience, causes one renewal in this time. */
const REPLACE_EVERY_MS = 10_000

export class OpenLogin {
  readonly #file: string
  readonly #closing = new AbortController()
  #tokens: Tokens
  #renewal: Promise<void> | undefined
  #failure: { readonly reason: string; readonly retryTimeMs: number } | undefined
  #timer: NodeJS.Timeout | undefined
  #replacedMs = Number.NEGATIVE_INFINITY

  /** It is closed when the command ends. */
  constructor({ file, tokens }: StoredLogin) {
    this.#file = file
    this.#tokens = tokens
    commandLogins.add(this)
    this.#schedule()
  }

  /** Why the token has ended without a successor; undefined while it holds. */
  get problem(): string | undefined {
    return this.#hasEnded() ? this.#failure?.reason : undefined
  }

  /** The best access token that there is. Never rejects. @param refused one that a node has just refused */
  async token(refused?: string): Promise<string> {
    const isRefused = refused === this.#tokens.accessToken
    if (isRefused) this.#replace(refused)
    const hasStarted = this.#renewIfDue()
    if (isRefused || this.#hasEnded()) await this.#renewal
    else if (hasStarted) await this.#waitBriefly()
    return this.#tokens.accessToken
  }

  /** Waits for a renewal that the provider has got, so that its answer is stored. */
  async close(): Promise<void> {
    clearTimeout(this.#timer)
    this.#closing.abort()
    await this.#renewal
  }

  #hasEnded(): boolean {
    return wallMs() >= this.#tokens.endTimeMs
  }

  #dueTimeMs(): number {
    return this.#failure?.retryTimeMs ?? this.#tokens.renewTimeMs
  }

  /** @returns whether it has started a renewal */
  #renewIfDue(): boolean {
    return wallMs() >= this.#dueTimeMs() && this.#startRenewal()
  }

  #replace(refused: string): void {
    if (this.#tokens.refreshToken === undefined || wallMs() - this.#replacedMs < REPLACE_EVERY_MS) return
    if (this.#startRenewal(refused)) this.#replacedMs = wallMs()
  }

  /** @returns false if one is running, or the login is closed */
  #startRenewal(refused?: string): boolean {
    if (this.#renewal !== undefined || this.#closing.signal.aborted) return false
    this.#renewal = this.#renew(refused).finally(() => {
      this.#renewal = undefined
      this.#schedule()
    })
    return true
  }

  async #renew(refused: string | undefined): Promise<void> {
    try {
      // Most commands end without a renewal, and without the code for it.
      const { renewLogin } = await import('./renewal.ts')
      this.#tokens = await renewLogin(this.#file, this.#closing.signal, refused)
      this.#failure = undefined
    } catch (error) {
      const pauseMs = Math.max(RETRY_MIN_MS, (this.#tokens.endTimeMs - wallMs()) / 2)
      this.#failure = { reason: describeError(error), retryTimeMs: wallMs() + pauseMs }
    }
  }

  async #waitBriefly(): Promise<void> {
    const over = new AbortController()
    await Promise.race([this.#renewal, sleep(PATIENCE_MS, over.signal)])
    over.abort()
  }

  #schedule(): void {
    clearTimeout(this.#timer)
    if (this.#closing.signal.aborted) return
    const check = (): void => {
      if (!this.#renewIfDue() && this.#renewal === undefined) this.#schedule()
    }
    // A renewal that is due at the start is left to the first call, which waits for it.
    const delayMs = Math.max(RETRY_MIN_MS, Math.min(CHECK_EVERY_MS, this.#dueTimeMs() - wallMs()))
    this.#timer = setTimeout(check, delayMs).unref()
  }
}
