/**
 * A folder that gets its final name once everything in it is durable. Until then its name ends with `.partial`.
 */
import { type FileHandle, mkdir, open, rm } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { errnoOf, lacksSpace, nodeDisk, spaceLack } from '@millrace/log-store'
import { exists } from '../../../base/support/durable-file.ts'
import { BackupError } from '../backup-error.ts'
import type { Pieces } from './copy.ts'

export class PartialFolder {
  readonly path: string
  readonly #final: string

  private constructor(final: string) {
    this.#final = final
    this.path = `${final}.partial`
  }

  /** @throws BackupError OUT_EXISTS, also if a backup of the same name was interrupted or is still running */
  static async make(out: string): Promise<PartialFolder> {
    const folder = new PartialFolder(resolve(out))
    if (await exists(folder.#final)) throw new BackupError('OUT_EXISTS', `${out} exists already: choose another name`)
    await mkdir(dirname(folder.#final), { recursive: true })
    try {
      await mkdir(folder.path, 0o700)
    } catch (error) {
      if (errnoOf(error) !== 'EEXIST') throw error
      const what = `${folder.path} belongs to a backup that was interrupted or is still running`
      throw new BackupError('OUT_EXISTS', `${what}: remove it, or choose another name`, error)
    }
    return folder
  }

  async makeFolder(name: string): Promise<void> {
    await mkdir(join(this.path, name), 0o700)
  }

  /** Replaces a file. Durable when the promise resolves. */
  write(name: string, pieces: Pieces): Promise<void> {
    return this.#write(name, 'w', pieces)
  }

  /** Extends a file. It is durable after the next `sync`. */
  async append(name: string, pieces: Pieces): Promise<void> {
    await this.#write(name, 'a', pieces)
  }

  async sync(name: string): Promise<void> {
    await this.#write(name, 'r+', [])
  }

  async #write(name: string, flags: 'w' | 'a' | 'r+', pieces: Pieces): Promise<void> {
    let bytes = 0
    const file = await open(join(this.path, name), flags, 0o600)
    try {
      for await (const piece of pieces) {
        await writeAll(file, piece)
        bytes += piece.length
      }
      if (flags !== 'a') await file.sync()
    } catch (error) {
      if (!lacksSpace(error)) throw error
      const advice = `after ${bytes} bytes of ${name}. The incomplete backup was removed: free some space, or choose another disk`
      throw new BackupError('DISK_FULL', `${this.path}: ${spaceLack(error)} ${advice}`, error)
    } finally {
      await file.close()
    }
  }

  async delete(name: string): Promise<void> {
    await rm(join(this.path, name), { force: true })
  }

  /**
   * Syncs the backup folder and renames it to its final name.
   * @param folders names of its subfolders
   */
  async finish(folders: readonly string[]): Promise<void> {
    for (const name of folders) await nodeDisk.syncFolder(join(this.path, name))
    await nodeDisk.syncFolder(this.path)
    if (await exists(this.#final))
      throw new BackupError('OUT_EXISTS', `${this.#final} was created meanwhile by another process`)
    await nodeDisk.rename(this.path, this.#final)
    await nodeDisk.syncFolder(dirname(this.#final))
  }

  async remove(): Promise<void> {
    await rm(this.path, { recursive: true, force: true })
  }
}

async function writeAll(file: FileHandle, piece: Uint8Array): Promise<void> {
  for (let at = 0; at < piece.length; ) at += (await file.write(piece, at)).bytesWritten
}
