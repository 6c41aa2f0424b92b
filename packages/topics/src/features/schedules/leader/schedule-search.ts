/** Finds scheduled records by key or id prefix. The state has only hashes, so both are read from the log. */

import type { Clock } from '@millrace/raft-node'
import { WORK_SIZES } from '../../../base/work-sizes.ts'
import type { ScheduleTable } from '../state/schedule-table.ts'
import { assertReadable } from './damaged-schedules.ts'
import { readContents, type ScheduledContent } from './schedule-reader.ts'
import type { SchedulesReplica } from './schedules-replica.ts'

export type ScheduleFilter = { readonly prefix: string } | { readonly hasKey: (key: Uint8Array) => boolean }

export interface CancelledPortion {
  readonly cancelled: number
  /** The schedule table row after which the next call continues; undefined at the end. */
  readonly next: number | undefined
}

/** Maximum log entries per search call, since each may need its own read. */
const ENTRIES_MAX = 256

/**
 * Searches one slice of the scheduled records with row numbers above `after`. Rethrows errors from reading the log.
 *
 * @returns the matches without their values, in the order of the schedule table, and the next `after`
 */
export async function findScheduled(
  replica: Pick<SchedulesReplica, 'handle' | 'machine' | 'name'>,
  clock: Pick<Clock, 'setTimer'>,
  wanted: ScheduleFilter,
  after: number,
): Promise<{ readonly found: readonly ScheduledContent[]; readonly next: number | undefined }> {
  const { waiting } = replica.machine.schedules
  const following = waiting.rows.after(after, WORK_SIZES.comparedRecords + 1)
  const numbers = inFewEntries(waiting, following.slice(0, WORK_SIZES.comparedRecords))
  const { contents, unreadable } = await readContents(
    replica,
    numbers,
    clock,
    'hasKey' in wanted ? Number.MAX_SAFE_INTEGER : 0,
  )
  assertReadable(replica, unreadable)
  const isLast = numbers.length === following.length && unreadable.length === 0
  return {
    found: contents.filter(({ schedule, data }) =>
      'hasKey' in wanted ? data.key !== null && wanted.hasKey(data.key) : schedule.id.startsWith(wanted.prefix),
    ),
    next: isLast ? undefined : numbers.at(-1),
  }
}

function inFewEntries(waiting: ScheduleTable, numbers: readonly number[]): readonly number[] {
  const entries = new Set<number>()
  const end = numbers.findIndex(number => entries.add(waiting.get(number).index).size > ENTRIES_MAX)
  return end < 0 ? numbers : numbers.slice(0, end)
}
