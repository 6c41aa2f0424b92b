/**
 * Space held back for a limit that the node cannot see: file systems do not subtract the quota of a user or folder from
 * the free space that they report. When the first write fails, the quota is used up completely, and then not even a
 * topic could be deleted or a node started. So this file is deleted at once, which frees its space.
 *
 * It is created again at the next start, after something was deleted, and when a full disk has room again. Trying that
 * at other times would briefly use up the last of the space, and then a process that writes to a mapped page, as the
 * state store does, is killed.
 *
 * A second file holds the space for the checkpoints of the journal. Trims and the next start have to wait for those.
 */
import type { RandomFill } from '../disk/clock.ts'
import { type Disk, lacksSpace, openIfThere, removeIfThere } from '../disk/disk.ts'

export const BALLAST_FILE_NAME = 'ballast'
const UNFINISHED_FILE_NAME = 'ballast.new'
const CHECKPOINT_FILE_NAME = 'ballast-checkpoints'
/** The files in a store's folder that only hold space. They may be deleted while the store is closed. */
export const BALLAST_FILE_NAMES: readonly string[] = [BALLAST_FILE_NAME, UNFINISHED_FILE_NAME, CHECKPOINT_FILE_NAME]
/** Written at a time. The bytes are random, so that no file system can compress them. */
const PIECE_BYTES = 1_048_576

export class Ballast {
  readonly bytes: number
  readonly #disk: Disk
  readonly #path: string
  readonly #checkpointPath: string
  readonly #unfinishedPath: string
  readonly #random: RandomFill
  #work: Promise<unknown> = Promise.resolve()
  #checkpointBytes = 0

  /** @param bytes a multiple of 1 MiB; 0: no space is held back */
  constructor(disk: Disk, storeFolder: string, bytes: number, random: RandomFill) {
    this.#disk = disk
    this.#path = `${storeFolder}/${BALLAST_FILE_NAME}`
    this.#checkpointPath = `${storeFolder}/${CHECKPOINT_FILE_NAME}`
    this.#unfinishedPath = `${storeFolder}/${UNFINISHED_FILE_NAME}`
    this.bytes = bytes
    this.#random = random
  }

  /** Whether any space is to be held back. */
  get isUsed(): boolean {
    return this.bytes > 0
  }

  /**
   * Creates the file if it is missing. @returns false if there is not enough space; then no part of the file remains
   */
  keep(): Promise<boolean> {
    return this.#afterOthers(async () => !this.isUsed || (await this.#isThere()) || (await this.#make()))
  }

  /** The space that is held for checkpoints. */
  get checkpointBytes(): number {
    return this.isUsed ? this.#checkpointBytes : Number.POSITIVE_INFINITY
  }

  /** Raises {@link checkpointBytes}. It needs no sync: what a power cut takes from the file is free. */
  holdForCheckpoints(bytes: number): Promise<void> {
    return this.#afterOthers(async () => {
      if (this.checkpointBytes >= bytes) return
      const path = this.#checkpointPath
      const file = (await openIfThere(this.#disk, path, 'write')) ?? (await this.#disk.open(path, 'create'))
      try {
        for (const piece = this.#newPiece(); this.#checkpointBytes < bytes; this.#checkpointBytes += PIECE_BYTES)
          await file.writev([piece], this.#checkpointBytes)
      } finally {
        await file.close()
      }
    })
  }

  releaseCheckpointSpace(): Promise<void> {
    return this.#afterOthers(async () => {
      this.#checkpointBytes = 0
      if (this.isUsed) await removeIfThere(this.#disk, this.#checkpointPath)
    })
  }

  /** Deletes both files, so that others can use their space. */
  async release(): Promise<void> {
    await Promise.all([this.#afterOthers(() => removeIfThere(this.#disk, this.#path)), this.releaseCheckpointSpace()])
  }

  async #isThere(): Promise<boolean> {
    const file = await openIfThere(this.#disk, this.#path, 'read')
    if (file === null) return false
    try {
      return (await file.size()) >= this.bytes
    } finally {
      await file.close()
    }
  }

  async #make(): Promise<boolean> {
    const temporaryPath = this.#unfinishedPath
    await removeIfThere(this.#disk, temporaryPath)
    const piece = this.#newPiece()
    try {
      const file = await this.#disk.open(temporaryPath, 'create')
      try {
        for (let at = 0; at < this.bytes; at += PIECE_BYTES) await file.writev([piece], at)
        await file.datasync()
      } finally {
        await file.close()
      }
      await this.#disk.rename(temporaryPath, this.#path)
      return true
    } catch (error) {
      await removeIfThere(this.#disk, temporaryPath)
      if (lacksSpace(error)) return false
      throw error
    }
  }

  #newPiece(): Uint8Array {
    const piece = new Uint8Array(PIECE_BYTES)
    this.#random(piece)
    return piece
  }

  #afterOthers<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#work.then(work)
    this.#work = done.catch(() => undefined)
    return done
  }
}
