/**
 * A redo log in front of the segments, in which the small writes of all Raft groups share one synced write. Only
 * recovery reads it. It is open while groups compete for the disk: docs/decisions/0014-one-journal-for-all-groups.md.
 *
 * One file accepts writes while its predecessor is checkpointed (copied to the segments). Invariant: a file is removed
 * only when the segments have all its frames, and both copies of the mark file cover its records.
 */

import type { RandomFill } from '../disk/clock.ts'
import { type Disk, lacksSpace, removeIfExists } from '../disk/disk.ts'
import { JOURNAL_BLOCK_BYTES, JOURNAL_FOLDER } from '../files/journal-record.ts'
import type { Ballast } from '../resources/ballast.ts'
import type { FlushScheduler } from '../resources/flush-scheduler.ts'
import { FRAME_OVERHEAD_BYTES } from '../segments/tail-cache.ts'
import { checkpointAll } from './checkpoints.ts'
import { JournalFile } from './journal-file.ts'
import {
  type JournalUser,
  JournalWriter,
  type JournalWriterParts,
  journalFailure,
  type Submission,
} from './journal-writer.ts'
import type { StoredJournal } from './stored-journal.ts'

/** A journal file may use at most this fraction of the free disk space. */
const FREE_SPACE_SHARE = 1 / 64
/** A journal file should be fully checkpointed within this fraction of the next file's lifetime. */
const CHECKPOINTS_DONE_SHARE = 0.8
/** Margin by which the reserved disk space (ballast) exceeds the space that journal checkpoints need. */
const BALLAST_AHEAD_BYTES = 2 * 1_048_576
/**
 * How long the journal stays closed after running out of space, since each attempt uses up the rest of a disk quota.
 */
const FULL_PAUSE_MS = 600_000

export interface JournalLimits {
  /** The journal stays open while it saves at least this many synced writes per second; 0 means always. Default 100. */
  readonly savedWritesMin: number
  /** How long one journal file accepts writes. Default 10 s. */
  readonly fileMs: number
  /**
   * Limit on a journal file's size and on the memory of its frames. Rotation starts at half of this. Default 64 MiB.
   */
  readonly fileBytesMax: number
}

export interface JournalParts extends JournalWriterParts {
  readonly disk: Disk
  readonly ballast: Ballast
  readonly scheduler: FlushScheduler
  readonly random: RandomFill
  readonly storeFolder: string
}

interface OpenFile {
  readonly file: JournalFile
  readonly bytesMax: number
  readonly users: Set<JournalUser>
  readonly due: PromiseWithResolvers<void>
  readonly removed: PromiseWithResolvers<void>
  memoryBytes: number
  /** Upper bound on the segment space that this journal file's frames will need. */
  checkpointBytes: number
}

export class Journal {
  readonly #parts: JournalParts
  readonly #limits: JournalLimits
  readonly #writer: JournalWriter
  readonly #files = new Set<JournalFile>()
  #state: 'forbidden' | 'allowed' | 'stopped' = 'forbidden'
  #current: OpenFile | undefined
  #newestRemoved: Promise<void> = Promise.resolve()
  #running: Promise<void> | undefined
  #lastFile = 0
  #hasFolder = false
  #pausedUntilMs = 0
  /** Segment space needed to checkpoint all open journal files. */
  #checkpointBytes = 0
  #isGrowingBallast = false
  #contention = { untilMs: 0, writes: 0 }

  constructor(parts: JournalParts, limits: Partial<JournalLimits> = {}) {
    this.#parts = parts
    this.#limits = { savedWritesMin: 100, fileMs: 10_000, fileBytesMax: 64 * 1_048_576, ...limits }
    this.#writer = new JournalWriter(parts, () => this.#pause())
  }

  get stuckMs(): number {
    return this.#writer.stuckMs
  }

  get hasCapacity(): boolean {
    const open = this.#current
    if (open === undefined || loadOf(open) >= open.bytesMax) return false
    return this.#checkpointBytes < this.#parts.ballast.checkpointBytes && this.#parts.faults.hasReserve
  }

  allow(): void {
    if (this.#state === 'forbidden') this.#state = 'allowed'
  }

  /**
   * Removes the previous process's journal files, once recovery has written their frames to the segments.
   *
   * @param retainedPaths the files to keep, since they may hold the only copy of a damaged replica's entries
   */
  async takeOver(stored: StoredJournal, retainedPaths: readonly string[]): Promise<void> {
    this.#lastFile = stored.lastFile
    this.#parts.mark.journalRecord = stored.lastRecord
    const paths = [...stored.unfinishedPaths, ...stored.paths]
    if (paths.length > 0) await this.#remove(paths.filter(path => !retainedPaths.includes(path)))
    // Sync the removals: after a power cut, a removed journal file could otherwise restore entries that this recovery
    // reported as lost.
    if (stored.hasFolder) await this.#parts.disk.syncFolder(`${this.#parts.storeFolder}/${JOURNAL_FOLDER}`)
  }

  /**
   * Counts a small write that went directly to a segment, and opens the journal if it would save enough synced writes.
   */
  noteSmallWrite(): void {
    if (this.#state !== 'allowed' || this.#running !== undefined || this.#isPaused) return
    const nowMs = this.#parts.clock.monotonicMs()
    if (nowMs >= this.#contention.untilMs) this.#contention = { untilMs: nowMs + 1_000, writes: 0 }
    this.#contention.writes += this.#parts.scheduler.competitors
    if (this.#contention.writes < this.#limits.savedWritesMin) return
    this.#contention.writes = 0
    this.#running = this.#run()
      .catch((error: unknown) => this.#parts.faults.raise(journalFailure(error)))
      .finally(() => (this.#running = undefined))
  }

  /** Queues a write for the journal. Allowed only while {@link hasCapacity}. */
  submit(submission: Submission): void {
    const open = this.#current!
    // Reserve segment space for twice the bytes: after a crash, recovery writes the frames again if the mark file does
    // not cover their journal checkpoint yet.
    const checkpointBytes = 2 * submission.bytes + (open.users.has(submission.user) ? 0 : JOURNAL_BLOCK_BYTES)
    open.checkpointBytes += checkpointBytes
    this.#checkpointBytes += checkpointBytes
    if (!this.#isGrowingBallast && this.#needsBallast) void this.#growBallast()
    open.users.add(submission.user)
    open.memoryBytes += submission.bytes + submission.frames.length * FRAME_OVERHEAD_BYTES
    if (2 * loadOf(open) >= open.bytesMax) open.due.resolve()
    this.#writer.submit(open.file, submission)
  }

  /** Checkpoints and removes all journal files, unless the store is halted. */
  async close(): Promise<void> {
    this.#state = 'stopped'
    this.refuseWrites()
    if (this.#running !== undefined) await this.#parts.faults.orHalted(this.#running)
    // Leave the journal files open if a write is still running, since it uses one of their descriptors.
    if (this.stuckMs === 0) for (const file of this.#files) await this.#closeFile(file)
  }

  /** Resolves when all current journal files are durably removed. */
  async drain(): Promise<void> {
    this.#current?.due.resolve()
    await this.#newestRemoved
    if (this.#hasFolder) await this.#parts.disk.syncFolder(`${this.#parts.storeFolder}/${JOURNAL_FOLDER}`)
  }

  /** Stops writes to the current journal file, which starts copying its frames to the segments. */
  refuseWrites(): void {
    this.#current?.due.resolve()
    this.#current = undefined
  }

  get #isPaused(): boolean {
    return this.#parts.clock.monotonicMs() < this.#pausedUntilMs
  }

  #pause(): void {
    this.#pausedUntilMs = this.#parts.clock.monotonicMs() + FULL_PAUSE_MS
    this.refuseWrites()
  }

  /**
   * Grows the ballast for journal checkpoints until it suffices. It must loop: a journal short of ballast gets no
   * writes, so none would call this again.
   */
  async #growBallast(): Promise<void> {
    const { ballast, faults } = this.#parts
    this.#isGrowingBallast = true
    try {
      while (this.#needsBallast) await ballast.holdForCheckpoints(this.#checkpointBytes + 2 * BALLAST_AHEAD_BYTES)
    } catch (error) {
      if (lacksSpace(error)) this.#pause()
      else faults.raise(journalFailure(error))
    }
    this.#isGrowingBallast = false
  }

  get #needsBallast(): boolean {
    const wantedBytes = this.#checkpointBytes + BALLAST_AHEAD_BYTES
    return this.#current !== undefined && this.#parts.ballast.checkpointBytes < wantedBytes
  }

  async #run(): Promise<void> {
    const { clock, ballast } = this.#parts
    let open = await this.#rotate(true)
    for (let sinceMs = clock.monotonicMs(); open !== undefined; ) {
      await open.due.promise
      const seconds = (clock.monotonicMs() - sinceMs) / 1_000
      const isUseful = this.#writer.savedWrites >= this.#limits.savedWritesMin * seconds
      const next = await this.#rotate(isUseful && this.#current === open && open.users.size > 0)
      sinceMs = clock.monotonicMs()
      await this.#retire(open, sinceMs)
      open = next
    }
    await ballast.releaseCheckpointSpace()
  }

  /** Directs further writes to a new journal file, or to the segments. */
  async #rotate(wantsFile: boolean): Promise<OpenFile | undefined> {
    const open = wantsFile && this.#parts.faults.hasReserve ? await this.#createFile() : undefined
    this.#current = open
    this.#writer.savedWrites = 0
    if (this.#state === 'stopped' || this.#isPaused) this.refuseWrites()
    return open
  }

  /**
   * Creates the next journal file.
   * @returns undefined on a full disk
   */
  async #createFile(): Promise<OpenFile | undefined> {
    const { disk, storeFolder, random, space, ballast, clock } = this.#parts
    const folder = `${storeFolder}/${JOURNAL_FOLDER}`
    try {
      if (!this.#hasFolder) {
        await disk.makeFolder(folder)
        await disk.syncFolder(storeFolder)
        this.#hasFolder = true
      }
      await ballast.holdForCheckpoints(this.#checkpointBytes + BALLAST_AHEAD_BYTES)
      const file = await JournalFile.create(disk, folder, ++this.#lastFile, random)
      this.#files.add(file)
      const due = Promise.withResolvers<void>()
      const timer = clock.after(this.#limits.fileMs, due.resolve)
      void due.promise.then(() => timer.cancel())
      const bytesMax = Math.min(this.#limits.fileBytesMax, space.freeBytes * FREE_SPACE_SHARE)
      const removed = Promise.withResolvers<void>()
      this.#newestRemoved = removed.promise
      return { file, bytesMax, users: new Set(), due, removed, memoryBytes: 0, checkpointBytes: 0 }
    } catch (error) {
      if (!lacksSpace(error)) throw error
      this.#pause()
      return undefined
    }
  }

  async #retire({ file, users, checkpointBytes, removed }: OpenFile, sinceMs: number): Promise<void> {
    await this.#writer.finish(file)
    await checkpointAll([...users], this.#parts.scheduler, () => this.#lifeShare(sinceMs) / CHECKPOINTS_DONE_SHARE)
    this.#checkpointBytes -= checkpointBytes
    // Keep the journal file: a halted store closes its logs without copying journaled frames to the segments.
    if (this.#parts.faults.halted) return
    await this.#closeFile(file)
    await this.#remove([file.path])
    removed.resolve()
  }

  /** The elapsed fraction of the current journal file's lifetime, by time or size; 1 if there is no current file. */
  #lifeShare(sinceMs: number): number {
    const open = this.#current
    if (open === undefined) return 1
    return Math.max(
      (this.#parts.clock.monotonicMs() - sinceMs) / this.#limits.fileMs,
      (2 * loadOf(open)) / open.bytesMax,
    )
  }

  async #closeFile(file: JournalFile): Promise<void> {
    if (this.#files.delete(file)) await file.close()
  }

  /** Removes journal files. No folder sync is needed, because recovery skips frames that the segments already have. */
  async #remove(paths: readonly string[]): Promise<void> {
    const { disk, mark, space } = this.#parts
    await mark.writeBothCopies()
    for (const path of paths) await removeIfExists(disk, path)
    space.freed()
  }
}

function loadOf({ file, memoryBytes }: OpenFile): number {
  return Math.max(file.bytes, memoryBytes)
}
