/** What stands for the id and the key of a record in the state of a partition. Replicated: it must never change. */
import { hash } from 'node:crypto'

export const HASH_BYTES = 16

/** @param key null: the record has none */
export function recordHash(id: Uint8Array, key: Uint8Array | null): Buffer {
  const head = Buffer.from([id.length & 0xff, id.length >>> 8, key === null ? 0 : 1])
  return hash('sha256', Buffer.concat([head, id, key ?? NO_KEY]), 'buffer').subarray(0, HASH_BYTES)
}

const NO_KEY = new Uint8Array(0)
