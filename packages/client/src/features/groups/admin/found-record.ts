/** The state of one record in a consumer group. */
import { type FindRecordResponse, type OutcomeName, outcomeName, RecordPlace } from '@millrace/proto'
import { sleep } from '../../../base/cancellation.ts'
import { type OpenRecord, openRecord } from './open-records.ts'

/** Identifies a record. The result of `append` and a received record both fit this type. */
export interface RecordName {
  readonly partition: number
  readonly offset: number
}

/** The state of one record in a consumer group. */
export type FoundRecord =
  /**
   * The record has not been handed out yet. `before` counts the unfinished records that precede it in its partition.
   * `paused` is set while the record's key is paused, and `behindParked` is the offset of the parked record for which it waits.
   * `parkedPartition` is set if that record is in another partition, because added partitions have moved the key.
   */
  | {
      readonly state: 'ahead'
      readonly before: number
      readonly paused?: true
      readonly behindParked?: number
      readonly parkedPartition?: number
    }
  /** The record is held by a member, has results in transit, awaits redelivery, or is parked. */
  | (OpenRecord & { readonly paused?: true })
  /** The record will not be redelivered; an erased one is `cancelled`. `outcome` is absent if the node does not know it. */
  | { readonly state: 'done'; readonly outcome?: OutcomeName }
  /** Retention removed the record, or the consumer group started after it. */
  | { readonly state: 'removed'; readonly outcome?: OutcomeName }

const FOLLOW_MIN_MS = 20
const FOLLOW_MAX_MS = 500

/** Polls `find` with backoff and yields each new state, until the record is done, parked or removed. */
export async function* followRecord(
  find: () => Promise<FoundRecord>,
  signal: AbortSignal | undefined,
): AsyncGenerator<FoundRecord, void, undefined> {
  let last = ''
  for (let waitMs = FOLLOW_MIN_MS; ; waitMs = Math.min(2 * waitMs, FOLLOW_MAX_MS)) {
    const found = await find()
    // Ignore the holding member's statistics when comparing record states: they also change with its other records.
    const seen = JSON.stringify({ ...found, member: undefined })
    if (seen !== last) yield found
    if (found.state === 'done' || found.state === 'parked' || found.state === 'removed') return
    last = seen
    await sleep(waitMs, signal)
  }
}

export function foundRecord(found: FindRecordResponse): FoundRecord {
  const { place, before, record, outcome: wire, paused, behindParked, parkedPartition } = found
  const pause = paused ? { paused } : {}
  if (record !== undefined) return Object.assign(openRecord(record), pause)
  const elsewhere = parkedPartition === undefined ? {} : { parkedPartition }
  const parking = behindParked === undefined ? {} : { behindParked: Number(behindParked), ...elsewhere }
  if (place === RecordPlace.AHEAD) return { state: 'ahead', before: Number(before), ...pause, ...parking }
  const outcome = outcomeName(wire)
  return { state: place === RecordPlace.REMOVED ? 'removed' : 'done', ...(outcome && { outcome }) }
}
