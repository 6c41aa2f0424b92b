/** An archive in a folder, for example on a mounted network disk. Each object is a file. */
import { randomUUID } from 'node:crypto'
import { lstat, mkdir, open, readdir, readFile, rm } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { errnoOf, lacksSpace, nodeDisk, spaceLack } from '@millrace/log-store'
import { isMissing } from '../../../base/support/durable-file.ts'
import { BackupError } from '../../backup/backup-error.ts'
import type { ObjectStore, StoredObject } from './object-store.ts'

const TEMPORARY_NAME = /^\.[0-9a-f-]{36}\.partial$/
/** A temporary file of this age was left by a crash. */
const ABANDONED_MS = 3_600_000
/** A write is repeated if a concurrent delete removes its folder while that is still empty. */
const WRITE_ATTEMPTS_MAX = 20

const NO_ACCESS = 'give this user access to the folder, or choose another'
const ADVICE_BY_ERRNO: Readonly<Record<string, string>> = {
  EACCES: NO_ACCESS,
  EPERM: NO_ACCESS,
  EROFS: 'mount the disk for writing, or choose another',
  ENOTDIR: 'a part of the path is a file; choose a folder',
  EEXIST: 'a part of the path is a file; choose a folder',
  EISDIR: 'a folder has the name of the object; move it away',
  ENAMETOOLONG: 'choose a shorter path',
  ELOOP: 'fix the symbolic links of the path',
}

export class FileStore implements ObjectStore {
  readonly address: string
  readonly #root: string
  /** Only a writer removes abandoned temporary files, so that reading an archive never changes it. */
  #isWriter = false

  constructor(address: string, root: string) {
    this.address = address
    this.#root = resolve(root)
  }

  async put(name: string, body: Uint8Array, signal: AbortSignal): Promise<void> {
    this.#isWriter = true
    for (let attempt = 1; ; attempt++) {
      signal.throwIfAborted()
      try {
        return await this.#write(join(this.#root, name), body, signal)
      } catch (error) {
        if (!isMissing(error) || attempt === WRITE_ATTEMPTS_MAX) throw this.#failure(`write ${name}`, error, signal)
      }
    }
  }

  async get(name: string, signal: AbortSignal): Promise<Uint8Array | undefined> {
    signal.throwIfAborted()
    try {
      return await readFile(join(this.#root, name), { signal })
    } catch (error) {
      if (isMissing(error) || errnoOf(error) === 'EISDIR') return undefined
      throw this.#failure(`read ${name}`, error, signal)
    }
  }

  async *list(prefix: string, signal: AbortSignal): AsyncIterable<StoredObject> {
    try {
      yield* this.#walk(prefix, signal)
    } catch (error) {
      throw this.#failure('list the objects', error, signal)
    }
  }

  async delete(name: string, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted()
    try {
      await this.#remove(join(this.#root, name))
    } catch (error) {
      throw this.#failure(`delete ${name}`, error, signal)
    }
  }

  async #write(path: string, body: Uint8Array, signal: AbortSignal): Promise<void> {
    const folder = dirname(path)
    const firstCreated = await mkdir(folder, { recursive: true, mode: 0o700 })
    // Each write has its own temporary file, because a repeated write may overlap with the first one.
    const temporary = join(folder, `.${randomUUID()}.partial`)
    try {
      await using file = await open(temporary, 'wx', 0o600)
      await file.writeFile(body, { signal })
      await file.sync()
      await file.close()
      await nodeDisk.rename(temporary, path)
    } catch (error) {
      await rm(temporary, { force: true }).catch(() => {})
      throw error
    }
    // A concurrent write may have created a parent folder without having synced it yet, so all of them are synced.
    const createdRoot = firstCreated !== undefined && firstCreated.length <= this.#root.length
    const top = createdRoot ? dirname(firstCreated) : this.#root
    for (let each = folder; ; each = dirname(each)) {
      await nodeDisk.syncFolder(each)
      if (each.length <= top.length) return
    }
  }

  async *#walk(prefix: string, signal: AbortSignal): AsyncIterable<StoredObject> {
    signal.throwIfAborted()
    const folder = join(this.#root, prefix)
    for (const entry of (await unlessMissing(readdir(folder))) ?? []) {
      signal.throwIfAborted()
      // The root of a mounted disk has this folder, which only the superuser may read.
      if (prefix === '' && entry === 'lost+found') continue
      const path = join(folder, entry)
      const stats = await unlessMissing(lstat(path))
      if (stats?.isDirectory()) yield* this.#walk(`${prefix}${entry}/`, signal)
      if (!stats?.isFile()) continue
      if (!TEMPORARY_NAME.test(entry))
        yield { name: prefix + entry, bytes: stats.size, modifiedMs: Math.floor(stats.mtimeMs) }
      // Such a file may hold erased records, and nothing else would ever delete it.
      else if (this.#isWriter && Date.now() - stats.mtimeMs > ABANDONED_MS) await this.#remove(path).catch(() => {})
    }
  }

  /** Removes a file and the folders that this empties. `rmdir` refuses a folder that a concurrent write has filled. */
  async #remove(path: string): Promise<void> {
    await unlessMissing(nodeDisk.removeFile(path))
    let folder = dirname(path)
    while (folder.length > this.#root.length && (await removeIfEmpty(folder))) folder = dirname(folder)
    await unlessMissing(nodeDisk.syncFolder(folder))
  }

  #failure(action: string, error: unknown, signal: AbortSignal): unknown {
    if (signal.aborted) return signal.reason
    const errno = errnoOf(error)
    if (errno === undefined) return error
    const what = `${this.address}: cannot ${action}`
    if (lacksSpace(error))
      return new BackupError('STORE_UNAVAILABLE', `${what}: ${spaceLack(error)}; free some space`, error)
    const advice = ADVICE_BY_ERRNO[errno]
    if (advice !== undefined) return new BackupError('STORE_REFUSED', `${what} (${errno}): ${advice}`, error)
    return new BackupError('STORE_UNAVAILABLE', `${what} (${errno}): check the disk`, error)
  }
}

async function unlessMissing<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call
  } catch (error) {
    if (isMissing(error)) return undefined
    throw error
  }
}

/** @returns whether the folder is gone */
function removeIfEmpty(folder: string): Promise<boolean> {
  return nodeDisk.removeFolder(folder).then(() => true, isMissing)
}
