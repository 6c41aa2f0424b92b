/** Options of the `LogStore` on files. */

import type { LogError } from '../contract/log-error.ts'
import type { Clock, RandomFill } from '../disk/clock.ts'
import type { Disk } from '../disk/disk.ts'
import type { JournalLimits } from '../journal/journal.ts'
import type { StoreLimits } from '../log/store-context.ts'
import type { SpaceChange } from '../resources/space-watch.ts'

/** Options of `openSegmentedLogStore`. */
export interface SegmentedLogStoreOptions extends Partial<StoreLimits> {
  /** Folder of the log store. Created if it is missing. */
  readonly dir: string
  /**
   * Called once, with an error after which nothing is acknowledged any more. The process should report it and exit.
   * Writes in progress may or may not be stored.
   */
  readonly onFatal: (error: LogError) => void
  /** Called with errors that affect no stored data. Default: a process warning. */
  readonly onProblem?: (error: Error) => void
  /** Called when client appends are refused for lack of space, and when they are accepted again. */
  readonly onSpaceChange?: (change: SpaceChange) => void
  /** File operations, which tests replace. Default: Node's file system. */
  readonly disk?: Disk
  /** The source of time and timers. Default: the system's clock. */
  readonly clock?: Clock
  /** The source of random bytes. Default: the system's. */
  readonly random?: RandomFill
  /** Limit for the newest frames of all logs in memory. Default 32 MiB. */
  readonly tailCacheBytesMax?: number
  /** Client appends are refused if less space is free. Default 256 MiB. */
  readonly diskReserveBytes?: number
  /** Disk space to reserve and release when a quota is exhausted, a multiple of 1 MiB. Default 0. */
  readonly ballastBytes?: number
  /**
   * Enables the journal as soon as the store opens, with these limits. Default: disabled until `LogStore.allowJournal`.
   */
  readonly journal?: Partial<JournalLimits> | undefined
  /**
   * @internal Whether the folder is at feature level 21, so that a damaged last write leaves a doubt. Implies
   * `PeerRecovery.allow`.
   */
  readonly allowsPeerRecovery?: boolean
  /** Flushes that may run at the same time. Default 2. */
  readonly flushSlots?: number
  /** Reads from disk that may run at the same time. Default 2. */
  readonly coldReadsMax?: number
  /** Idle files that stay open for reading. Default 128. */
  readonly openFilesMax?: number
  /** Idle files that stay open for writing. Default 2,048, but at most a quarter of what the process may open. */
  readonly writeFilesMax?: number
  /** How long opening the store waits for a file descriptor. Once open, the store waits indefinitely. Default 5 s. */
  readonly openFilesWaitMs?: number
  /** How long removed files stay in the trash. Default 10 minutes; less on a full disk. */
  readonly trashKeepMs?: number
  /** How many removed segments the trash keeps. The oldest ones beyond that are deleted. Default 8. */
  readonly trashSegmentsMax?: number
  /** @deprecated Ignored: the store keeps no spare segments. */
  readonly spareSegmentsMax?: number
  /**
   * Read rate, in bytes per second, of the background check that reads all stored data to find damage early. Default 0:
   * no check.
   */
  readonly checkBytesPerSecondMax?: number
  /** Minimum time between the starts of two passes of the background data check. Default 1 day. */
  readonly checkRoundMsMin?: number
}
