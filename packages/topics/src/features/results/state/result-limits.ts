/** Bounds of outboxes and flows. Those marked *replicated* are part of the stored state. A simulation makes them small. */
export const RESULT_LIMITS = {
  /** Maximum outbox bytes for one target partition. */
  targetBytes: 4_194_304,
  /**
   * Soft limit on an outbox's bytes. Between it and twice as much, records are accepted only for consumer groups and
   * target partitions that use less than `shareBytes`.
   */
  outboxBytes: 16_777_216,
  /** Maximum outbox bytes of the dead letters for one topic, however many partitions it has. */
  letterBytes: 8_388_608,
  /** Bytes that each consumer group and each target partition may still use while an outbox is above its soft limit. */
  shareBytes: 262_144,
  /**
   * Maximum total bytes of a node's outboxes. The last quarter is reserved for consumer groups with few undelivered
   * results.
   */
  nodeOutboxBytes: 268_435_456,
  /** Bytes of results per consumer group that the leader queues while the outbox is full. */
  queuedBytes: 33_554_432,
  /** A log entry of consumer group changes is full at this many bytes of results. */
  entryBytes: 1_048_576,
  /** Small outbox items are merged into transfers of up to this size. */
  transferBytes: 262_144,
  /**
   * Maximum flows to which one transfer adds jobs. Each may cost the target far more memory than the size of its
   * records.
   */
  transferFlows: 128,
  /** Acknowledgements with results that a replica remembers, for members that send them again. */
  countedJobs: 16_384,
  /** Callers of `appendAll` that a partition remembers. Replicated. */
  callers: 1_024,
  /** How long a partition remembers ended flows, and how many. Replicated. */
  endedFlowMs: 86_400_000,
  endedFlows: 100_000,
  /** Memory for the flows that wait in a partition, and for those of which it has jobs. It bounds the work of a checkpoint. */
  flowBytes: 134_217_728,
  /**
   * A higher flow memory limit for jobs from outboxes: open flows may need them to finish, and other results queue
   * behind them.
   */
  transferredJobBytes: 536_870_912,
  /** The jobs of a flow whose last record was never scheduled are forgotten after this long without activity. */
  unscheduledFlowMs: 604_800_000,
  /**
   * A home forgets no jobs before it has led for this long. After an outage, their last record may still be in the
   * outbox of a partition that starts later and has never reported, so that the home cannot ask it.
   */
  collectReportsMs: 3_600_000,
  /**
   * Interval at which every flow is reported again. That repairs lost entries in its home, and finds abandoned flows.
   */
  recountMs: 3_600_000,
  /**
   * Once a consumer group has more than this many offset ranges of cancelled jobs, the partition forgets those below
   * the group's position, to bound memory. Replicated.
   */
  cancelledRanges: 65_536,
  /** A flow's home pauses cancelling inner flows while this many confirmations from partitions are outstanding. */
  unconfirmedCancels: 4_096,
  /** Above this many consumer groups, a flow drops the counts of deleted ones. Replicated. */
  groupsOfFlow: 64,
  /** Maximum depth at which the jobs of inner flows add jobs to a flow automatically. */
  enclosingFlows: 16,
  /** Waiting inner flows that a partition names in its report about their outer flow. */
  namedInnerFlows: 10,
  /** Maximum flows in one log entry, or in one request that reports job counts. */
  flowsPerBatch: 1_000,
  /** Bytes of outbox and flow state per log entry in a resync. */
  restatedBytes: 1_048_576,
} as const
