/** Size limits for lists and strings in the broker's basic RPCs. Features declare theirs in the same form. */
import { LIMITS } from '@millrace/record'

/** Size limits for the lists and strings in requests, keyed by `Message.field`. */
export interface RequestLimits {
  /**
   * Maximum items in a list or map field. A string names an entry of `LIMITS`; exceeding that gives RECORD_TOO_LARGE.
   */
  readonly lists: Readonly<Record<string, number | keyof typeof LIMITS>>
  /**
   * How an overlong string is handled: truncated (`cut`), rejected as an invalid `name`, or left to the `record`
   * limits.
   */
  readonly longTexts: Readonly<Record<string, 'cut' | 'name' | 'record'>>
}

/** Maximum length of a request's partition list: every partition of a topic, with slack for duplicates. */
export const PARTITION_ITEMS_MAX: number = 4 * LIMITS.partitionsPerTopicMax

const TOPIC_IDS_MAX = 20_000

export const CORE_LIMITS: RequestLimits = {
  lists: {
    'PlainRecords.records': 'recordsPerSetMax',
    'PlainRecord.headers': 'headersPerRecordMax',
    'PlainRecord.headerList': 'headersPerRecordMax',
    'ReadPartitionsRequest.partitions': PARTITION_ITEMS_MAX,
    'ListOffsetsRequest.partitions': PARTITION_ITEMS_MAX,
    'FindIdsRequest.hashes': LIMITS.recordsPerSetMax,
    'ErrorDetail.details': 64,
    'ErrorDetail.nonText': 64,
    'GiveUpRangeRequest.without': 1_024,
    'TakeCutRequest.topicIds': TOPIC_IDS_MAX,
    'HoldCommitsRequest.topicIds': TOPIC_IDS_MAX,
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
