/**
 * Lists a consumer group's parked records. Nodes treat an empty reason as no filter, so records without a reason are
 * filtered here.
 */
import { CallError, call } from '../base/call.ts'
import type { Answer } from '../base/wire.ts'

type Page = Answer<'GroupService', 'listOpenRecords'>
export type Parked = Page['records'][number]

interface Name {
  readonly topic: string
  readonly group: string
}

interface ReasonCount {
  /** The failure reason; empty if none was given. */
  readonly error: string
  readonly records: number
}

const STATE = 'OPEN_RECORD_STATE_PARKED'
/** Maximum number of distinct failure reasons that a node returns. */
const REASONS_MAX = 100

/**
 * Lists the first 100 parked records.
 * @param error failure reason to filter by; empty matches all
 */
export function listParked({ topic, group }: Name, error: string, signal: AbortSignal): Promise<Page> {
  return call('GroupService', 'listOpenRecords', { topic, group, state: STATE, error, size: 100 }, signal)
}

interface Search {
  readonly signal?: AbortSignal
  /** Whether a partition that does not answer fails the search, instead of being left out. */
  readonly needsAll?: boolean
}

export async function listWithoutReason(
  { topic, group }: Name,
  max: number,
  { signal, needsAll }: Search,
): Promise<Parked[]> {
  const found: Parked[] = []
  for (let after = {}; ; ) {
    const request = { topic, group, state: STATE, size: 1_000, ...after }
    const { records, more, nodesMissing } = await call('GroupService', 'listOpenRecords', request, signal)
    if (needsAll && nodesMissing.length > 0)
      throw new CallError('NO_LEADER', `a partition on node ${nodesMissing.join(', ')} does not answer; try again`)
    found.push(...records.filter(({ record }) => record!.error === ''))
    const last = records.at(-1)
    if (last === undefined || !more || found.length >= max) return found.slice(0, max)
    after = { afterPartition: last.partition, afterOffset: last.record!.offset }
  }
}

/**
 * Returns the failure reasons from the first page of parked records, plus an entry for records without a reason, which
 * nodes do not count.
 * @param parked an earlier total, which may include records that have since been dropped
 * @param findWithout searches all pages for a record without a reason
 */
export async function reasonsOf(
  { records, reasons, more }: Page,
  parked: number,
  findWithout: () => Promise<readonly Parked[]>,
): Promise<readonly ReasonCount[]> {
  const seen = records.filter(({ record }) => record!.error === '').length
  const rest = parked - reasons.reduce((sum, reason) => sum + reason.records, 0)
  const without = more && reasons.length < REASONS_MAX ? Math.max(seen, rest) : seen
  if (without === 0 || (seen === 0 && (await findWithout()).length === 0)) return reasons
  return [...reasons, { error: '', records: without }]
}
