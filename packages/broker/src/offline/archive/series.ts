/** Writes one series: a full copy of the cluster, and then the frames up to one cut after the other. */
import { clearInterval, performance, setInterval } from '@millrace/record/real-timers'
import { CUT_LEVEL, InvariantError } from '@millrace/topics'
import type { CatalogueContents } from '@millrace/topics/offline'
import { BackupError } from '../backup/backup-error.ts'
import { type NodeAccess, PATIENCE_MS } from '../backup/create/backup-nodes.ts'
import { chosenTopics, leftOutOf } from '../backup/create/backup-plan.ts'
import { type BackupProgress, BackupRun, type FoundCluster } from '../backup/create/backup-run.ts'
import type { CopyHead } from '../backup/create/copy.ts'
import { copyUpToCut } from '../backup/create/copy-up-to-cut.ts'
import { type CutCluster, Cutter, FOLLOW_MS, retryPauseMs } from '../backup/create/cutter.ts'
import type { Archive } from './archive.ts'
import { SeriesCopy } from './series-copy.ts'
import { newSeriesName } from './series-list.ts'
import { SeriesWriter } from './series-writer.ts'

/** A series stores a cut at least this often, even an unchanged one, and reports it to the cluster. */
export const HEARTBEAT_MS = 300_000
const HOUR_MS = 3_600_000
const RETRY_MS_MAX = 60_000
/** Between two cuts, all Raft groups are followed at the first interval, and busy ones at the second. */
const LEASES_MS = 2 * FOLLOW_MS
const BUSY_FOLLOW_MS = 250
/** Fewer later bytes than these never justify a new copy. */
const LATER_BYTES_MIN = 2 ** 30
/** Copies that fail again and again take a tenth of the time at most, since the store keeps their bytes too. */
const FAILED_COPY_PAUSES = 9

export interface SeriesOptions extends NodeAccess {
  readonly archive: Archive
  /** Undefined for all topics. */
  readonly topics?: readonly string[] | undefined
  /** The time between two cuts. */
  readonly everyMs: number
  /** The age at which the next series begins. */
  readonly fullEveryMs: number
  /** Whether to end after one cut. */
  readonly once?: boolean | undefined
  readonly log: (level: 'info' | 'warn', message: string) => void
  /** Is called repeatedly until the first cut. */
  readonly onProgress?: ((progress: BackupProgress) => void) | undefined
  readonly signal: AbortSignal
}

export class Series {
  readonly name: string
  readonly clusterId: string
  /** Resolves when nothing runs any more, with the error unless the series was stopped or has done its single cut. */
  readonly ended: Promise<unknown>
  /** The time of the last stored cut. */
  cutMs: number | undefined
  isOver = false
  readonly #options: SeriesOptions
  readonly #onChange: () => void
  readonly #over = new AbortController()
  #isStopped = false
  readonly #writer: SeriesWriter
  readonly #run: BackupRun
  readonly #startedMs = performance.now()
  #copyBytes = Number.POSITIVE_INFINITY
  #heartbeatMs = Number.NEGATIVE_INFINITY

  /**
   * Starts the series.
   *
   * @param isFirst whether a selected topic must exist. One that is deleted later is archived again when it returns
   * @param onChange is called after each cut, and at the end
   */
  constructor(options: SeriesOptions, cluster: FoundCluster, isFirst: boolean, onChange: () => void) {
    const { archive, topics, once, log } = options
    const warn = (message: string): void => log('warn', message)
    const onProgress = ({ warning, ...progress }: BackupProgress): void => {
      if (warning !== undefined) warn(warning)
      else if (this.cutMs === undefined) options.onProgress?.(progress)
    }
    this.#options = options
    this.#onChange = onChange
    this.clusterId = cluster.addresses.clusterId
    this.name = newSeriesName(this.clusterId, topics)
    const stallMsMax = once ? 2 * PATIENCE_MS : HOUR_MS
    this.#writer = new SeriesWriter({ archive, series: this.name, stallMsMax, over: this.#over, warn })
    const target = {
      begin: (head: CopyHead) => SeriesCopy.begin(this.#writer, head),
      ready: () => this.#writer.ready(),
      isContinuous: once !== true,
    }
    this.#run = new BackupRun({ ...options, onProgress, signal: this.#over.signal }, cluster, target)
    this.ended = this.#write(isFirst)
  }

  /** The number of objects that must be in the store. */
  get confirmed(): number {
    return this.#writer.confirmed
  }

  /** Why the next series should begin. Each shortens what a restore must read, and lets older bytes expire. */
  get dueReason(): string | undefined {
    if (performance.now() - this.#startedMs >= this.#options.fullEveryMs) return 'a full copy is due'
    const laterBytes = this.#writer.bytes - this.#copyBytes
    return laterBytes > Math.max(this.#copyBytes, LATER_BYTES_MIN)
      ? 'the changes outweigh the last full copy'
      : undefined
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#over.abort()
    await this.ended
  }

  async #write(isFirst: boolean): Promise<unknown> {
    const { topics, once } = this.#options
    const timer = setInterval(() => this.#writer.keepAlive(HEARTBEAT_MS + RETRY_MS_MAX), RETRY_MS_MAX)
    try {
      const catalogue = await this.#run.copyCatalogue()
      if (catalogue.featureLevel < CUT_LEVEL)
        throw new BackupError(
          'TOO_OLD',
          `an archive needs feature level ${CUT_LEVEL}: finish the upgrade of the cluster`,
        )
      if (isFirst) chosenTopics(catalogue, topics)
      if (once) await this.#store(await copyUpToCut(this.#run, this.#select(catalogue)))
      else await this.#follow()
      return undefined
    } catch (error) {
      if (this.#isStopped) return undefined
      if (!(error instanceof InvariantError)) return error
      return new BackupError(
        'TOO_OLD',
        `upgrade the archiver, which cannot read the catalogue: ${error.message}`,
        error,
      )
    } finally {
      clearInterval(timer)
      this.#over.abort()
      await this.#writer.settled()
      this.isOver = true
      this.#onChange()
    }
  }

  #select({ topics }: CatalogueContents): ReadonlySet<number> | undefined {
    const names = this.#options.topics
    return names && new Set(topics.flatMap(({ info }) => (names.includes(info.name) ? info.id : [])))
  }

  async #follow(): Promise<never> {
    const run = this.#run
    const cutter = new Cutter(run, catalogue => this.#select(catalogue))
    for (let failures = 0; ; ) {
      const startedMs = performance.now()
      const uncopied = await cutter.copyMissing()
      const copiedMs = performance.now()
      const outcome = uncopied ?? (await cutter.cut(failures))
      if (!('error' in outcome)) {
        failures = 0
        await this.#store(outcome)
        await this.#wait(cutter, copiedMs + this.#options.everyMs, run.copies.takeBusy())
      } else if (outcome.kind === 'busy') {
        await run.pause(retryPauseMs(outcome, failures, RETRY_MS_MAX))
      } else {
        if (outcome.kind === 'refused' && this.cutMs === undefined) throw outcome.error
        run.reportProgress(`${outcome.error.message}; trying again`)
        const wastedMs = outcome.kind !== 'wait' && failures > 1 ? copiedMs - startedMs : 0
        const pauseMs = Math.max(retryPauseMs(outcome, failures++, RETRY_MS_MAX), FAILED_COPY_PAUSES * wastedMs)
        await this.#wait(cutter, performance.now() + Math.min(pauseMs, HOUR_MS))
        await run.refreshAddresses()
        await cutter.follow()
      }
    }
  }

  /**
   * Keeps the leases during a long wait. Busy partitions are followed closely, so that the next cut finds little to fetch:
   * it is stored sooner, and the nodes are spared a burst of reads.
   */
  async #wait(cutter: Cutter, endMs: number, busy: ReadonlySet<number> = new Set()): Promise<void> {
    const pauseMs = busy.size > 0 ? BUSY_FOLLOW_MS : LEASES_MS
    for (let leasesMs = performance.now() + LEASES_MS; endMs - performance.now() > pauseMs; ) {
      await this.#run.pause(pauseMs)
      const isDue = busy.size === 0 || performance.now() >= leasesMs
      if (isDue) leasesMs = performance.now() + LEASES_MS
      await cutter.follow(isDue ? undefined : busy)
    }
    await this.#run.pause(Math.max(0, endMs - performance.now()))
  }

  async #store({ catalogue, plans, cutMs }: CutCluster): Promise<void> {
    const run = this.#run
    const { copies, cataloguePlan } = run
    const isHeartbeat = performance.now() - this.#heartbeatMs >= HEARTBEAT_MS
    if (isHeartbeat || this.#writer.hasChanges) {
      const ends = [cataloguePlan, ...plans].map(({ group }) => [group, copies.get(group)!.end.index] as const)
      const leftOut = leftOutOf(catalogue, plans)
      await this.#writer.storeCut({ clusterId: this.clusterId, version: copies.version, timeMs: cutMs, leftOut, ends })
      this.#copyBytes = Math.min(this.#copyBytes, this.#writer.bytes)
      this.cutMs = cutMs
    }
    if (isHeartbeat) {
      this.#heartbeatMs = performance.now()
      const failure = this.#options.topics === undefined && (await run.record(cutMs))
      run.signal.throwIfAborted()
      if (failure) run.reportProgress(`the cut is stored, but the cluster does not know of it: ${failure.message}`)
      await run.refreshAddresses()
    }
    this.#onChange()
  }
}
