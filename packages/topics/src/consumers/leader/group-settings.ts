/** The settings of a consumer group, and what they make of a record that a member has not done. */

import type { ConsumerOrder } from '../../catalogue/consumer-group-info.ts'
import type { RecordEnd, Settlement } from '../../features/groups/dispatch/settlements.ts'
import type { OpenRecord } from '../../features/groups/state/consumer-group-state.ts'

/** Limits for each key. Absent or 0: none. */
export interface KeyLimits {
  /** Records of one key that members hold at a time. Only for groups without order. */
  readonly keyConcurrency?: number
  /** Records of one key that are handed out in a second. Not for groups with the order of a partition. */
  readonly keyRatePerSecond?: number
}

export interface GroupSettings extends KeyLimits {
  /** Failures after which a record is parked. */
  readonly attemptsMax: number
  readonly backoffMinMs: number
  readonly backoffMaxMs: number
  /** Members that may be lost while they hold a record, until it is parked: it may be what ends them. */
  readonly deathsMax: number
  /** Whether no more records are handed out. */
  readonly isPaused: boolean
  /** Records handed out in a second, of all partitions. Absent or 0: any number. */
  readonly ratePerSecond?: number
}

/** The settings as they count in one partition: `ratePerSecond` is its share. */
export interface PartitionSettings extends GroupSettings {
  /** Default `key`. */
  readonly order?: ConsumerOrder
  /** Whether logs may hold records that wait although they have not failed. */
  readonly mayPostpone?: boolean
}

export const DEATHS_MAX_DEFAULT = 3

/** @param random from 0 to 1, for the spread of retries */
export function endOf(
  { fence, outcome, delayMs, error }: Settlement,
  { attempts }: OpenRecord,
  settings: PartitionSettings,
  random: () => number,
): RecordEnd {
  if (outcome === 'returned' && delayMs !== undefined && delayMs > 0 && settings.mayPostpone === true)
    return { fence, outcome: 'postponed', waitMs: Math.round(delayMs) }
  if (outcome !== 'failed') return { fence, outcome, ...(error !== undefined && { error }) }
  const why = error ?? 'the handler failed'
  if (attempts + 1 >= settings.attemptsMax) return { fence, outcome: 'parked', error: why }
  return { fence, outcome: 'retry', waitMs: Math.round(delayMs ?? backoffMs(settings, attempts, random())), error: why }
}

/** Doubles with each attempt; between half of it and all, so that records that failed together come back apart. */
function backoffMs({ backoffMinMs, backoffMaxMs }: GroupSettings, attempts: number, random: number): number {
  return Math.min(backoffMaxMs, backoffMinMs * 2 ** attempts) * (0.5 + random / 2)
}
