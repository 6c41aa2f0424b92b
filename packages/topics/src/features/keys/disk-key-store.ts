/**
 * Stores key index tables on disk, as `seed` and `<group>/<table>`. The folder is created with the first table, so a
 * node without indexed topics has none.
 */
import { randomBytes } from 'node:crypto'
import { type FileHandle, mkdir, open, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { HashSeed } from './key-hash.ts'
import type { KeyStore } from './key-store.ts'

const SEED_BYTES = 8
/** Maximum idle files that stay open. */
const OPEN_FILES_MAX = 64

interface OpenFile {
  readonly handle: Promise<FileHandle>
  readers: number
}

/**
 * Opens the key index store. Never rejects: if the hash seed is unreadable, a new one is generated and the indexes are
 * rebuilt.
 */
export async function openDiskKeyStore(folder: string): Promise<KeyStore> {
  const stored = await readFile(join(folder, 'seed')).catch(() => undefined)
  const isStored = stored?.length === SEED_BYTES
  return new DiskKeyStore(folder, isStored ? stored : randomBytes(SEED_BYTES), isStored)
}

class DiskKeyStore implements KeyStore {
  readonly seed: HashSeed
  readonly #folder: string
  readonly #seedBytes: Buffer
  #isSeedStored: boolean
  /** An LRU cache of open files, by path. An evicted file is closed by its last reader. */
  readonly #open = new Map<string, OpenFile>()

  constructor(folder: string, seed: Buffer, isSeedStored: boolean) {
    this.seed = [seed.readUInt32LE(0), seed.readUInt32LE(4)]
    this.#folder = folder
    this.#seedBytes = seed
    this.#isSeedStored = isSeedStored
  }

  async list(group: number): Promise<ReadonlyMap<string, number>> {
    const sizes = new Map<string, number>()
    try {
      for (const name of await readdir(this.#path(group))) sizes.set(name, (await stat(this.#path(group, name))).size)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
    return sizes
  }

  async read(group: number, name: string, at: number, length: number): Promise<Uint8Array> {
    const path = this.#path(group, name)
    const file = this.#open.get(path) ?? { handle: open(path, 'r'), readers: 0 }
    file.readers++
    this.#open.delete(path)
    this.#open.set(path, file)
    try {
      const buffer = Buffer.allocUnsafeSlow(length)
      const { bytesRead } = await (await file.handle).read(buffer, 0, length, at)
      if (bytesRead !== length) throw new Error(`${path} is too short`)
      return buffer
    } catch (error) {
      if (this.#open.get(path) === file) this.#open.delete(path)
      throw error
    } finally {
      file.readers--
      if (this.#open.get(path) !== file) await closeUnused(file)
      if (this.#open.size > OPEN_FILES_MAX) await this.#forget(this.#open.keys().next().value!)
    }
  }

  async write(group: number, name: string, parts: AsyncIterable<Uint8Array>): Promise<number> {
    const created = await mkdir(this.#path(group), { recursive: true, mode: 0o700 })
    // The key index's root folder was missing too, so the file with its hash seed must be written again.
    if (created !== undefined && !created.endsWith(String(group))) this.#isSeedStored = false
    if (!this.#isSeedStored) await writeFile(join(this.#folder, 'seed'), this.#seedBytes, { mode: 0o600 })
    this.#isSeedStored = true
    try {
      // The trailer comes last, so a key index table whose write a crash has interrupted is not valid.
      await writeFile(this.#path(group, name), parts, { mode: 0o600 })
      return (await stat(this.#path(group, name))).size
    } catch (error) {
      await this.remove(group, name)
      throw error
    }
  }

  async remove(group: number, name: string): Promise<void> {
    await this.#forget(this.#path(group, name))
    await rm(this.#path(group, name), { recursive: true, force: true })
  }

  async drop(group: number): Promise<void> {
    const folder = this.#path(group)
    for (const path of [...this.#open.keys()]) if (join(path, '..') === folder) await this.#forget(path)
    await rm(folder, { recursive: true, force: true })
  }

  async close(): Promise<void> {
    for (const path of [...this.#open.keys()]) await this.#forget(path)
  }

  #path(group: number, name = ''): string {
    return join(this.#folder, String(group), name)
  }

  async #forget(path: string): Promise<void> {
    const file = this.#open.get(path)
    this.#open.delete(path)
    if (file !== undefined) await closeUnused(file)
  }
}

async function closeUnused({ handle, readers }: OpenFile): Promise<void> {
  if (readers > 0) return
  // A failure to open the file was already reported to its readers.
  const opened = await handle.catch(() => undefined)
  await opened?.close()
}
