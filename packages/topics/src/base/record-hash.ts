/** The hash that represents a record's id and key in a partition's state. Replicated, so it must never change. */
import { hash } from 'node:crypto'

export const HASH_BYTES = 16

export function recordHash(id: Uint8Array, key: Uint8Array | null): Buffer {
  const head = Buffer.from([id.length & 0xff, id.length >>> 8, key === null ? 0 : 1])
  return hash('sha256', Buffer.concat([head, id, key ?? NO_KEY]), 'buffer').subarray(0, HASH_BYTES)
}

const NO_KEY = new Uint8Array(0)
