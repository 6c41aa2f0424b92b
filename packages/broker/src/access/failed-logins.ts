/** Slows down callers that present wrong tokens or certificates, by their address. */
import { isIPv6 } from 'node:net'

const FREE_ATTEMPTS = 5
const FIRST_DELAY_MS = 100
/** Well below the 3 s for which the SDK waits for an answer: a refusal that comes later looks like an outage. */
const DELAY_MS_MAX = 1_000
/** Failures are forgotten after this time without another one. */
const FORGET_MS = 60_000
const ADDRESSES_MAX = 10_000

export class FailedLogins {
  readonly #nowMs: () => number
  /** In order of the last failure. */
  readonly #failures = new Map<string, { readonly count: number; readonly atMs: number }>()

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** @returns how long to wait before this failure is answered */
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

/** One machine usually has all addresses of an IPv6 network of 64 bits. */
export function networkOf(address: string): string {
  return isIPv6(address) && !address.startsWith('::ffff:') ? address.split(':').slice(0, 4).join(':') : address
}
