/** Decides whether a record that a member has not completed is retried or parked. */
import type { GroupSettings, PartitionSettings } from '../../../catalogue/group-settings.ts'
import type { OpenRecord } from '../state/consumer-group-state.ts'
import type { RecordEnd, Settlement } from './settlements.ts'

/** @param random from 0 to 1, for the spread of retries */
export function endOf(
  { fence, outcome, delayMs, error, holdsKey }: Settlement,
  { attempts }: OpenRecord,
  settings: PartitionSettings,
  random: () => number,
): RecordEnd {
  // With an order, the lock of a record holds its key.
  const marks = holdsKey === true && settings.order === 'none' && settings.storesKeys === true && { holdsKey }
  if (outcome === 'returned' && delayMs !== undefined && delayMs > 0 && settings.mayPostpone === true)
    return { fence, outcome: 'postponed', waitMs: Math.round(delayMs), ...marks }
  if (outcome !== 'failed') return { fence, outcome, ...(error !== undefined && { error }) }
  const why = error ?? 'the handler failed'
  if (attempts + 1 >= settings.attemptsMax) return { fence, outcome: 'parked', error: why }
  return { fence, outcome: 'retry', waitMs: Math.round(delayMs ?? backoffMs(settings, attempts, random())), error: why }
}

/** Doubles with each attempt; between half of it and all, so that records that failed together come back apart. */
function backoffMs({ backoffMinMs, backoffMaxMs }: GroupSettings, attempts: number, random: number): number {
  return Math.min(backoffMaxMs, backoffMinMs * 2 ** attempts) * (0.5 + random / 2)
}
