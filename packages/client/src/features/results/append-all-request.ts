/** Builds `AppendAll` requests, and maps their responses to record positions. No I/O. */
import type { MessageInitShape } from '@bufbuild/protobuf'
import type { AppendAllRequestSchema, AppendAllResponse } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { noIndexErrorOf } from '../../cluster/latest-call.ts'
import { wireCondition, wireExpectation } from '../../links/append-wire.ts'
import type { Appended } from '../../producer/append-input.ts'
import { checkTopicOf } from '../../producer/key-conditions.ts'
import { hasCondition, type RoutedRecord } from './outgoing-record.ts'
import { checkLimit, type PartitionShare, type RecordPlacement, setBytes } from './record-placement.ts'

/** Where a record of `appendAll` was stored. */
export interface AppendedTo extends Appended {
  /** The name of the topic that stores the record. */
  readonly topic: string
}

export type AppendAllInit = Omit<MessageInitShape<typeof AppendAllRequestSchema>, '$typeName' | '$unknown'>

/**
 * @param shares the records by partition; the first partition coordinates the append
 * @throws INVALID_ARGUMENT, RECORD_TOO_LARGE, TOPIC_REPLACED; UNSUPPORTED for a key condition on a topic without an
 * index
 */
export function appendAllRequest(
  records: readonly RoutedRecord[],
  shares: readonly PartitionShare[],
  placement: RecordPlacement,
): AppendAllInit {
  if (records.some(({ record }) => record.id !== undefined))
    throw invalid('id: records with ids are atomic only within one partition; give them one key, or a partition')
  const [first, ...rest] = shares
  const misplaced = rest.flatMap(({ indexes }) => indexes).find(index => hasCondition(records[index]!))
  if (misplaced !== undefined) {
    const where = `${first!.view.name}/${first!.partition}`
    throw invalid(
      `expect: record ${misplaced} has a condition, and is not in the partition of the first one (${where})`,
    )
  }
  checkLimit('partitions beside the first one', rest.length, 'resultPartitionsMax')
  const sets = placement.encode(records, shares)
  // The size limit includes the coordinating partition's records, because all records travel in one message.
  checkLimit('bytes of the records', setBytes(sets), 'resultBytesMax')
  return { ...sets[0]!, ...conditionsOf(records, first!), others: sets.slice(1) }
}

function conditionsOf(records: readonly RoutedRecord[], { view, indexes }: PartitionShare): AppendAllInit {
  const routes = indexes.map(index => records[index]!.route)
  const [expect, ...more] = routes.flatMap(route => route.expect ?? [])
  if (more.length > 0) throw invalid('expect: only one record may have a partitionOffset, which holds for all')
  const keys = new Set<string>()
  const keyConditions = routes.flatMap(({ condition }, record) => {
    if (condition === undefined) return []
    if (!view.hasKeys) throw noIndexErrorOf(view)
    checkTopicOf(condition, view)
    if (keys.has(condition.key)) throw invalid('expect: only one record of a key may have a condition')
    keys.add(condition.key)
    return wireCondition({ ...condition, record, count: 1 })
  })
  if (expect === undefined) return { keyConditions }
  if (keys.size > 0) throw invalid('expect: a call has either a partitionOffset or conditions on keys')
  return { expect: wireExpectation(expect)! }
}

/**
 * Returns each record's stored position, in input order.
 * @throws INTERNAL if the response lacks a partition
 */
export function positionsOf(shares: readonly PartitionShare[], { appended }: AppendAllResponse): AppendedTo[] {
  if (appended.length !== shares.length)
    throw new MillraceError('INTERNAL', `a broker answers for ${appended.length} of ${shares.length} partitions`)
  const positions = new Array<AppendedTo>(shares.reduce((sum, { indexes }) => sum + indexes.length, 0))
  for (const [at, { view, partition, indexes }] of shares.entries()) {
    const baseOffset = Number(appended[at]!.baseOffset)
    const timestamp = Number(appended[at]!.timestamp)
    for (const [i, index] of indexes.entries())
      positions[index] = { topic: view.name, partition, offset: baseOffset + i, timestamp }
  }
  return positions
}

function invalid(message: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', message)
}
