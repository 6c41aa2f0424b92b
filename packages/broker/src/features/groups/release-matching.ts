/**
 * Retries or drops the records that match a reason or a key. It lists them, and then names them by offset. This works with
 * older leaders, and leaves records alone that fail in the meantime.
 */
import { ConsoleService, GroupService, type OpenRecord, OpenRecordState, Permission } from '@millrace/proto'
import { MillraceError, reasonMatcher } from '@millrace/record'
import { toMillraceError } from '../../base/support/connect-error.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { CallOptions, RequestOf } from '../../core/cluster/call-options.ts'
import type { HandledCall, Run } from '../../core/cluster/node-call.ts'

type Calls = typeof GroupService.method
type Matching = Omit<RequestOf<Calls['releaseKey']>, '$typeName'>

interface Released {
  readonly released: number
  readonly more: boolean
  readonly unreadTombstones: number
  readonly overtaken: number
}

/** Page size for listing parked records. */
const PAGE_SIZE = 1_000

export const releaseMatching: Run<Calls['releaseMatching']> = (context, request, call) =>
  release(context, { ...request, waiting: false }, call)

/** @throws MillraceError INVALID_ARGUMENT, UNSUPPORTED */
export const releaseKey: Run<Calls['releaseKey']> = (context, request, call) => {
  if (request.key === undefined && !request.waiting) throw new MillraceError('INVALID_ARGUMENT', 'key: is missing')
  if (request.waiting && request.drop)
    throw new MillraceError('INVALID_ARGUMENT', 'drop: applies only to parked records, so leave out waiting')
  return release(context, request, call)
}

async function release(context: BrokerContext, request: Matching, { access, signal }: HandledCall): Promise<Released> {
  const { topic, group, drop, waiting, recordsMax } = request
  const options = { signal, ...(access !== undefined && { access }) }
  const found = new Map<number, bigint[]>()
  let count = 0
  let more = false
  for await (const { partition, record } of matching(context, request, options)) {
    more = count === recordsMax && recordsMax > 0
    if (more) break
    const offsets = found.get(partition)
    if (offsets === undefined) found.set(partition, [record!.offset])
    else offsets.push(record!.offset)
    count++
  }
  // Authorise once, before releasing any parked record. After a token error midway, the client would retry and release
  // more records in total than it asked for.
  access?.require(Permission.MANAGE, topic, group)
  let released = 0
  let unreadTombstones = 0
  let overtaken = 0
  try {
    for (const [partition, offsets] of found) {
      const named = { topic, group, partition, offsets }
      if (waiting) {
        released += (await context.call(ConsoleService.method.retryNow, named, { signal })).retried
        continue
      }
      const answer = await context.call(GroupService.method.releaseParked, { ...named, drop }, { signal })
      released += answer.released
      unreadTombstones += answer.unreadTombstones
      overtaken += answer.overtaken
    }
  } catch (error) {
    throw released === 0 || waiting ? error : partlyReleased(toMillraceError(error), released)
  }
  return { released, more, unreadTombstones, overtaken }
}

/**
 * Error for a call that failed after retrying or dropping some parked records. Its outcome `unknown` stops clients from
 * repeating it on another node.
 */
function partlyReleased(error: MillraceError, records: number): MillraceError {
  const message = `${error.message} (records that are not parked any more: ${records}; call again for the others)`
  return new MillraceError(error.code, message, { cause: error, outcome: 'unknown', details: error.details })
}

/**
 * Yields the records that match the request.
 * @throws MillraceError NO_LEADER if a requested partition does not respond
 */
async function* matching(
  context: BrokerContext,
  { topic, group, partition: wanted, error, parkedBefore, drop, key, waiting }: Matching,
  options: CallOptions,
): AsyncGenerator<OpenRecord> {
  const state = waiting ? OpenRecordState.WAITING : OpenRecordState.PARKED
  const list = { topic, group, state, error, size: PAGE_SIZE, ...(key !== undefined && { key }) }
  // Filter the parked records by error text again, more strictly: leaders treat numbers in it as wildcards, and only
  // newer ones compare status codes.
  const hasReason = reasonMatcher(error, drop ? 'numbers' : 'codes')
  let after = {}
  for (;;) {
    const page = await context.call(GroupService.method.listOpenRecords, { ...list, ...after }, options)
    if (page.nodesMissing.length > 0 && (wanted === undefined || !page.partitions.includes(wanted))) {
      const missing = `a partition on node ${page.nodesMissing.join(', ')} does not answer`
      throw new MillraceError(
        'NO_LEADER',
        `${waiting ? 'waiting' : 'parked'} records of group ${group}: ${missing}; try again`,
      )
    }
    for (const found of page.records) {
      const isOld = parkedBefore === undefined || found.since === undefined || found.since < parkedBefore
      if (isOld && (wanted === undefined || wanted === found.partition) && hasReason(found.record!.error)) yield found
    }
    const last = page.records.at(-1)
    if (last === undefined || !page.more) return
    after = { afterPartition: last.partition, afterOffset: last.record!.offset }
  }
}
