/** The stored form of paused keys, in entries and in checkpoints. */
import { create } from '@bufbuild/protobuf'
import { type StoredKeyPause, StoredKeyPauseSchema } from '@millrace/proto'
import type { KeyId, PausedKey } from '../tables/paused-keys.ts'

export function encodePause({ hash, digest, sinceMs = 0 }: KeyId & Partial<PausedKey>): StoredKeyPause {
  return create(StoredKeyPauseSchema, { hash, digest: digestBytes(digest), since: BigInt(sinceMs) })
}

export function decodePause({ hash, digest, since }: StoredKeyPause): PausedKey {
  return { hash, digest: digestText(digest), sinceMs: Number(since) }
}

export function digestBytes(digest: string): Uint8Array {
  return Buffer.from(digest, 'hex')
}

export function digestText(digest: Uint8Array): string {
  return Buffer.from(digest).toString('hex')
}
