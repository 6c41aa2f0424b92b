/** Bounds of outboxes and flows. Those marked *replicated* are part of the stored state. A simulation makes them small. */
export const RESULT_LIMITS = {
  /** An outbox with so many bytes for one partition takes no more for it. */
  targetBytes: 4_194_304,
  /** Above this size, and up to twice as much, an outbox only takes records that are within their share. */
  outboxBytes: 16_777_216,
  /** The share of each consumer group and of each target. */
  shareBytes: 262_144,
  /** All outboxes of a node. The last quarter is for consumer groups that are within their share. */
  nodeOutboxBytes: 268_435_456,
  /** Results that wait in a leader's memory for room in the outbox, for each consumer group. */
  queuedBytes: 33_554_432,
  /** An entry of consumer groups is full with so many bytes of results. */
  entryBytes: 1_048_576,
  /** Small items are merged into transfers of this size. */
  transferBytes: 262_144,
  /** Flows to which one transfer adds jobs. Each may cost the target far more memory than its records have bytes. */
  transferFlows: 128,
  /** Acknowledgements with results that a replica remembers, for members that send them again. */
  countedJobs: 16_384,
  /** Callers of `appendAll` that a partition remembers. Replicated. */
  callers: 1_024,
  /** How long a flow that is over is remembered, and how many of them in a partition. Replicated. */
  endedFlowMs: 86_400_000,
  endedFlows: 100_000,
  /** Memory for the flows that wait in a partition, and for those of which it has jobs. It bounds the work of a checkpoint. */
  flowBytes: 134_217_728,
  /** The same for jobs that come from outboxes. More, since open flows may need them to end, and others wait behind them. */
  transferredJobBytes: 536_870_912,
  /** Jobs of a flow that nobody schedules are forgotten when nothing has happened to them for so long. */
  unscheduledFlowMs: 604_800_000,
  /** Each flow is reported again so often. That repairs a loss of entries in its home, and finds abandoned flows. */
  recountMs: 3_600_000,
  /** Ranges of cancelled jobs that a partition keeps for a consumer group that has passed them. Replicated. */
  cancelledRanges: 65_536,
  /** A home cancels further inner flows only while it awaits fewer confirmations of such cancels from partitions. */
  unconfirmedCancels: 4_096,
  /** A flow that has counts of more consumer groups loses those of deleted ones. Replicated. */
  groupsOfFlow: 64,
  /** Flows in one report or entry. */
  flowsAtOnce: 1_000,
  /** Rows that share an entry when the leader restates them. */
  restatedBytes: 1_048_576,
} as const
