/** Resynchronizes replicas whose scheduled records may differ after abandoned entries. */

import type { NewPartitionCommand } from '@millrace/proto'
import { WORK_SIZES } from '../../../base/work-sizes.ts'
import type { PartitionSchedules } from '../state/partition-schedules.ts'

/**
 * How many row numbers of scheduled records are skipped after a loss of entries. The lost entries may have assigned
 * them, and another partition would drop a forwarded record with a reused number as a duplicate.
 */
export const LOST_NUMBERS_MAX = 4_194_304

/** Replicates the leader's scheduled records to all replicas. Rethrows errors from `propose`. */
export async function resyncSchedules(
  { waiting }: PartitionSchedules,
  propose: (command: NewPartitionCommand) => Promise<unknown>,
): Promise<void> {
  // Halve the rows per resync entry if scheduled records have options such as a release limit, which nearly double a
  // row's size.
  const pagesMax = Math.ceil(WORK_SIZES.pagesPerEntry / (waiting.ruleRows.size === 0 ? 1 : 2))
  for (let first = 0, isLast = false; !isLast; ) {
    const pages = waiting.pagesFrom(first, pagesMax)
    isLast = pages.length < pagesMax
    const end = isLast ? Number.MAX_SAFE_INTEGER : pages.at(-1)!.page + 1
    const value = {
      first: BigInt(first),
      end: BigInt(end),
      pages: pages.map(({ ruleStates, ...own }) => {
        const page = BigInt(own.page)
        return { ...own, page, ...(ruleStates && { ruleStates: { ...ruleStates, page } }) }
      }),
      ...(isLast && { lastNumber: BigInt(waiting.rows.lastNumber + LOST_NUMBERS_MAX) }),
    }
    await propose({ case: 'pages', value })
    first = end
  }
}
