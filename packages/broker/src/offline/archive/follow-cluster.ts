/**
 * `millrace backup follow`: writes one series after the other, and prunes old ones. Every start begins a new series, so
 * several archivers need no lock.
 *
 * Invariant: a series that works continues until the next one has a cut.
 */
import { Condition, MillraceError } from '@millrace/record'
import { performance, sleep } from '@millrace/record/real-timers'
import { BackupError } from '../backup/backup-error.ts'
import { isRefusal } from '../backup/create/backup-nodes.ts'
import { findCluster } from '../backup/create/backup-run.ts'
import { openObject } from './object-seal.ts'
import { deleteSeries, expiredSeries } from './prune-archive.ts'
import { Series, type SeriesOptions } from './series.ts'
import { listSeries, objectName, restorableCuts } from './series-list.ts'

export interface FollowOptions extends SeriesOptions {
  /** The time for which a series stays after its last object. */
  readonly keepMs: number
}

const TIDY_MS = 3_600_000
const RESTART_MS = 5_000
/** The same warning is logged at most this often. */
const REPEAT_MS = 60_000

/**
 * Archives a cluster until the signal fires. Outages of the cluster and of the store are logged, and outlasted.
 *
 * @throws BackupError or MillraceError if the first series is refused, or the archiver is too old for the cluster. With
 * `once`, every error
 */
export async function followCluster(options: FollowOptions): Promise<void> {
  const archiver = new Archiver({ ...options, log: withoutRepeats(options.log) })
  try {
    await archiver.run()
  } catch (error) {
    if (!options.signal.aborted) throw error
  } finally {
    await archiver.stop()
  }
}

class Archiver {
  readonly #options: FollowOptions
  readonly #changed = new Condition()
  /** The newest series with a cut. */
  #current: Series | undefined
  #next: Series | undefined

  constructor(options: FollowOptions) {
    this.#options = options
  }

  async run(): Promise<void> {
    const { once, log, signal } = this.#options
    await this.#checkArchive()
    for (; !signal.aborted; await sleep(RESTART_MS, signal)) {
      try {
        const series = await this.#begin()
        if (once) return void (await this.#tidy(series))
        log('info', `${await this.#watch(series)}; beginning a new series`)
      } catch (error) {
        if (signal.aborted || this.#isFatal(error)) throw error
        log('warn', `${(error as Error).message}; beginning a new series`)
      }
    }
  }

  async stop(): Promise<void> {
    await Promise.all([this.#current?.stop(), this.#next?.stop()])
  }

  /** Begins a series, which replaces the current one when it has a cut. */
  async #begin(): Promise<Series> {
    const { archive, log, signal } = this.#options
    const next = new Series(this.#options, await findCluster(this.#options), !this.#current, this.#changed.notify)
    this.#next = next
    log('info', `copying cluster ${next.clusterId} to ${archive.store.address}, as series ${next.name}`)
    const hasResult = (): boolean => next.cutMs !== undefined || next.isOver || signal.aborted
    while (!(await this.#changed.until(hasResult, { ms: TIDY_MS, signal }))) await this.#tidyOrWarn(next)
    signal.throwIfAborted()
    if (next.cutMs === undefined) throw await next.ended
    await this.#current?.stop()
    this.#current = next
    log('info', `series ${next.name} can be restored from ${new Date(next.cutMs).toISOString()} on`)
    return next
  }

  /** @returns why the next series must begin @throws the error with which the series has ended */
  async #watch(series: Series): Promise<string> {
    const { signal } = this.#options
    for (;;) {
      await this.#tidyOrWarn(series)
      await this.#changed.until(() => series.isOver || series.dueReason !== undefined, { ms: TIDY_MS, signal })
      signal.throwIfAborted()
      if (series.isOver) throw await series.ended
      if (series.dueReason !== undefined) return series.dueReason
    }
  }

  async #tidyOrWarn(own: Series): Promise<void> {
    await this.#tidy(own).catch((error: unknown) => {
      if (!(error instanceof BackupError) || error.code === 'DAMAGED') throw error
      this.#options.log('warn', `the archive was not pruned: ${error.message}`)
    })
  }

  /** Shows a wrong address or credential before anything is copied, and warns of a key that has changed. */
  async #checkArchive(): Promise<void> {
    const { archive, log, signal } = this.#options
    const { series } = await listSeries(archive.store, undefined, signal)
    const lastCuts = series.flatMap(each => restorableCuts(each).slice(-1))
    const name = lastCuts.sort((a, b) => a.cutMs - b.cutMs).at(-1)?.name
    if (name === undefined) return
    try {
      const stored = await archive.store.get(name, signal)
      if (stored !== undefined) openObject(name, stored, archive.key)
    } catch (error) {
      if (!(error instanceof BackupError)) throw error
      const advice = error.code === 'WRONG_KEY' ? '. Earlier series can be fetched only as they were written' : ''
      log('warn', `the last cut of the archive cannot be read: ${name} ${error.message}${advice}`)
    }
  }

  /** Deletes expired series. @throws BackupError DAMAGED if the archiver's own series has a gap, which ends it */
  async #tidy(own: Series): Promise<void> {
    const { archive, keepMs, log, signal } = this.#options
    const { confirmed } = own
    const { series } = await listSeries(archive.store, own.clusterId, signal)
    const gapless = series.find(({ name }) => name === own.name)?.gapless ?? 0
    if (gapless < confirmed) {
      await own.stop()
      throw new BackupError('DAMAGED', `the archive has a gap at ${objectName(own.name, gapless)}`)
    }
    for (const expired of expiredSeries(series, keepMs)) {
      await deleteSeries(archive.store, expired, signal)
      log('info', `deleted series ${expired.name}`)
    }
  }

  #isFatal(error: unknown): boolean {
    if (this.#options.once || !(error instanceof BackupError || error instanceof MillraceError)) return true
    if (error.code === 'TOO_OLD') return true
    // Until the first cut, a refusal means wrong settings. Later, an operator may be renewing a token or a key.
    return (
      this.#current === undefined &&
      (error.code === 'STORE_REFUSED' || error.code === 'UNKNOWN_TOPIC' || isRefusal(error))
    )
  }
}

function withoutRepeats(log: FollowOptions['log']): FollowOptions['log'] {
  const loggedMs = new Map<string, number>()
  return (level, message) => {
    const nowMs = performance.now()
    for (const [old, atMs] of loggedMs) if (nowMs - atMs >= REPEAT_MS) loggedMs.delete(old)
    if (loggedMs.has(message)) return
    if (level === 'warn') loggedMs.set(message, nowMs)
    log(level, message)
  }
}
