/** The time at which a repeated record is due that has ended: the last one that a `Date` can hold. */
export const NEVER_DUE_MS = 8.64e15

/** Limits that client and broker must agree on. A test compares them with docs/reference/limits.md. */
export const LIMITS = {
  /** Key + value + headers of one record. */
  recordBytesMax: 1_048_576,
  /**
   * Payload of one record set (one frame), and its value block before compression. Large enough for the largest record.
   */
  recordSetBytesMax: 2_097_152,
  recordsPerSetMax: 65_536,
  keyBytesMax: 65_536,
  /** Keys in one call of `Latest`. */
  keysPerLookUpMax: 128,
  headersPerRecordMax: 64,
  headerNameBytesMax: 256,
  contentTypeBytesMax: 128,
  /** Ids of records, as UTF-8. */
  recordIdBytesMax: 256,
  /** How long ids of records may be remembered: a day. */
  idWindowMsMax: 86_400_000,
  /** How far ahead records may be scheduled: ten years. */
  scheduleMsMax: 315_576_000_000,
  /** The shortest interval of repeated records. */
  everyMsMin: 1_000,
  topicNameBytesMax: 249,
  /** Names of consumer groups. */
  groupNameBytesMax: 249,
  /** Of the note in a report of a handler. */
  noteCharactersMax: 200,
  partitionsPerTopicMax: 1_024,
  /** Names of streams, as UTF-8. */
  streamNameBytesMax: 512,
  /** The body of one append to a stream. With the state of the stream it has to fit into one record set. */
  streamAppendBytesMax: 1_572_864,
  /** One message of a JSON stream. Leaves room in a record for the name of the stream, a header and two brackets. */
  streamMessageBytesMax: 1_047_550,
  /** Ids of the producers of a stream, and values of `Stream-Seq`, as UTF-8. */
  streamTokenBytesMax: 256,
  /** Producers that a stream remembers; the one that has been silent longest is forgotten first. */
  streamProducersMax: 1_000,
  /** Streams from which one fork inherits. */
  streamSourcesMax: 256,
  /** Unanswered calls in one `AppendToStreams`. */
  sharedCallsMax: 1_024,
  /** Of the request of such a call. */
  sharedCallBytesMax: 16_384,
  /** Items before the end of a stream at which a read may begin. The leader walks back over each. */
  streamLastMax: 10_000,
  /** Leases of streams that one call renews. */
  leasesPerCallMax: 16_384,
  /** Partitions that get results of one job, or records of one `appendAll` beside the first partition. */
  resultPartitionsMax: 64,
  /** Their record sets together. */
  resultBytesMax: 2_097_152,
  /** How long the deletion of a topic waits for results that its partitions have not delivered. */
  outboxWaitMs: 60_000,
  /** Calls of `appendAll` that a client may begin in one partition while an earlier one is open. */
  openCallsMax: 4_096,
  /** What the last record of a flow waits for. */
  flowConditionsMax: 16,
  /** Batches of one producer that may be in flight to one partition. */
  producerInflightBatchesMax: 5,
  /** Batches remembered for each producer and partition, so that a retry is recognized. */
  producerRememberedBatches: 8,
} as const
