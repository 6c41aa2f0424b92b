/** Handles scheduled records whose content is in a hole of the log. */
import { LogDamaged } from '@millrace/log-store'
import { isGivenUp } from '@millrace/raft-node'
import { MillraceError } from '@millrace/record'
import type { PartitionReplica } from '../../partition-replica.ts'
import { RowState } from '../state/numbered-rows.ts'
import type { ReadContents } from './schedule-reader.ts'

type Replica = Pick<PartitionReplica, 'handle' | 'machine' | 'name'>

/** The row numbers of the scheduled records whose log entries are unreadable, and which an operator has abandoned. */
export async function abandonedRows({ handle: { log }, machine }: Replica): Promise<readonly number[]> {
  const { waiting } = machine.schedules
  const { forgottenAt } = machine
  const holes = log.holes.filter(({ last }) => last.index < forgottenAt)
  if (holes.length === 0) return []
  const rowsOfHoles = holes.map((): number[] => [])
  waiting.rows.each(number => {
    const { index } = waiting.get(number)
    rowsOfHoles[holes.findIndex(({ before, last }) => before.index < index && index <= last.index)]?.push(number)
  })
  const abandoned: number[][] = []
  for (const [at, rows] of rowsOfHoles.entries())
    if (rows.length > 0 && (await isGivenUp(log, holes[at]!, forgottenAt))) abandoned.push(rows)
  return abandoned.flat()
}

/**
 * Throws if a record that is still scheduled could not be read. Rows that are gone do not count: their records may have
 * been copied to the end of the log and trimmed meanwhile, and then have new row numbers.
 *
 * @throws MillraceError RANGE_DAMAGED; any other error from reading the log
 */
export function assertReadable({ machine, name }: Replica, unreadable: ReadContents['unreadable']): void {
  const failure = unreadable.find(({ number }) => machine.schedules.waiting.state(number) !== RowState.gone)
  if (failure === undefined) return
  if (!(failure.error instanceof LogDamaged)) throw failure.error
  const { before, last } = failure.error.hole
  const message = `scheduled records of ${name} are damaged. If no other replica has them, see millrace cluster lost-range ${name.replace('/', ' ')}`
  const details = { firstOffset: before.nextOffset, nextOffset: last.nextOffset }
  throw new MillraceError('RANGE_DAMAGED', message, { cause: failure.error, details })
}
