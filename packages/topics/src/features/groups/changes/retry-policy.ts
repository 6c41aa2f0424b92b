/** Decides whether a record that a member has not completed is retried or parked. */
import type { GroupSettings, PartitionSettings } from '../../../catalogue/group-settings.ts'
import type { OpenRecord } from '../state/hand-out-records.ts'
import type { RecordEnd, Settlement } from './settlements.ts'

/** @param random returns a number from 0 to 1, for retry jitter */
export function endOf(
  { fence, outcome, delayMs, error, holdsKey }: Settlement,
  { attempts }: OpenRecord,
  settings: PartitionSettings,
  random: () => number,
): RecordEnd {
  // In an ordered group, the record's lock already blocks its key.
  const marks = holdsKey === true && settings.order === 'none' && settings.storesKeys === true && { holdsKey }
  if (outcome === 'returned' && delayMs !== undefined && delayMs > 0 && settings.mayPostpone === true)
    return { fence, outcome: 'postponed', waitMs: Math.round(delayMs), ...marks }
  if (outcome === 'parked') return { fence, ...parking(settings), ...(error !== undefined && { error }) }
  if (outcome !== 'failed') return { fence, outcome, ...(error !== undefined && { error }) }
  const why = error ?? 'the handler failed'
  if (isLastAttempt(attempts, settings)) return { fence, ...parking(settings), error: why }
  return { fence, outcome: 'retry', waitMs: Math.round(delayMs ?? backoffMs(settings, attempts, random())), error: why }
}

/** How the group parks a record. One that its dead letter will drop blocks its key until then: a flow may keep it for long. */
export function parking({
  order,
  passParked,
  mayBlockKeys,
}: PartitionSettings): Pick<RecordEnd, 'outcome' | 'blocksKey'> {
  const letsPass = order === 'none' || passParked === true
  return mayBlockKeys === true && !letsPass ? { outcome: 'parked', blocksKey: true } : { outcome: 'parked' }
}

/** Whether a further failure parks a record that has failed this often. Lost members do not count. */
export function isLastAttempt(failures: number, { attemptsMax }: Pick<GroupSettings, 'attemptsMax'>): boolean {
  return failures + 1 >= attemptsMax
}

/** Exponential backoff with 50–100% jitter, so that records that failed together are retried apart. */
function backoffMs({ backoffMinMs, backoffMaxMs }: GroupSettings, attempts: number, random: number): number {
  return Math.min(backoffMaxMs, backoffMinMs * 2 ** attempts) * (0.5 + random / 2)
}
