/** One record as a consumer group sees it. */
import { type FindRecordResponse, type OutcomeName, outcomeName, RecordPlace } from '@millrace/proto'
import { checkNumber } from '@millrace/record'
import { sleep } from '../../../base/cancellation.ts'
import { type OpenRecord, openRecord } from './open-records.ts'

/** As `append` returns it, and as a record says it. */
export interface RecordName {
  readonly partition: number
  readonly offset: number
}

export type FoundRecord =
  /** Nobody had it yet; `before`: records of its partition that are not done and come before it. */
  | { readonly state: 'ahead'; readonly before: number }
  /** A member has it or its results are in transit, it comes again, or it is parked. */
  | OpenRecord
  /** It does not come again. `outcome` is absent where the node does not know it. */
  | { readonly state: 'done'; readonly outcome?: OutcomeName }
  /** By retention; or the group began after it. */
  | { readonly state: 'removed'; readonly outcome?: OutcomeName }

/** @throws INVALID_ARGUMENT */
export function wireName(record: RecordName): { readonly partition: number; readonly offset: bigint } {
  const partition = checkNumber('partition', record?.partition)
  return { partition, offset: BigInt(checkNumber('offset', record.offset)) }
}

const FOLLOW_MIN_MS = 20
const FOLLOW_MAX_MS = 500

/** What `find` says, whenever that changes, until the record does not come again. Asks less often as time passes. */
export async function* followRecord(
  find: () => Promise<FoundRecord>,
  signal: AbortSignal | undefined,
): AsyncGenerator<FoundRecord, void, undefined> {
  let last = ''
  for (let waitMs = FOLLOW_MIN_MS; ; waitMs = Math.min(2 * waitMs, FOLLOW_MAX_MS)) {
    const found = await find()
    // The figures of a member change with its other records.
    const seen = JSON.stringify({ ...found, member: undefined })
    if (seen !== last) yield found
    if (found.state === 'done' || found.state === 'parked' || found.state === 'removed') return
    last = seen
    await sleep(waitMs, signal)
  }
}

export function foundRecord({ place, before, record, outcome: wire }: FindRecordResponse): FoundRecord {
  if (record !== undefined) return openRecord(record)
  if (place === RecordPlace.AHEAD) return { state: 'ahead', before: Number(before) }
  const outcome = outcomeName(wire)
  return { state: place === RecordPlace.REMOVED ? 'removed' : 'done', ...(outcome && { outcome }) }
}
