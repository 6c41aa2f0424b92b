/**
 * A background scrubber that repeatedly reads all stored data, to find damage while other replicas still have the
 * entries.
 *
 * One reader serves all logs, in small rate-limited reads. After each read it sleeps for a multiple of the read's
 * duration plus its scheduling delay. So it slows down when the disk or the event loop is busy, and yields to appends
 * and other readers. Damage is handled as if any other read had found it.
 */
import { asError } from '../contract/log-error.ts'
import type { StoredDataProgress } from '../contract/log-store.ts'
import type { Clock, Timer } from '../disk/clock.ts'
import type { Disk, DiskFile } from '../disk/disk.ts'
import { changedFile } from '../disk/disk.ts'
import type { SegmentedGroupLog } from '../log/segmented-group-log.ts'
import type { Segment } from '../segments/segment.ts'
import { type ScanOptions, type SegmentScan, scanSegment } from '../segments/segment-scanner.ts'

/** Bytes per disk read of the background check. Also limits how long the event loop is blocked. */
const CHUNK_BYTES = 131_072
/**
 * Sleep time per unit of work time, so that the background check uses at most a tenth of the disk and the event loop.
 */
const SLEEP_FACTOR = 9
const SLEEP_MS_MAX = 5_000

export interface StoredDataCheckOptions {
  readonly disk: Disk
  readonly clock: Clock
  readonly bytesPerSecondMax: number
  /** Minimum time between the starts of two background checks of all logs. */
  readonly roundMsMin: number
  /**
   * The log that the background check verifies first, as a fraction in [0, 1) of the list of logs. It should differ at
   * each start, so that frequent restarts do not always check the same logs.
   */
  readonly firstLog: number
  readonly logs: () => Iterable<SegmentedGroupLog>
  /** Called when damage is found in the log of a Raft group. */
  readonly onDamage: (group: number) => void
  readonly onProblem: (error: Error) => void
}

export class StoredDataCheck {
  readonly progress: StoredDataProgress = { bytesChecked: 0, bytesTotal: 0, lastRoundEndedMs: 0, damaged: 0 }
  readonly #options: StoredDataCheckOptions
  #running: Promise<void> = Promise.resolve()
  #stopped = false
  #sleeping: { readonly timer: Timer; readonly end: () => void } | null = null
  /** How long the background check's last disk read took, plus how late it started. */
  #delayMs = 0

  constructor(options: StoredDataCheckOptions) {
    this.#options = options
  }

  start(): void {
    this.#running = this.#run().catch(this.#options.onProblem)
  }

  /** Stops the background check, and resolves when no read is in flight. */
  stop(): Promise<void> {
    this.#stopped = true
    this.#sleeping?.timer.cancel()
    this.#sleeping?.end()
    return this.#running
  }

  async #run(): Promise<void> {
    const { clock, roundMsMin, logs, firstLog } = this.#options
    let startAt = firstLog
    while (!this.#stopped) {
      const startedMs = clock.monotonicMs()
      const all = [...logs()].sort((a, b) => a.group - b.group)
      const first = Math.floor(startAt * all.length)
      startAt = 0
      await this.#round([...all.slice(first), ...all.slice(0, first)])
      await this.#sleep(Math.max(1_000, startedMs + roundMsMin - clock.monotonicMs()))
    }
  }

  async #round(logs: readonly SegmentedGroupLog[]): Promise<void> {
    const { progress } = this
    progress.bytesChecked = 0
    progress.bytesTotal = logs.flatMap(sourcesOf).reduce((sum, { end }) => sum + end, 0)
    for (const log of logs) await this.#check(log)
    if (this.#stopped) return
    // Report all bytes as checked once every log was visited, although the logs may have grown or shrunk since the
    // total was computed.
    progress.bytesChecked = progress.bytesTotal
    progress.lastRoundEndedMs = this.#options.clock.wallMs()
  }

  async #check(log: SegmentedGroupLog): Promise<void> {
    for (const source of sourcesOf(log)) {
      if (this.#stopped) return
      try {
        const found = await log.repair.check(source, options => this.#scan(source, options))
        this.progress.damaged += found
        if (found > 0) this.#options.onDamage(log.group)
      } catch (error) {
        if (this.#stopped) return
        this.#options.onProblem(asError(error))
      }
    }
  }

  async #scan({ path, header }: Segment, options: ScanOptions): Promise<SegmentScan> {
    const file = await this.#open(path)
    try {
      return await scanSegment(file, header, { ...options, chunkBytes: CHUNK_BYTES })
    } finally {
      await file.close()
    }
  }

  /** Opens a file whose reads are throttled for the background check. */
  async #open(path: string): Promise<DiskFile> {
    const { disk, clock } = this.#options
    const file = await disk.open(path, 'readPast')
    return changedFile(file, {
      read: async (into, position) => {
        await this.#waitBeforeRead(into.length)
        const startedMs = clock.monotonicMs()
        const count = await file.read(into, position)
        this.#delayMs += clock.monotonicMs() - startedMs
        this.progress.bytesChecked = Math.min(this.progress.bytesTotal, this.progress.bytesChecked + count)
        return count
      },
    })
  }

  /**
   * Sleeps before a read to throttle the background check.
   * @throws Error if the check is stopped
   */
  async #waitBeforeRead(bytes: number): Promise<void> {
    const { clock, bytesPerSecondMax } = this.#options
    const sleepMs = Math.min(SLEEP_MS_MAX, (bytes / bytesPerSecondMax) * 1_000 + SLEEP_FACTOR * this.#delayMs)
    const dueMs = clock.monotonicMs() + sleepMs
    await this.#sleep(sleepMs)
    if (this.#stopped) throw new Error('the check of stored data is stopped')
    this.#delayMs = Math.max(0, clock.monotonicMs() - dueMs)
  }

  #sleep(ms: number): Promise<void> {
    if (this.#stopped) return Promise.resolve()
    return new Promise(resolve => {
      const end = (): void => {
        this.#sleeping = null
        resolve()
      }
      this.#sleeping = { end, timer: this.#options.clock.after(ms, end) }
    })
  }
}

/** The segments and patches that have a file. */
function sourcesOf({ repair }: SegmentedGroupLog): readonly Segment[] {
  const patches = repair.patches.map(({ source }) => source)
  return [...repair.segments.filter(({ lost, isGone }) => lost === undefined && isGone !== true), ...patches]
}
