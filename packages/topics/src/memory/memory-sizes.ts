/**
 * Bytes of heap and external memory per unit of feature state, such as a flow, excluding its names and records. They
 * include what only a leader keeps, because any replica may become the leader. `test/end-to-end/limits/memory-sizes.test.ts`
 * compares them with a real node.
 */
export const MEMORY_SIZES = {
  scheduledRecord: 150,
  /** Extra bytes of a scheduled record with `until`, `times`, `overlap` or `atLatest`. */
  scheduleRules: 35,
  recordId: 160,
  /** Bytes per flow that has jobs in a partition. */
  flowWithJobs: 850,
  /** Extra bytes of a flow per range of consecutive jobs, and per consumer group of the topic. */
  jobRange: 100,
  jobsOfGroup: 350,
  /**
   * Bytes per flow in its home: for each partition that reports jobs, each consumer group in a report, and each target
   * of child jobs in a report.
   */
  jobSource: 900,
  groupOfSource: 300,
  addedJobs: 200,
  waitingFlow: 750,
  /** Bytes of memory per ended flow, excluding its encoded state. */
  endedFlow: 100,
  /** Bytes per cancelled flow, in each partition that refuses its jobs. */
  cancelledFlow: 600,
  flowCondition: 200,
  /** Bytes per outbox item, which holds the records that one job or `appendAll` call sends to one partition. */
  outboxItem: 400,
  /** Bytes per `appendAll` client, and per call of that client, that a partition remembers. */
  caller: 500,
  call: 250,
  /** Bytes per consumer group, in each partition of its topic. */
  group: 2_200,
  /** Memory for a consumer group's dispatch state, which the partition's leader holds while the group has members. */
  activeGroup: 10_500,
  /** Bytes per consumer group member, in each partition that it has joined. */
  member: 1_050,
  handOut: 500,
  heldRecord: 100,
  /** Bytes per record that is parked or awaits a retry. */
  listedRecord: 300,
  /** Bytes per deferred record, and per row of them. */
  deferredRecord: 20,
  deferredRow: 230,
  pausedKey: 400,
  /** Bytes per key that a parked record blocks. */
  parkedKey: 150,
  /** Bytes on a leader per key whose records wait, and per key whose rate it remembers. */
  blockedKey: 750,
  keyRate: 60,
  /** Bytes per range of records that a consumer group has cancelled, dropped or lost to retention. */
  outcomeRange: 60,
  stream: 800,
  lease: 400,
  /** Bytes per erased key, until its tombstone expires. */
  erasure: 450,
} as const
