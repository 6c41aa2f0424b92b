/** Stores the kept files of all replicas on a node. Calls that change one Raft group must not overlap. */

import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import { fileName, type KeptFile, type Manifest } from './manifest.ts'

export interface KeptStore {
  /** Returns the same object until the next `install`, or `NO_FILES` if the group has no readable manifest. */
  manifest(group: number): Manifest
  /**
   * Reads from a kept file.
   * @throws KeptDamage if the bytes are missing or unreadable
   */
  read(group: number, name: string, position: number, length: number): Promise<Uint8Array>
  /** Creates or replaces a kept file, atomically and durably. */
  write(group: number, name: string, chunks: AsyncIterable<Uint8Array>): Promise<void>
  /** Replaces the manifest, atomically and durably. Then it deletes the files that neither it nor `spared` names. */
  install(group: number, manifest: Manifest, spared?: readonly KeptFile[]): Promise<void>
  drop(group: number): Promise<void>
}

/** A request for a part of another replica's kept files. */
export interface KeptRequest {
  readonly group: number
  /** The file name; an empty name requests the manifest. */
  readonly file: string
  readonly position: number
  readonly length: number
}

/** Reads a whole kept file in chunks. */
export async function* chunksOf(
  { bytes }: KeptFile,
  read: (position: number, length: number) => Promise<Uint8Array> | Uint8Array,
  chunkBytes: number = COMPACTION_LIMITS.chunkBytes,
): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes; at += chunkBytes) yield await read(at, Math.min(chunkBytes, bytes - at))
}

export function storedChunks(store: KeptStore, group: number, file: KeptFile): AsyncGenerator<Uint8Array> {
  return chunksOf(file, (at, length) => store.read(group, fileName(file), at, length))
}
