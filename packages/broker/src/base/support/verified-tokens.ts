/** Caches token verification results, so that a signature is verified once and not on every request. */
import { hash } from 'node:crypto'

/** Cache capacity in tokens, at about 400 bytes each. An evicted token is verified again. */
const TOKENS_MAX = 20_000

export class VerifiedTokens<T> {
  readonly #max: number
  /** Verification results by token hash, oldest first. */
  readonly #found = new Map<string, T>()

  constructor(max: number = TOKENS_MAX) {
    this.#max = max
  }

  get(token: string): T | undefined {
    return this.#found.get(hashOf(token))
  }

  values(): Iterable<T> {
    return this.#found.values()
  }

  set(token: string, found: T): void {
    this.#found.set(hashOf(token), found)
    for (const oldest of this.#found.keys()) {
      if (this.#found.size <= this.#max) break
      this.#found.delete(oldest)
    }
  }
}

function hashOf(token: string): string {
  return hash('sha256', token, 'base64')
}
