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
   * Responses that may wait for one in-flight batch: its retries, and refusals that depend on it. Further appends are
   * THROTTLED.
   */
  attachedAnswersMax: 64,
  /** Maximum readers waiting for new records in one partition. Further reads fail with THROTTLED. */
  watermarkWaitersMax: 10_000,
  /** Positions of sequential readers remembered per partition. */
  readCursorsMax: 1_024,
  /** Topics of a cluster. Replicated. */
  topicsMax: 10_000,
  /** Partitions of all topics of a cluster together. Replicated. */
  partitionsMax: 100_000,
  /** Consumer groups per topic. Replicated. */
  consumerGroupsPerTopicMax: 1_000,
  /**
   * At `consumerGroupsPerTopicMax`, a Kafka-only consumer group that was unused for this long (7 days) is evicted for a
   * new one. Replicated.
   */
  kafkaGroupUnusedMs: 604_800_000,
  /** The catalogue records the use of a Kafka-only consumer group at most this often. Replicated. */
  kafkaUsePrecisionMs: 3_600_000,
  /** Identities per cluster. Replicated. */
  identitiesMax: 10_000,
  grantsPerIdentityMax: 1_000,
  /** Maximum number of revoked OpenID accounts. Replicated. */
  revokedAccountsMax: 10_000,
  /** Maximum number of nodes in the catalogue. Replicated. */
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
   * Concurrent leadership transfers while the node's disk is full: its partitions accept no appends until another node
   * leads them.
   */
  leaderMovesWithoutSpaceMax: 64,
  /** Raft groups whose membership one node changes concurrently as their leader. A move of all replicas is exempt. */
  memberChangesMax: 4,
  /** Logs that one node trims at the same time. */
  logTrimsMax: 1,
  /**
   * A node's wall clock is trusted while it is within this distance of its monotonic clock and of the other nodes'
   * clocks.
   */
  clockSkewMaxMs: 5_000,
  /** Time after adding partitions by which every producer is assumed to know about them. */
  newPartitionsKnownMs: 120_000,
  /** Scheduled records per node, across all its replicas. */
  scheduledRecordsMax: 1_500_000,
  /** Segments are kept open at least this long, however short `retentionMs` is. */
  segmentAgeMinMs: 10_000,
  /**
   * Voting replicas of the catalogue. Further nodes have learners. A cluster that is founded with more nodes keeps all
   * their votes.
   */
  catalogueVotersMax: 5,
} as const
