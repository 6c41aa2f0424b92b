/**
 * Limits of this package. Those marked *replicated* are part of the replicated state: changing one needs a new state
 * format.
 */
export const TOPIC_LIMITS = {
  /** Producers remembered per partition; the least recently used one is forgotten first. Replicated. */
  producersPerPartitionMax: 4_096,
  /** Accepted batches of one partition that are not committed yet. Above it appends are THROTTLED. */
  pendingBatchesMax: 16_384,
  /**
   * Answers that wait for one batch in flight: retries of it, and refusals caused by it. Above it appends are
   * THROTTLED.
   */
  attachedAnswersMax: 64,
  /** Readers waiting for the high watermark of one partition. Above it reads are THROTTLED. */
  watermarkWaitersMax: 10_000,
  /** Positions of sequential readers remembered per partition. */
  readCursorsMax: 1_024,
  /** Topics of a cluster. Replicated. */
  topicsMax: 10_000,
  /** Partitions of all topics of a cluster together. Replicated. */
  partitionsMax: 100_000,
  /** Replicated. */
  consumerGroupsPerTopicMax: 1_000,
  /** At that limit, a group that only Kafka clients have used is deleted for a new one after so long (7 days) without use. Replicated. */
  kafkaGroupUnusedMs: 604_800_000,
  /** The catalogue records the use of such a group at most this often. Replicated. */
  kafkaUsePrecisionMs: 3_600_000,
  /** Replicated. */
  identitiesMax: 10_000,
  grantsPerIdentityMax: 1_000,
  /** Accounts of OpenID providers that are revoked at the same time. Replicated. */
  revokedAccountsMax: 10_000,
  /** Nodes the catalogue knows. Replicated. */
  nodesMax: 1_024,
  /**
   * Deleted topics that are remembered so that nodes can remove their groups; the oldest are forgotten first.
   * Replicated.
   */
  deletedTopicsMax: 10_000,
  /** Replicas that are being created or opened at the same time on one node. */
  openingReplicasMax: 32,
  /** Leaderships that one node hands over at the same time. */
  leaderMovesMax: 2,
  /**
   * The same while the node refuses appends for lack of space: its partitions accept nothing until another node leads
   * them.
   */
  leaderMovesWithoutSpaceMax: 64,
  /** Groups whose membership one node changes at the same time, as their leader. */
  memberChangesMax: 4,
  /** Logs that one node trims at the same time. */
  logTrimsMax: 1,
  /**
   * A node's time of day may drift this far from its monotonic clock, and from the clocks of other nodes, without being
   * doubted.
   */
  clockSkewMaxMs: 5_000,
  /** So long after a topic has got more partitions, every program appends to them. */
  newPartitionsKnownMs: 120_000,
  /** Waiting records of a node, in all its replicas. */
  scheduledRecordsMax: 1_500_000,
  /** Segments are kept open at least this long, however short `retentionMs` is. */
  segmentAgeMinMs: 10_000,
  /**
   * Voting replicas of the catalogue. Further nodes have learners. A cluster that is founded with more nodes keeps all
   * their votes.
   */
  catalogueVotersMax: 5,
} as const
