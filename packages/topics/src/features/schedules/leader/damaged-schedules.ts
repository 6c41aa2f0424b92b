/** Handles scheduled records whose content is in a hole of the log, or was replaced by a filler. */
import { LogDamaged } from '@millrace/log-store'
import { isGivenUp } from '@millrace/raft-node'
import { RowState } from '../../../checkpoints/numbered-rows.ts'
import { blockingDamage } from '../../../partition/log-errors.ts'
import type { ScheduleTable } from '../state/schedule-table.ts'
import type { ReadContents } from './schedule-reader.ts'
import type { SchedulesReplica } from './schedules-replica.ts'

type Replica = Pick<SchedulesReplica, 'handle' | 'machine' | 'name'>

/**
 * The log damage under which each schedule table was last found to have no abandoned record. Without this cache, every
 * page of a list would decode the whole table until the damage is trimmed.
 */
const checkedDamage = new WeakMap<ScheduleTable, string>()

/** The row numbers of the scheduled records whose log entries are unreadable, and which an operator has abandoned. */
export async function abandonedRows({ handle: { log }, machine }: Replica): Promise<readonly number[]> {
  const { waiting } = machine.schedules
  const { forgottenAt, losses } = machine
  const holes = log.holes.filter(({ last }) => last.index < forgottenAt)
  if (holes.length + losses.ranges.length === 0) return []
  const damage = [forgottenAt, ...holes.flatMap(({ before, last }) => [before.index, last.index])].join()
  if (checkedDamage.get(waiting) === damage) return []
  const rowsOfHoles = holes.map((): number[] => [])
  const filled: number[] = []
  waiting.rows.each(number => {
    const { index } = waiting.get(number)
    if (losses.ranges.some(({ first, last }) => first <= index && index <= last)) filled.push(number)
    else rowsOfHoles[holes.findIndex(({ before, last }) => before.index < index && index <= last.index)]?.push(number)
  })
  const abandoned = filled.length === 0 ? [] : [filled]
  for (const [at, rows] of rowsOfHoles.entries())
    if (rows.length > 0 && (await isGivenUp(log, holes[at]!, forgottenAt))) abandoned.push(rows)
  if (abandoned.length === 0) checkedDamage.set(waiting, damage)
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
  throw blockingDamage(name, `scheduled records of ${name} are damaged`, failure.error)
}
