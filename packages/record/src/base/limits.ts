/** The due time of a recurring schedule that has ended: the latest time that a `Date` can hold. */
export const NEVER_DUE_MS = 8.64e15

/** Limits that client and broker must agree on. A test compares them with docs/reference/limits.md. */
export const LIMITS = {
  /** Maximum size of a record's key, value and headers together. */
  recordBytesMax: 1_048_576,
  /**
   * Maximum size of a record set (one frame's payload), and of its uncompressed value block. Fits the largest record.
   */
  recordSetBytesMax: 2_097_152,
  /** Maximum records in one record set. */
  recordsPerSetMax: 65_536,
  /** Maximum size of a record's key. */
  keyBytesMax: 65_536,
  /** Maximum keys in one `Latest` call. */
  keysPerLookUpMax: 128,
  /** Maximum headers of one record. */
  headersPerRecordMax: 64,
  /** Maximum length of a header's name, in UTF-8 bytes. */
  headerNameBytesMax: 256,
  /** Maximum length of a content type, in UTF-8 bytes. */
  contentTypeBytesMax: 128,
  /** Maximum length of a record id, in UTF-8 bytes. */
  recordIdBytesMax: 256,
  /** The longest deduplication window for record ids: one day. */
  idWindowMsMax: 86_400_000,
  /** How far ahead records may be scheduled: ten years. */
  scheduleMsMax: 315_576_000_000,
  /** The shortest interval of a recurring schedule. */
  everyMsMin: 1_000,
  /** Maximum length of a topic's name, whose characters are ASCII. */
  topicNameBytesMax: 249,
  /** Maximum length of a consumer group's name. */
  groupNameBytesMax: 249,
  /** Maximum length of the note in a handler's progress report. */
  noteCharactersMax: 200,
  /** Maximum partitions of one topic. */
  partitionsPerTopicMax: 1_024,
  /** Maximum length of a stream name, in UTF-8 bytes. */
  streamNameBytesMax: 512,
  /** Maximum body of one stream append, which must fit into a record set together with the stream's state. */
  streamAppendBytesMax: 1_572_864,
  /** Maximum size of a JSON stream message. Leaves space in a record for the stream name, a header and two brackets. */
  streamMessageBytesMax: 1_047_550,
  /** Maximum length of a stream's producer ids and `Stream-Seq` values, in UTF-8 bytes. */
  streamTokenBytesMax: 256,
  /** Maximum producers that a stream remembers. The least recently active is evicted first. */
  streamProducersMax: 1_000,
  /** Maximum streams from which one fork inherits. */
  streamSourcesMax: 256,
  /** Maximum calls in flight on one `AppendToStreams` RPC. */
  sharedCallsMax: 1_024,
  /** Maximum request size of a call multiplexed on `AppendToStreams`. */
  sharedCallBytesMax: 16_384,
  /** Maximum N in a read of a stream's last N chunks or JSON messages. The leader walks back over each. */
  streamLastMax: 10_000,
  /** Maximum stream leases that one call renews. */
  leasesPerCallMax: 16_384,
  /** Maximum target partitions of one job's results, or of one `appendAll` in addition to its first partition. */
  resultPartitionsMax: 64,
  /** Maximum total size of the record sets that one job or `appendAll` sends to its target partitions. */
  resultBytesMax: 2_097_152,
  /** How long the deletion of a topic waits for results that its partitions have not delivered. */
  outboxWaitMs: 60_000,
  /** Maximum `appendAll` calls that a client may start in one partition while an earlier one is pending. */
  openCallsMax: 4_096,
  /** Maximum conditions that a flow's last record may wait for. */
  flowConditionsMax: 16,
  /** Batches of one producer that may be in flight to one partition. */
  producerInflightBatchesMax: 5,
  /** Batches remembered for each producer and partition, so that a retry is recognized. */
  producerRememberedBatches: 8,
} as const
