/** Objects and limits that all Raft groups of a store share. */

import type { LogError } from '../contract/log-error.ts'
import type { Clock, RandomFill } from '../disk/clock.ts'
import type { Disk } from '../disk/disk.ts'
import { listIfExists } from '../disk/disk.ts'
import type { MarkFile } from '../files/mark-file.ts'
import type { VoteFile } from '../files/vote-file.ts'
import type { Journal } from '../journal/journal.ts'
import type { FlushScheduler } from '../resources/flush-scheduler.ts'
import type { SpaceWatch } from '../resources/space-watch.ts'
import type { StorageFaults } from '../resources/storage-faults.ts'
import type { Trash } from '../resources/trash.ts'
import type { WriteFiles } from '../resources/write-files.ts'
import type { SegmentReader } from '../segments/segment-reader.ts'
import type { TailCache } from '../segments/tail-cache.ts'

export interface StoreLimits {
  /** The log rolls to a new segment at this size. Default 128 MiB. */
  readonly segmentBytesMax: number
  /** The log rolls to a new segment at this age. Default 7 days. */
  readonly segmentAgeMaxMs: number
  /** Maximum frame bytes in one round. A single larger write still becomes one round. Default 8 MiB. */
  readonly roundBytesMax: number
  /** Recovery reads at least this much of a segment, even if all of it is known to be durable. Default 1 MiB. */
  readonly recoveryScanBytesMin: number
}

export interface StoreContext {
  readonly disk: Disk
  readonly clock: Clock
  readonly random: RandomFill
  readonly scheduler: FlushScheduler
  readonly faults: StorageFaults
  readonly space: SpaceWatch
  readonly votes: VoteFile
  readonly mark: MarkFile
  readonly journal: Journal
  readonly tails: TailCache
  readonly reader: SegmentReader
  readonly writeFiles: WriteFiles
  readonly trash: Trash
  readonly limits: StoreLimits
  readonly counters: { bytesWritten: number }
  /** Stops a Raft group whose log turned out to be damaged. */
  readonly refuse: (group: number, reason: LogError) => void
  /** Reports errors that affect no stored data, such as an index that could not be saved. */
  readonly onProblem: (error: Error) => void
}

export function groupFolder(storeFolder: string, group: number): string {
  return `${storeFolder}/groups/${group}`
}

/** Ids of the Raft groups that have a folder, in ascending order. Empty if the store does not exist. */
export async function listGroups(disk: Disk, storeFolder: string): Promise<readonly number[]> {
  const names = (await listIfExists(disk, `${storeFolder}/groups`)) ?? []
  return names
    .filter(name => /^\d+$/.test(name))
    .map(Number)
    .sort((a, b) => a - b)
}
