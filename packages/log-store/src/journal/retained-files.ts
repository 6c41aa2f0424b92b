/**
 * The journal files of an earlier process that are kept for damaged replicas, because they may hold the only copy of
 * their entries.
 *
 * Invariant: a file keeps all readable frames of the replicas that need it. The segments have the frames of all others,
 * so those may be removed at any time.
 */
import { Semaphore } from '@millrace/record'
import { asError, LogError } from '../contract/log-error.ts'
import type { Clock, Timer } from '../disk/clock.ts'
import { type Disk, readWhole, removeIfExists, replaceWhole } from '../disk/disk.ts'
import { JOURNAL_FOLDER, parseJournalFileName } from '../files/journal-record.ts'
import type { SpaceWatch } from '../resources/space-watch.ts'
import type { StoredJournal } from './stored-journal.ts'
import { stripFile } from './strip-file.ts'

/** How often the replicas that need a file are looked at. */
const POLL_MS = 1_000

export interface RetainedFilesParts {
  readonly disk: Disk
  readonly clock: Clock
  readonly space: Pick<SpaceWatch, 'freed'>
  readonly onProblem: (problem: Error) => void
}

interface RetainedFile {
  readonly path: string
  /** The Raft groups whose replicas need the file. */
  readonly holders: Set<number>
  /** The Raft groups that have readable frames in the file. */
  groups: ReadonlySet<number>
  /** Until the file is stripped, unreadable parts of it may hold frames of any Raft group. */
  isStripped: boolean
}

export class RetainedFiles {
  readonly #parts: RetainedFilesParts
  readonly #folder: string
  readonly #isDamaged: (group: number) => boolean
  readonly #files = new Set<RetainedFile>()
  readonly #changing = new Semaphore(1)
  #timer: Timer | undefined
  #isClosed = false

  /** @param isDamaged whether a Raft group's replica is refused, or is known to have lost the end of its log */
  constructor(parts: RetainedFilesParts, storeFolder: string, isDamaged: (group: number) => boolean) {
    this.#parts = parts
    this.#folder = `${storeFolder}/${JOURNAL_FOLDER}`
    this.#isDamaged = isDamaged
  }

  /** The Raft groups that have readable frames in the files. */
  get groups(): readonly number[] {
    return [...this.#files].flatMap(({ groups }) => [...groups])
  }

  /**
   * Chooses the files to keep, after recovery.
   *
   * @param groups all Raft groups of the store
   * @returns the paths of the kept files
   */
  retain(stored: StoredJournal, groups: readonly number[]): readonly string[] {
    const pathsOf = (group: number): readonly string[] =>
      stored.unattributedLoss > 0 ? stored.paths : stored.pathsOf(group)
    const damaged = groups.filter(this.#isDamaged)
    for (const path of stored.paths) {
      const holders = new Set(damaged.filter(group => pathsOf(group).includes(path)))
      if (holders.size > 0) this.#files.add({ path, holders, groups: stored.groupsIn(path), isStripped: false })
    }
    return Array.from(this.#files, ({ path }) => path)
  }

  /** Deletes each file soon after the last replica that needs it is repaired. */
  watch(): void {
    if (this.#files.size === 0 || this.#isClosed) return
    this.#timer = this.#parts.clock.after(POLL_MS, () => {
      void this.#changing
        .run(() => this.#release())
        .then(
          () => this.watch(),
          // The next purge, drop or start tries again.
          (error: unknown) => this.#parts.onProblem(asError(error)),
        )
    })
  }

  /**
   * Durably removes a Raft group's frames from all files.
   * @throws LogError `IO` if the group's own replica needs a file; the system's error
   */
  async purge(group: number): Promise<void> {
    if (this.#files.size === 0) return
    await this.#changing.run(async () => {
      await this.#release()
      for (const file of this.#files) {
        if (file.holders.has(group))
          throw new LogError('IO', `${file.path} is retained until this replica has its lost entries again`)
        if (!file.isStripped || file.groups.has(group)) await this.#strip(file)
      }
    })
  }

  /** Removes the frames of a dropped replica. Never rejects, because a drop must succeed on a full disk. */
  async drop(group: number): Promise<void> {
    for (const { holders } of this.#files) holders.delete(group)
    await this.purge(group).catch((error: unknown) => this.#parts.onProblem(asError(error)))
  }

  /** Resolves when no file is being changed. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    await this.#changing.run(async () => undefined)
  }

  async #release(): Promise<void> {
    const { disk, space } = this.#parts
    for (const file of this.#files) {
      for (const group of file.holders) if (!this.#isDamaged(group)) file.holders.delete(group)
      if (file.holders.size > 0) continue
      // A failed attempt to strip the file may have left a copy.
      await removeIfExists(disk, `${file.path}.new`)
      await removeIfExists(disk, file.path)
      await disk.syncFolder(this.#folder)
      this.#files.delete(file)
      space.freed()
    }
  }

  async #strip(file: RetainedFile): Promise<void> {
    const { disk } = this.#parts
    const name = file.path.slice(this.#folder.length + 1)
    const kept = new Set(file.holders)
    const bytes = await readWhole(disk, file.path)
    if (bytes !== null)
      await replaceWhole(disk, this.#folder, name, stripFile(bytes, parseJournalFileName(name)!.salt, kept))
    file.groups = new Set([...file.groups].filter(group => kept.has(group)))
    file.isStripped = true
  }
}
