/** The limits of lists and texts in the core's requests. Features declare theirs in the same form. */
import { LIMITS } from '@millrace/record'

/** Both tables are keyed by `Message.field`. */
export interface RequestLimits {
  /** The maximum number of items in a list or map. A name stands for a limit of records, which is refused with RECORD_TOO_LARGE. */
  readonly lists: Readonly<Record<string, number | keyof typeof LIMITS>>
  /** The treatment of a text that is too long: `cut`, refused as a `name`, or left to the limits of a `record`. */
  readonly longTexts: Readonly<Record<string, 'cut' | 'name' | 'record'>>
}

/** Allows each partition of a topic, also where a caller names some of them twice. */
export const PARTITION_ITEMS_MAX: number = 4 * LIMITS.partitionsPerTopicMax

export const CORE_LIMITS: RequestLimits = {
  lists: {
    'PlainRecords.records': 'recordsPerSetMax',
    'PlainRecord.headers': 'headersPerRecordMax',
    'PlainRecord.headerList': 'headersPerRecordMax',
    'ReadPartitionsRequest.partitions': PARTITION_ITEMS_MAX,
    'ListOffsetsRequest.partitions': PARTITION_ITEMS_MAX,
    'FindIdsRequest.hashes': LIMITS.recordsPerSetMax,
    'ErrorDetail.details': 64,
    'GiveUpRangeRequest.without': 1_024,
    'Identity.grants': 1_000,
    'NoteUsesRequest.identities': 20_000,
  },
  longTexts: {
    'ClientHello.client': 'cut',
    'CreateTopicRequest.name': 'name',
    'DescribeTopicRequest.name': 'name',
    'AlterTopicRequest.name': 'name',
    'DeleteTopicRequest.name': 'name',
    'PlainRecord.contentType': 'record',
    'RecordHeader.name': 'record',
  },
}
