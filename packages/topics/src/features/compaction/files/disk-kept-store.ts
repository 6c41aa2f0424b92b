/**
 * Kept files in `<data folder>/kept/<group>/`. The folder is created with the first file.
 *
 * Invariant: each copy of a manifest names only durable files. A file is deleted only after both copies have durably dropped it.
 */

import {
  type Disk,
  type DiskFile,
  errnoOf,
  lacksSpace,
  listIfExists,
  readWhole,
  removeIfExists,
  replaceWhole,
} from '@millrace/log-store'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import type { KeptStore } from './kept-store.ts'
import {
  decodeManifest,
  encodeManifest,
  fileName,
  KeptDamage,
  type KeptFile,
  type Manifest,
  NO_FILES,
} from './manifest.ts'

export const KEPT_FOLDER = 'kept'
/** The manifest copies in write order, so the first valid one is the newest. */
export const MANIFEST_NAMES: readonly string[] = ['manifest', 'manifest-copy']

export class DiskKeptStore implements KeptStore {
  readonly #disk: Disk
  readonly #dataFolder: string
  readonly #manifests = new Map<number, Manifest>()
  /** Raft groups whose manifest files on disk may differ from the manifest in memory. */
  readonly #unsettled = new Set<number>()

  /** Creates a store that only reads kept files; {@link open} also loads the manifests. */
  constructor(disk: Disk, dataFolder: string) {
    this.#disk = disk
    this.#dataFolder = dataFolder
  }

  /**
   * Opens the store of kept files, and completes any interrupted switch to a new manifest. The files of a Raft group
   * without a valid manifest stay untouched.
   */
  static async open(disk: Disk, dataFolder: string, onProblem: (error: Error) => void): Promise<DiskKeptStore> {
    const store = new DiskKeptStore(disk, dataFolder)
    for (const group of await store.groups()) await store.#load(group, onProblem)
    return store
  }

  async groups(): Promise<readonly number[]> {
    const names = (await listIfExists(this.#disk, `${this.#dataFolder}/${KEPT_FOLDER}`)) ?? []
    return names.filter(name => /^[1-9]\d*$/.test(name)).map(Number)
  }

  /**
   * Reads one of the two copies of the kept files' manifest.
   * @returns undefined if it does not exist
   */
  async readManifest(group: number, name: string): Promise<Manifest | KeptDamage | undefined> {
    try {
      const bytes = await readWhole(this.#disk, `${this.#folder(group)}/${name}`)
      return bytes === null ? undefined : decodeManifest(bytes)
    } catch (error) {
      return asDamage(name, error)
    }
  }

  manifest(group: number): Manifest {
    return this.#manifests.get(group) ?? NO_FILES
  }

  async read(group: number, name: string, position: number, length: number): Promise<Uint8Array> {
    try {
      const file = await this.#disk.open(`${this.#folder(group)}/${name}`, 'read')
      const bytes = await readExactly(file, position, length).finally(() => file.close())
      if (bytes !== undefined) return bytes
    } catch (error) {
      throw asDamage(name, error)
    }
    throw new KeptDamage(`${name} is truncated`)
  }

  async write(group: number, name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const disk = this.#disk
    const folder = await this.#makeFolder(group)
    const unfinished = `${folder}/${name}.new`
    await removeIfExists(disk, unfinished)
    try {
      await this.#writeSynced(unfinished, chunks)
    } catch (error) {
      await removeIfExists(disk, unfinished)
      throw error
    }
    await disk.rename(unfinished, `${folder}/${name}`)
    await disk.syncFolder(folder)
  }

  async install(group: number, manifest: Manifest, spared: readonly KeptFile[] = []): Promise<void> {
    if (manifest !== this.manifest(group) || this.#unsettled.has(group)) {
      const folder = await this.#makeFolder(group)
      this.#unsettled.add(group)
      for (const name of MANIFEST_NAMES) await replaceWhole(this.#disk, folder, name, encodeManifest(manifest))
      this.#unsettled.delete(group)
      this.#manifests.set(group, manifest)
    }
    await this.#removeAllBut(group, new Set([...MANIFEST_NAMES, ...manifest.files.concat(spared).map(fileName)]))
  }

  async drop(group: number): Promise<void> {
    const folder = this.#folder(group)
    this.#manifests.delete(group)
    this.#unsettled.delete(group)
    if ((await listIfExists(this.#disk, folder)) === null) return
    for (const name of MANIFEST_NAMES.toReversed()) await removeIfExists(this.#disk, `${folder}/${name}`)
    await this.#disk.syncFolder(folder)
    await this.#removeAllBut(group, new Set())
    await this.#disk.removeFolder(folder)
    await this.#disk.syncFolder(`${this.#dataFolder}/${KEPT_FOLDER}`)
  }

  async #load(group: number, onProblem: (error: Error) => void): Promise<void> {
    // After a kill, the page cache may show a rename that is not durable.
    await this.#disk.syncFolder(this.#folder(group))
    const copies: Manifest[] = []
    for (const name of MANIFEST_NAMES) {
      const copy = await this.readManifest(group, name)
      if (copy instanceof KeptDamage) onProblem(new Error(`${this.#folder(group)}/${name}: ${copy.message}`))
      else if (copy !== undefined) copies.push(copy)
    }
    const [newest, other] = copies
    if (newest === undefined) return
    this.#manifests.set(group, newest)
    if (JSON.stringify(newest) !== JSON.stringify(other)) this.#unsettled.add(group)
    await this.install(group, newest).catch((error: Error) => {
      if (!lacksSpace(error)) throw error
      onProblem(error)
    })
  }

  /** Syncs each chunk, because one large sync would delay the synced writes of appends. */
  async #writeSynced(path: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const file = await this.#disk.open(path, 'create')
    try {
      let position = 0
      for await (const chunk of chunks) {
        await file.writev([chunk], position)
        await file.datasync()
        position += chunk.length
      }
    } finally {
      await file.close()
    }
  }

  async #removeAllBut(group: number, kept: ReadonlySet<string>): Promise<void> {
    for (const name of (await listIfExists(this.#disk, this.#folder(group))) ?? [])
      if (!kept.has(name)) await removeIfExists(this.#disk, `${this.#folder(group)}/${name}`)
  }

  async #makeFolder(group: number): Promise<string> {
    await this.#disk.makeFolder(this.#folder(group))
    await this.#disk.syncFolder(this.#dataFolder)
    await this.#disk.syncFolder(`${this.#dataFolder}/${KEPT_FOLDER}`)
    return this.#folder(group)
  }

  #folder(group: number): string {
    return `${this.#dataFolder}/${KEPT_FOLDER}/${group}`
  }
}

/** @returns undefined if the file is too short */
async function readExactly(file: DiskFile, position: number, length: number): Promise<Uint8Array | undefined> {
  // The length comes from a manifest or a directory. Only a long read is worth a further call to check it.
  if (length > COMPACTION_LIMITS.chunkBytes && position + length > (await file.size())) return undefined
  const bytes = Buffer.allocUnsafeSlow(length)
  return (await file.read(bytes, position)) === length ? bytes : undefined
}

/** Converts an error that indicates a damaged file, and rethrows any other. */
function asDamage(name: string, error: unknown): KeptDamage {
  if (error instanceof KeptDamage) return error
  const code = errnoOf(error)
  if (code !== 'ENOENT' && code !== 'EIO') throw error
  return new KeptDamage(`${name} is ${code === 'EIO' ? 'unreadable' : 'missing'}`, { cause: error })
}
