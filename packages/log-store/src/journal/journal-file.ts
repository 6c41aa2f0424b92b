/** One file of the journal. It is only appended to, and never reused. */
import type { RandomFill } from '../disk/clock.ts'
import { type Disk, type DiskFile, removeIfExists } from '../disk/disk.ts'
import { encodeJournalRecord, type JournalClaim, type JournalWrite, journalFileName } from '../files/journal-record.ts'
import { zeroesAfter } from '../files/prepared-space.ts'
import { SALT_BYTES } from '../files/round-record.ts'

export class JournalFile {
  readonly path: string
  readonly #salt: Uint8Array
  readonly #file: DiskFile
  #end = 0
  #preparedEnd = 0

  private constructor(path: string, salt: Uint8Array, file: DiskFile) {
    this.path = path
    this.#salt = salt
    this.#file = file
  }

  /** Creates an empty journal file and syncs its folder. */
  static async create(disk: Disk, folder: string, number: number, random: RandomFill): Promise<JournalFile> {
    const salt = new Uint8Array(SALT_BYTES)
    random(salt)
    const path = `${folder}/${journalFileName(number, salt)}`
    await (await disk.open(path, 'create')).close()
    try {
      await disk.syncFolder(folder)
      return new JournalFile(path, salt, await disk.open(path, 'writeThrough'))
    } catch (error) {
      await removeIfExists(disk, path)
      throw error
    }
  }

  /** Total length of the journal file's records. */
  get bytes(): number {
    return this.#end
  }

  /** Appends one journal record, which is durable when the promise resolves. */
  async append(number: number, previous: readonly JournalClaim[], writes: readonly JournalWrite[]): Promise<void> {
    const start = this.#end
    const record = encodeJournalRecord({ number, salt: this.#salt, position: start }, previous, writes)
    const end = start + record.length
    const zeroes = zeroesAfter({
      start,
      end,
      segmentBytesMax: Number.POSITIVE_INFINITY,
      preparedEnd: this.#preparedEnd,
    })
    await this.#file.writev(zeroes.length === 0 ? [record] : [record, zeroes], start)
    this.#preparedEnd = Math.max(this.#preparedEnd, end + zeroes.length)
    this.#end = end
  }

  close(): Promise<void> {
    return this.#file.close()
  }
}
