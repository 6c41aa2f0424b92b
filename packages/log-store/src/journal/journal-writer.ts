/** Group commit: everything that arrives while one record of the journal is written joins the next one. */
import { asError, LogError } from '../contract/log-error.ts'
import type { Clock } from '../disk/clock.ts'
import { lacksSpace } from '../disk/disk.ts'
import { JOURNAL_FRAMES_BYTES_MAX, type JournalClaim, type JournalWrite } from '../files/journal-record.ts'
import type { MarkFile } from '../files/mark-file.ts'
import { FlushScheduler, type FlushTask } from '../resources/flush-scheduler.ts'
import type { SpaceWatch } from '../resources/space-watch.ts'
import type { StorageFaults } from '../resources/storage-faults.ts'
import type { JournalFile } from './journal-file.ts'

/** The log of a Raft group, as the journal sees it. */
export interface JournalUser {
  /**
   * Called when the log's oldest pending write is durable in the journal. The log must synchronously note that in the
   * mark file.
   */
  stored(): void
  /** Called when the journal rejects the log's pending writes, which must then go to the log's segments. */
  returned(): void
  /** Resolves when the log's segments have all writes journaled so far, or the log is closed. */
  checkpoint(): Promise<void>
}

export interface JournalWriterParts {
  readonly clock: Clock
  readonly faults: StorageFaults
  readonly space: SpaceWatch
  readonly mark: MarkFile
  readonly counters: { bytesWritten: number }
}

export interface Submission extends JournalWrite {
  readonly user: JournalUser
}

export class JournalWriter implements FlushTask {
  /** Number of synced writes that Raft groups have saved by sharing journal records. */
  savedWrites = 0
  readonly #parts: JournalWriterParts
  readonly #onFull: () => void
  /** The journal has its own flush scheduler, so that acknowledgements do not wait behind writes to segments. */
  readonly #scheduler: FlushScheduler
  readonly #waiting: { readonly file: JournalFile; readonly submission: Submission }[] = []
  #previous: readonly JournalClaim[] = []
  #onProgress: (() => void) | undefined

  /**
   * @param onFull called when a write fails for lack of space. After that, nothing may be submitted to an existing
   * journal file
   */
  constructor(parts: JournalWriterParts, onFull: () => void) {
    this.#parts = parts
    this.#onFull = onFull
    this.#scheduler = new FlushScheduler(1, () => parts.clock.monotonicMs())
  }

  get dirty(): boolean {
    return this.#waiting.length > 0 && !this.#parts.faults.halted
  }

  get stuckMs(): number {
    return this.#scheduler.stuckMs()
  }

  submit(file: JournalFile, submission: Submission): void {
    this.#waiting.push({ file, submission })
    this.#scheduler.request(this)
  }

  /** Resolves when all writes submitted to the oldest journal file have completed. One caller at a time. */
  async finish(file: JournalFile): Promise<void> {
    while (this.#waiting[0]?.file === file) await new Promise<void>(resolve => (this.#onProgress = resolve))
  }

  async flush(): Promise<void> {
    try {
      await this.#writeRecord()
    } catch (error) {
      this.#parts.faults.raise(journalFailure(error))
    }
    this.#onProgress?.()
  }

  async #writeRecord(): Promise<void> {
    const { faults, mark, space, counters } = this.#parts
    const { file } = this.#waiting[0]!
    const batch = this.#nextBatch(file)
    const start = file.bytes
    const append = (): Promise<void> =>
      file.append(mark.journalRecord + 1, this.#previous, batch).catch((error: unknown) => {
        if (!lacksSpace(error)) throw error
        this.#onFull()
        for (const { submission } of this.#waiting.splice(0)) submission.user.returned()
      })
    if (!(await faults.writeThrough(this, file.path, append)) || file.bytes === start) return
    counters.bytesWritten += file.bytes - start
    space.wrote(file.bytes - start)
    this.#waiting.splice(0, batch.length)
    this.#previous = [...new Map(batch.map(({ user, claim }) => [user, claim])).values()]
    this.savedWrites += this.#previous.length - 1
    mark.journalRecord++
    for (const { user } of batch) user.stored()
  }

  #nextBatch(file: JournalFile): readonly Submission[] {
    const batch: Submission[] = []
    let bytes = 0
    for (const next of this.#waiting) {
      bytes += next.submission.bytes
      if (next.file !== file || bytes > JOURNAL_FRAMES_BYTES_MAX) break
      batch.push(next.submission)
    }
    return batch
  }
}

export function journalFailure(error: unknown): LogError {
  const cause = asError(error)
  const advice = 'Everything acknowledged is durable. Check the disk, then start the node again'
  return new LogError('IO', `the journal has failed (${cause.message}). ${advice}`, cause)
}
