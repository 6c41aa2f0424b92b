/** Makes replicas equal that may know different waiting records, because entries were given up. */

import type { NewPartitionCommand } from '@millrace/proto'
import { WORK_SIZES } from '../../../base/work-sizes.ts'
import type { PartitionSchedules } from '../state/partition-schedules.ts'

/**
 * A partition skips this many numbers after it has lost entries. Those may have assigned numbers, which other partitions still use
 * to detect duplicates.
 */
export const LOST_NUMBERS_MAX = 4_194_304

/** Tells all replicas which records wait, as the leader knows it. @throws what `propose` does */
export async function tellWaiting(
  { waiting }: PartitionSchedules,
  propose: (command: NewPartitionCommand) => Promise<unknown>,
): Promise<void> {
  // Rule states nearly double the size of a page.
  const pagesMax = Math.ceil(WORK_SIZES.pagesAtOnce / (waiting.ruleRows.size === 0 ? 1 : 2))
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
