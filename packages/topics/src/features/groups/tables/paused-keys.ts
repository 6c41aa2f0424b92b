/**
 * The keys of a consumer group that get no hand-out until they are resumed. Part of the replicated state, which never holds
 * the bytes of a key. A digest tells apart the keys that share a hash.
 */
import { hash } from 'node:crypto'
import { keyHash } from '@millrace/record'

export interface KeyId {
  /** The hash by which groups order and limit the key. Never 0. */
  readonly hash: number
  /** The first 16 bytes of the key's SHA-256, in hexadecimal. */
  readonly digest: string
}

export interface PausedKey extends KeyId {
  /** The timestamp of the entry that paused the key. */
  readonly sinceMs: number
}

export const DIGEST_BYTES = 16

export function keyIdOf(key: Uint8Array): KeyId {
  return { hash: keyHash(key) || 1, digest: hash('sha256', key).slice(0, 2 * DIGEST_BYTES) }
}

export class PausedKeys {
  readonly #byDigest = new Map<string, PausedKey>()
  readonly #countOfHash = new Map<number, number>()

  constructor(keys: readonly PausedKey[] = []) {
    for (const key of keys) this.pause(key, key.sinceMs)
  }

  get size(): number {
    return this.#byDigest.size
  }

  /** Oldest pause first. */
  all(): Iterable<PausedKey> {
    return this.#byDigest.values()
  }

  has({ digest }: Pick<KeyId, 'digest'>): boolean {
    return this.#byDigest.has(digest)
  }

  /** Whether any paused key has this hash. */
  hasHash(hash: number): boolean {
    return this.#countOfHash.size > 0 && this.#countOfHash.has(hash)
  }

  /** A key that is paused already keeps its time. */
  pause({ hash, digest }: KeyId, sinceMs: number): void {
    if (this.#byDigest.has(digest)) return
    this.#byDigest.set(digest, { hash, digest, sinceMs })
    this.#countOfHash.set(hash, (this.#countOfHash.get(hash) ?? 0) + 1)
  }

  resume(digest: string): void {
    const key = this.#byDigest.get(digest)
    if (key === undefined) return
    this.#byDigest.delete(digest)
    const others = this.#countOfHash.get(key.hash)! - 1
    if (others > 0) this.#countOfHash.set(key.hash, others)
    else this.#countOfHash.delete(key.hash)
  }
}
