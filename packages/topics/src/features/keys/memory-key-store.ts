/** Key tables in memory, for nodes without a data folder and for tests. */
import type { HashSeed } from './key-hash.ts'
import type { KeyStore } from './key-store.ts'

export class MemoryKeyStore implements KeyStore {
  readonly seed: HashSeed
  readonly #groups = new Map<number, Map<string, Uint8Array>>()

  constructor(seed: HashSeed = [0x2545_f491, 0x4f6c_dd1d]) {
    this.seed = seed
  }

  async list(group: number): Promise<ReadonlyMap<string, number>> {
    return new Map(Array.from(this.#groups.get(group) ?? [], ([name, bytes]) => [name, bytes.length]))
  }

  async read(group: number, name: string, at: number, length: number): Promise<Uint8Array> {
    const table = this.#groups.get(group)?.get(name)
    if (table === undefined || at + length > table.length) throw new Error(`table ${name} is missing or too short`)
    return table.subarray(at, at + length)
  }

  async write(group: number, name: string, parts: AsyncIterable<Uint8Array>): Promise<number> {
    const copies: Uint8Array[] = []
    for await (const part of parts) copies.push(new Uint8Array(part))
    const tables = this.#groups.get(group) ?? new Map<string, Uint8Array>()
    const bytes = Buffer.concat(copies)
    this.#groups.set(group, tables.set(name, bytes))
    return bytes.length
  }

  async remove(group: number, name: string): Promise<void> {
    this.#groups.get(group)?.delete(name)
  }

  async drop(group: number): Promise<void> {
    this.#groups.delete(group)
  }

  async close(): Promise<void> {
    this.#groups.clear()
  }
}
