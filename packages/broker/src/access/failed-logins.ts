/** Slows down callers that present wrong tokens or certificates, by their address. */
import { isIPv6 } from 'node:net'

const FREE_ATTEMPTS = 5
const FIRST_DELAY_MS = 100
/** Maximum failed-login delay. It stays well below the SDK's 3 s timeout, or a rejection would look like an outage. */
const DELAY_MS_MAX = 1_000
/** An address's failure count resets after this time without a failed login. */
const FORGET_MS = 60_000
const ADDRESSES_MAX = 10_000

export class FailedLogins {
  readonly #nowMs: () => number
  /** Failed logins by network, least recent first. */
  readonly #failures = new Map<string, { readonly count: number; readonly atMs: number }>()

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /**
   * Records a failed login.
   * @returns how long to delay the response, in ms
   */
  note(address: string): number {
    const key = networkOf(address)
    const nowMs = this.#nowMs()
    const before = this.#failures.get(key)
    const count = before === undefined || nowMs - before.atMs > FORGET_MS ? 1 : before.count + 1
    this.#failures.delete(key)
    this.#failures.set(key, { count, atMs: nowMs })
    for (const oldest of this.#failures.keys()) {
      if (this.#failures.size <= ADDRESSES_MAX) break
      this.#failures.delete(oldest)
    }
    if (count <= FREE_ATTEMPTS) return 0
    return Math.min(DELAY_MS_MAX, FIRST_DELAY_MS * 2 ** (count - FREE_ATTEMPTS - 1))
  }
}

/** Maps an IPv6 address to its /64 prefix, which one machine usually owns entirely. IPv4 addresses are unchanged. */
export function networkOf(address: string): string {
  if (!isIPv6(address) || address.startsWith('::ffff:')) return address
  const [head = [], tail = []] = address
    .replace(/%.*/, '')
    .split('::')
    .map(part => part.split(':').filter(group => group !== ''))
  const omitted = Array.from({ length: 8 - head.length - tail.length }, () => '0')
  return `${[...head, ...omitted, ...tail].slice(0, 4).join(':')}::/64`
}
