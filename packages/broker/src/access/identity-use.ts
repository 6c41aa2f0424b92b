/** An identity's quota usage on this node, shared by all of its calls. */
import { MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { IdentityInfo } from '@millrace/topics'
import { RateLimit } from './rate-limit.ts'

export type Limited = Pick<IdentityInfo, 'name' | 'limits'>

export class IdentityUse {
  readonly #identity: Limited
  readonly #bytes: RateLimit
  readonly #requests: RateLimit
  readonly #connections = new Set<object>()
  #reads = 0

  constructor(identity: Limited) {
    const { bytesPerSecond, requestsPerSecond } = identity.limits
    const nowMs = (): number => performance.now()
    this.#identity = identity
    this.#bytes = new RateLimit(bytesPerSecond, nowMs)
    this.#requests = new RateLimit(requestsPerSecond, nowMs)
  }

  /**
   * Counts a request.
   * @param isAllowed admit it even over the limits
   * @throws MillraceError THROTTLED while the identity exceeds a rate limit
   */
  request(isAllowed: boolean): void {
    const waitMs = this.waitMs
    if (waitMs > 0 && !isAllowed) {
      const what = this.#bytes.waitMs > 0 ? 'bytesPerSecond' : 'requestsPerSecond'
      throw this.#exceeded(what, `try again in ${waitMs} ms`)
    }
    this.#requests.use(1)
  }

  /** Charges a stream message to the rate limits. The stream must then wait for `waitMs`. */
  message(bytes: number, requests: number): void {
    this.#bytes.use(bytes)
    this.#requests.use(requests)
  }

  get waitMs(): number {
    return Math.max(this.#bytes.waitMs, this.#requests.waitMs)
  }

  /** Whether the identity has no open connections or reads and is not being throttled. */
  get isIdle(): boolean {
    return this.#connections.size === 0 && this.#reads === 0 && this.waitMs === 0
  }

  /** @throws MillraceError THROTTLED */
  openRead(): Disposable {
    if (isReached(this.#identity.limits.reads, this.#reads)) throw this.#exceeded('reads', 'close one first')
    this.#reads++
    return { [Symbol.dispose]: () => void this.#reads-- }
  }

  /**
   * Counts a connection until it is closed.
   *
   * @param onClose registers a listener
   * @throws MillraceError THROTTLED
   */
  connect(connection: object, onClose: (closed: () => void) => void): void {
    if (this.#connections.has(connection)) return
    if (isReached(this.#identity.limits.connections, this.#connections.size))
      throw this.#exceeded('connections', 'close one first')
    this.#connections.add(connection)
    onClose(() => this.#connections.delete(connection))
  }

  #exceeded(limit: keyof IdentityInfo['limits'], advice: string): MillraceError {
    const { name, limits } = this.#identity
    const message = `identity ${name} has reached its limit on this node, ${limit} ${limits[limit]}: ${advice}`
    return new MillraceError('THROTTLED', message, { details: { limit, value: limits[limit] } })
  }
}

/** Whether usage has reached a limit. A limit of 0 means unlimited. */
function isReached(limit: number, used: number): boolean {
  return limit > 0 && used >= limit
}
