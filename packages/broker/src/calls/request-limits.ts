/** How long the lists and texts of requests may be. Every list of every request has a row. */
import type { DescField, DescMessage } from '@bufbuild/protobuf'
import { LIMITS, MillraceError } from '@millrace/record'

/** Each partition of a topic, also where a caller names some of them twice. */
const PARTITIONS = 4 * LIMITS.partitionsPerTopicMax

/** Items of a list or map. A name stands for a limit of records, which is refused with RECORD_TOO_LARGE. */
export const LIST_LIMITS: Readonly<Record<string, number | keyof typeof LIMITS>> = {
  'PlainRecords.records': 'recordsPerSetMax',
  'PlainRecord.headers': 'headersPerRecordMax',
  'PlainRecord.headerList': 'headersPerRecordMax',
  'AppendRequest.keyConditions': LIMITS.recordsPerSetMax,
  'AppendStreamRequest.keyConditions': LIMITS.recordsPerSetMax,
  'LatestRequest.partitions': PARTITIONS,
  'LatestRequest.moreKeys': LIMITS.keysPerLookUpMax - 1,
  'ReadPartitionsRequest.partitions': PARTITIONS,
  'ListOffsetsRequest.partitions': PARTITIONS,
  'RunStepsRequest.steps': 256,
  'StreamOrigin.parts': LIMITS.streamSourcesMax,
  'FindIdsRequest.hashes': LIMITS.recordsPerSetMax,
  'FindUnfinishedRequest.offsets': LIMITS.recordsPerSetMax,
  'FindCreationsRequest.ends': PARTITIONS,

  'AppendAllRequest.keyConditions': LIMITS.recordsPerSetMax,
  'AppendAllRequest.others': 'resultPartitionsMax',
  'SettledRecords.results': 'resultPartitionsMax',
  'ReceiptSettlement.results': 'resultPartitionsMax',
  'StartFlowRequest.after': LIMITS.flowConditionsMax,
  // A condition about any topic stands for several.
  'EndFlowRequest.cancels': 4_096,
  'ListFlowsRequest.states': 4,
  'ReportJobsRequest.flows': 1_000,
  'JobsReport.groups': 10_000,

  'ConsumeRequest.joins': PARTITIONS,
  'ConsumeRequest.settlements': 65_536,
  'ConsumeRequest.begun': 65_536,
  'ConsumeRequest.reports': 1_024,
  'PartitionJoin.fences': 65_536,
  // Two for each record that can be open in a partition, and more for wide gaps.
  'OffsetRuns.runs': 65_536,
  'SettleRecordsRequest.settlements': 16_384,
  'SeekGroupRequest.partitions': PARTITIONS,
  // Twice the records that can be open in a partition.
  'ReleaseParkedRequest.offsets': 32_768,
  'TakeBackRequest.offsets': 32_768,
  'RetryNowRequest.offsets': 32_768,
  'OpenKeysRequest.keys': 65_536,
  'OpenKeysRequest.times': 65_536,
  'CommitOffsetsRequest.positions': 65_536,
  'CommittedOffsetsRequest.positions': 100_000,
  'ErrorDetail.details': 64,

  'GiveUpRangeRequest.without': 1_024,
  'Identity.grants': 1_000,
  'NoteUsesRequest.identities': 20_000,

  'ReadHistoryRequest.series': 200,
  'SearchRecordsRequest.terms': 100,
  // A search may leave several ranges in a partition.
  'SearchRecordsRequest.ranges': 2 * PARTITIONS,
  'GetRecordsRequest.records': 100,
}

/** Of all fields and items of one message together. The limits of lists in lists would allow billions. */
const VALUES_MAX = 524_288
/** Room for fields of later versions, and for lists just above their limits: their error is more exact. */
const SPARE_VALUES = 4_096

/** Of every text that has no row below. */
export const TEXT_CHARACTERS_MAX = 4_096

/** What becomes of a longer text: `cut`, refused as a `name`, or left to the limits of a `record`. */
export const LONG_TEXTS: Readonly<Record<string, 'cut' | 'name' | 'record'>> = {
  'SettledRecords.error': 'cut',
  'ReceiptSettlement.error': 'cut',
  'ListOpenRecordsRequest.error': 'cut',
  'ReleaseMatchingRequest.error': 'cut',
  'MemberInfo.name': 'cut',
  'RecordReport.note': 'cut',
  'ClientHello.client': 'cut',
  'CreateTopicRequest.name': 'name',
  'DescribeTopicRequest.name': 'name',
  'AlterTopicRequest.name': 'name',
  'DeleteTopicRequest.name': 'name',
  'PlainRecord.contentType': 'record',
  'RecordHeader.name': 'record',
  'CancelScheduledRequest.id': 'record',
}

/** The name of a field in these tables. */
export function rowOf({ parent, localName }: DescField): string {
  return `${parent.name}.${localName}`
}

export function isList({ fieldKind }: DescField): boolean {
  return fieldKind === 'list' || fieldKind === 'map'
}

/** @throws Error for a list without a row: its method must not be served */
export function itemsMaxOf(list: DescField): number {
  const limit = LIST_LIMITS[rowOf(list)]
  if (limit === undefined) throw new Error(`the list ${rowOf(list)} has no limit`)
  return typeof limit === 'number' ? limit : LIMITS[limit]
}

/** The lists of a message and of all messages in it. */
export function listsIn(type: DescMessage): readonly DescField[] {
  const lists = type.fields.flatMap(field => [
    ...(isList(field) ? [field] : []),
    ...(field.message === undefined ? [] : listsIn(field.message)),
  ])
  return [...new Set(lists)]
}

/** How many fields and items a message may have, which is known before it is decoded. */
export function valuesMaxOf(type: DescMessage): number {
  return Math.min(VALUES_MAX, valuesAtLimits(type) + SPARE_VALUES)
}

function valuesAtLimits(type: DescMessage): number {
  return type.fields.reduce((sum, field) => {
    const inner = field.fieldKind === 'map' ? 2 : 0
    const one = 1 + (field.message === undefined ? inner : valuesAtLimits(field.message))
    return sum + (isList(field) ? 1 + itemsMaxOf(field) * one : one)
  }, 0)
}

export function tooManyValues(type: DescMessage): MillraceError {
  const max = valuesMaxOf(type)
  const limits = listsIn(type).map(list => `; ${list.localName}: at most ${itemsMaxOf(list)}`)
  const message = `the request has more than ${max} fields and items${limits.join('')}`
  return new MillraceError('INVALID_ARGUMENT', message, { details: { limit: 'values', max } })
}

/** @param name of the list for the caller, where that is not the name of the field */
export function tooManyItems(list: DescField, size: number, name: string = list.localName): MillraceError {
  const limit = LIST_LIMITS[rowOf(list)]
  const max = itemsMaxOf(list)
  const message = `${name}: ${size} is above the limit of ${max}`
  if (typeof limit === 'string')
    return new MillraceError('RECORD_TOO_LARGE', `${message} (${limit})`, { details: { limit, size, max } })
  return new MillraceError('INVALID_ARGUMENT', `${message} items in one call`, { details: { limit: name, size, max } })
}
