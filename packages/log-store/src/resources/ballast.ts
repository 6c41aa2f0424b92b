/**
 * The ballast file reserves disk space against quotas, which file systems do not subtract from the free space that they
 * report. When the first write fails, the quota is exhausted, and not even deleting a topic or starting a node would
 * work. So this file is then deleted immediately to free its space.
 *
 * It is recreated at the next start, after something was deleted, and when a full disk has free space again. Trying at
 * other times would briefly use up the last free space, which kills a process that writes to a mapped page, as the
 * state store does.
 *
 * A second file reserves the space for journal checkpoints, which trims and the next start must wait for.
 */
import type { RandomFill } from '../disk/clock.ts'
import { type Disk, lacksSpace, openIfExists, removeIfExists } from '../disk/disk.ts'

export const BALLAST_FILE_NAME = 'ballast'
const UNFINISHED_FILE_NAME = 'ballast.new'
const CHECKPOINT_FILE_NAME = 'ballast-checkpoints'
/** The files that only reserve disk space. They may be deleted while the store is closed. */
export const BALLAST_FILE_NAMES: readonly string[] = [BALLAST_FILE_NAME, UNFINISHED_FILE_NAME, CHECKPOINT_FILE_NAME]
/** Write size for ballast files. The bytes are random, so that no file system can compress them. */
const CHUNK_BYTES = 1_048_576

export class Ballast {
  readonly bytes: number
  readonly #disk: Disk
  readonly #path: string
  readonly #checkpointPath: string
  readonly #unfinishedPath: string
  readonly #random: RandomFill
  #work: Promise<unknown> = Promise.resolve()
  #checkpointBytes = 0

  /** @param bytes disk space to reserve, a multiple of 1 MiB; 0 reserves none */
  constructor(disk: Disk, storeFolder: string, bytes: number, random: RandomFill) {
    this.#disk = disk
    this.#path = `${storeFolder}/${BALLAST_FILE_NAME}`
    this.#checkpointPath = `${storeFolder}/${CHECKPOINT_FILE_NAME}`
    this.#unfinishedPath = `${storeFolder}/${UNFINISHED_FILE_NAME}`
    this.bytes = bytes
    this.#random = random
  }

  /** Whether a ballast file is configured. */
  get isUsed(): boolean {
    return this.bytes > 0
  }

  /**
   * Creates the ballast file if it is missing.
   * @returns false if there is not enough space, leaving no partial file
   */
  keep(): Promise<boolean> {
    return this.#serialized(async () => !this.isUsed || (await this.#exists()) || (await this.#create()))
  }

  /** Disk space reserved for copying journaled frames to the segments. */
  get checkpointBytes(): number {
    return this.isUsed ? this.#checkpointBytes : Number.POSITIVE_INFINITY
  }

  /**
   * Grows the disk space reserved for journal checkpoints. No sync is needed: blocks that the file loses in a power cut
   * are free anyway.
   */
  holdForCheckpoints(bytes: number): Promise<void> {
    return this.#serialized(async () => {
      if (this.checkpointBytes >= bytes) return
      const path = this.#checkpointPath
      const file = (await openIfExists(this.#disk, path, 'write')) ?? (await this.#disk.open(path, 'create'))
      try {
        for (const chunk = this.#newChunk(); this.#checkpointBytes < bytes; this.#checkpointBytes += CHUNK_BYTES)
          await file.writev([chunk], this.#checkpointBytes)
      } finally {
        await file.close()
      }
    })
  }

  releaseCheckpointSpace(): Promise<void> {
    return this.#serialized(async () => {
      this.#checkpointBytes = 0
      if (this.isUsed) await removeIfExists(this.#disk, this.#checkpointPath)
    })
  }

  /** Deletes both ballast files to free their space. */
  async release(): Promise<void> {
    await Promise.all([this.#serialized(() => removeIfExists(this.#disk, this.#path)), this.releaseCheckpointSpace()])
  }

  async #exists(): Promise<boolean> {
    const file = await openIfExists(this.#disk, this.#path, 'read')
    if (file === null) return false
    try {
      return (await file.size()) >= this.bytes
    } finally {
      await file.close()
    }
  }

  async #create(): Promise<boolean> {
    const temporaryPath = this.#unfinishedPath
    await removeIfExists(this.#disk, temporaryPath)
    const chunk = this.#newChunk()
    try {
      const file = await this.#disk.open(temporaryPath, 'create')
      try {
        for (let at = 0; at < this.bytes; at += CHUNK_BYTES) await file.writev([chunk], at)
        await file.datasync()
      } finally {
        await file.close()
      }
      await this.#disk.rename(temporaryPath, this.#path)
      return true
    } catch (error) {
      await removeIfExists(this.#disk, temporaryPath)
      if (lacksSpace(error)) return false
      throw error
    }
  }

  #newChunk(): Uint8Array {
    const chunk = new Uint8Array(CHUNK_BYTES)
    this.#random(chunk)
    return chunk
  }

  #serialized<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#work.then(work)
    this.#work = done.catch(() => undefined)
    return done
  }
}
