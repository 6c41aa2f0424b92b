/** Validates the job results attached to settlements. */
import { type AddressedRecords, countOffsets, decodeOffsets, SettledAs, type SettledRecords } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { JobResults } from '@millrace/topics/consumers'
import { isStepEnd } from '../../base/slicing/run-sliced.ts'
import { toMillraceError } from '../../base/support/connect-error.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { ResultsCheck } from '../results/check-results.ts'

interface Settled {
  readonly outcome: SettledAs
  readonly results: readonly AddressedRecords[]
}

/** @throws MillraceError INVALID_ARGUMENT if a settlement has results but its outcome is not DONE_WITH_RESULTS */
export function hasResults({ outcome, results }: Settled): boolean {
  if (results.length === 0) return false
  if (outcome === SettledAs.DONE_WITH_RESULTS) return true
  throw new MillraceError('INVALID_ARGUMENT', 'results: they need the outcome SETTLED_AS_DONE_WITH_RESULTS')
}

/**
 * Validates the results in a member's request. Rejected results fail only their record, and the stream continues.
 *
 * @throws MillraceError INVALID_ARGUMENT for a protocol violation
 */
export async function jobResultsOf(
  context: BrokerContext,
  settlements: readonly SettledRecords[],
): Promise<ReadonlyMap<SettledRecords, JobResults>> {
  const check = new ResultsCheck(context)
  const jobs = new Map<SettledRecords, JobResults>()
  for (const [at, settled] of settlements.filter(hasResults).entries()) {
    if (isStepEnd(at)) await yieldIfDue()
    if (countOffsets(settled.offsets) !== 1)
      throw new MillraceError('INVALID_ARGUMENT', 'results: they belong to one record')
    const job = { fence: Number(settled.fence), offset: decodeOffsets(settled.offsets)[0]! }
    try {
      jobs.set(settled, { ...job, results: await check.check(settled.results) })
    } catch (error) {
      jobs.set(settled, { ...job, results: [], refusal: toMillraceError(error) })
    }
  }
  return jobs
}
