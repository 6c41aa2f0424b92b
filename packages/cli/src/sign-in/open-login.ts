/**
 * Supplies a login's access token while a command runs, and refreshes it in the background after half its lifetime. A
 * failed refresh is not an error by itself; it is reported if the command fails with the expired token.
 */
import { clearTimeout, setTimeout, sleep, wallMs } from '@millrace/record/real-timers'
import { describeError } from '../terminal/cli-error.ts'
import { commandLogins } from './command-logins.ts'
import type { StoredLogin, Tokens } from './login-file.ts'

/** How long a call waits for a token refresh while the current token is still valid. */
const RENEWAL_WAIT_MS = 1_000
/** Timers stand still while the machine sleeps, so the clock is read again this often. */
const CHECK_EVERY_MS = 30_000
const RETRY_MIN_MS = 1_000
/**
 * Minimum time between refreshes caused by rejected tokens. A cluster may reject every token, as for a wrong audience.
 */
const REPLACE_EVERY_MS = 10_000

export class OpenLogin {
  readonly #file: string
  readonly #closing = new AbortController()
  #tokens: Tokens
  #renewal: Promise<void> | undefined
  #failure: { readonly reason: string; readonly retryTimeMs: number } | undefined
  #timer: NodeJS.Timeout | undefined
  #replacedMs = Number.NEGATIVE_INFINITY

  /** Registers the login, so that it is closed when the command ends. */
  constructor({ file, tokens }: StoredLogin) {
    this.#file = file
    this.#tokens = tokens
    commandLogins.add(this)
    this.#schedule()
  }

  /** Why the expired token could not be refreshed. Undefined while the token is valid. */
  get problem(): string | undefined {
    return this.#hasEnded() ? this.#failure?.reason : undefined
  }

  /**
   * Returns the freshest available access token. Never rejects.
   * @param refused a token that a node has just refused
   */
  async token(refused?: string): Promise<string> {
    const isRefused = refused === this.#tokens.accessToken
    if (isRefused) this.#replace(refused)
    const hasStarted = this.#renewIfDue()
    if (isRefused || this.#hasEnded()) await this.#renewal
    else if (hasStarted) await this.#waitBriefly()
    return this.#tokens.accessToken
  }

  /** Stops refreshing. Waits for a refresh request that was already sent, so that its new tokens are stored. */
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

  /** @returns whether a token refresh was started */
  #renewIfDue(): boolean {
    return wallMs() >= this.#dueTimeMs() && this.#startRenewal()
  }

  #replace(refused: string): void {
    if (this.#tokens.refreshToken === undefined || wallMs() - this.#replacedMs < REPLACE_EVERY_MS) return
    if (this.#startRenewal(refused)) this.#replacedMs = wallMs()
  }

  /** @returns false if a refresh is already running, or the login is closed */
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
      // Imported lazily, since most commands end without refreshing a token.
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
    await Promise.race([this.#renewal, sleep(RENEWAL_WAIT_MS, over.signal)])
    over.abort()
  }

  #schedule(): void {
    clearTimeout(this.#timer)
    if (this.#closing.signal.aborted) return
    const check = (): void => {
      if (!this.#renewIfDue() && this.#renewal === undefined) this.#schedule()
    }
    // Never fire immediately: the command's first request performs an overdue token refresh itself, and waits for it.
    const delayMs = Math.max(RETRY_MIN_MS, Math.min(CHECK_EVERY_MS, this.#dueTimeMs() - wallMs()))
    this.#timer = setTimeout(check, delayMs).unref()
  }
}
