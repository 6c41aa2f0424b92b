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
  return { hash: keyHash(key) || 1, digest: digestOf(key) }
}

export function digestOf(key: Uint8Array): string {
  return hash('sha256', key).slice(0, 2 * DIGEST_BYTES)
}

export class PausedKeys {
  /** Created with the first pause, because every group has this table in every partition. */
  #maps: { readonly byDigest: Map<string, PausedKey>; readonly countOfHash: Map<number, number> } | undefined

  constructor(keys: readonly PausedKey[] = []) {
    for (const key of keys) this.pause(key, key.sinceMs)
  }

  get size(): number {
    return this.#maps?.byDigest.size ?? 0
  }

  /** Oldest pause first. */
  all(): Iterable<PausedKey> {
    return this.#maps?.byDigest.values() ?? []
  }

  has({ digest }: Pick<KeyId, 'digest'>): boolean {
    return this.#maps?.byDigest.has(digest) === true
  }

  get({ digest }: Pick<KeyId, 'digest'>): PausedKey | undefined {
    return this.#maps?.byDigest.get(digest)
  }

  /** Whether any paused key has this hash. */
  hasHash(hash: number): boolean {
    return this.size > 0 && this.#maps!.countOfHash.has(hash)
  }

  /** A key that is paused already keeps its time. */
  pause({ hash, digest }: KeyId, sinceMs: number): void {
    this.#maps ??= { byDigest: new Map(), countOfHash: new Map() }
    const { byDigest, countOfHash } = this.#maps
    if (byDigest.has(digest)) return
    byDigest.set(digest, { hash, digest, sinceMs })
    countOfHash.set(hash, (countOfHash.get(hash) ?? 0) + 1)
  }

  resume(digest: string): void {
    const key = this.#maps?.byDigest.get(digest)
    if (key === undefined) return
    const { byDigest, countOfHash } = this.#maps!
    byDigest.delete(digest)
    const others = countOfHash.get(key.hash)! - 1
    if (others > 0) countOfHash.set(key.hash, others)
    else countOfHash.delete(key.hash)
  }
}
