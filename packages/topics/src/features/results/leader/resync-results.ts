/** After a loss of entries, the leader replicates its complete outbox and flow state to resynchronize all replicas. */

import type { Row } from '../../../checkpoints/row-table.ts'
import { compareIds } from '../state/flow-table.ts'
import { RESULT_LIMITS } from '../state/result-limits.ts'
import type { ResultsTerm } from './results-term.ts'

/**
 * Resyncs the outbox and flow state. No other entry that adds to it may be proposed meanwhile.
 * @throws MillraceError if a proposal fails
 */
export async function resyncResults(term: ResultsTerm): Promise<void> {
  // An empty command acts as a barrier for the entries in flight.
  await term.propose({ case: undefined })
  const rows = term.replica.machine.results.tables.rows().toSorted(([a], [b]) => compareIds(a, b))
  let from = ''
  for (let at = 0; ; ) {
    const page: Row[] = []
    for (let bytes = 0; at < rows.length && bytes < RESULT_LIMITS.restatedBytes; at++) {
      const row = rows[at]!
      page.push(row)
      bytes += row[0].length + row[1].length
    }
    const end = rows[at]?.[0]
    const value = {
      from,
      ...(end !== undefined && { end }),
      keys: page.map(([key]) => key),
      values: page.map(([, bytes]) => bytes),
    }
    await term.propose({ case: 'restate', value })
    if (end === undefined) return
    from = end
  }
}
