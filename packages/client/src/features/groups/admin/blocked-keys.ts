/** Keys of a consumer group whose records are not handed out. */
import { plainBlockReason, type BlockedKey as WireKey } from '@millrace/proto'
import type { CallOptions } from '../../../cluster/topic-admin.ts'
import { type ListedKey, numberOf, withKey } from './open-records.ts'

/** A key whose records wait. The key is read from the first of them, so a paused key without records has none. */
export interface BlockedKey extends ListedKey {
  /**
   * The records wait for a resume, the retry of an earlier record, the key's rate, fewer failures of the key, its older
   * records in another partition, or a handler.
   */
  readonly reason: 'paused' | 'retry' | 'rate' | 'failures' | 'otherPartition' | 'handler'
  /** Set if the earlier record is parked, so that only `groups.retry` or `groups.drop` frees the key. */
  readonly parked?: true | undefined
  /** Number of records that wait, as far as the leaders have read the log for the group's workers. Cancelled ones may count. */
  readonly records: number
  /** When the first of these records was appended, in milliseconds since 1970. */
  readonly oldestTime: number | undefined
  /** When the key was paused, in milliseconds since 1970. Undefined for other reasons. */
  readonly pausedTime: number | undefined
  /** Names a paused key in `groups.resume`. Empty for other reasons, and for callers that may neither see nor resume it. */
  readonly id: string
}

/** Options of `groups.pause()`. */
export interface PauseOptions extends CallOptions {
  /** Selects one key instead of the whole group: its text, or a record's `keyBytes`. Needs feature level 22. */
  readonly key?: string | Uint8Array
}

export function blockedKey({ key, reason, records, oldestTime, pausedTime, id }: WireKey): BlockedKey {
  const times = { oldestTime: numberOf(oldestTime), pausedTime: numberOf(pausedTime) }
  return withKey({ ...plainBlockReason(reason), records: Number(records), ...times, id }, key)
}
