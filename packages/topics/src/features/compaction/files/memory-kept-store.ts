/** Kept files in memory, for brokers without a data folder. */

import type { KeptStore } from './kept-store.ts'
import { fileName, KeptDamage, type KeptFile, type Manifest, NO_FILES } from './manifest.ts'

export class MemoryKeptStore implements KeptStore {
  readonly #manifests = new Map<number, Manifest>()
  readonly #files = new Map<number, Map<string, Uint8Array>>()

  manifest(group: number): Manifest {
    return this.#manifests.get(group) ?? NO_FILES
  }

  async read(group: number, name: string, position: number, length: number): Promise<Uint8Array> {
    const bytes = this.#files
      .get(group)
      ?.get(name)
      ?.subarray(position, position + length)
    if (bytes?.length !== length) throw new KeptDamage(`${name} is missing or truncated`)
    return bytes
  }

  async write(group: number, name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const all: Uint8Array[] = []
    for await (const chunk of chunks) all.push(chunk)
    this.filesOf(group).set(name, Buffer.concat(all))
  }

  async install(group: number, manifest: Manifest, spared: readonly KeptFile[] = []): Promise<void> {
    this.#manifests.set(group, manifest)
    const named = new Set(manifest.files.concat(spared).map(fileName))
    const files = this.filesOf(group)
    for (const name of files.keys()) if (!named.has(name)) files.delete(name)
  }

  async drop(group: number): Promise<void> {
    this.#manifests.delete(group)
    this.#files.delete(group)
  }

  /** A Raft group's kept files by name. Simulations damage them here. */
  filesOf(group: number): Map<string, Uint8Array> {
    const files = this.#files.get(group) ?? new Map<string, Uint8Array>()
    this.#files.set(group, files)
    return files
  }
}
