/**
 * The bytes of heap and external memory that one item takes, without its names and records. They include what a leader keeps for
 * the item, because any replica may become the leader. `test/end-to-end/memory-sizes.test.ts` compares them with a real node.
 */
export const MEMORY_SIZES = {
  scheduledRecord: 150,
  /** Extra bytes of a scheduled record with `until`, `times`, `overlap` or `atLatest`. */
  scheduleRules: 35,
  recordId: 160,
  /** A flow that has jobs in a partition. */
  flowWithJobs: 850,
  /** Extra bytes of a flow per range of consecutive jobs, and per consumer group of the topic. */
  jobRange: 100,
  jobsOfGroup: 350,
  /**
   * Bytes in a flow's home partition: per reporting partition, per consumer group in its report, and per partition to
   * which it added jobs.
   */
  jobSource: 900,
  groupOfSource: 300,
  addedJobs: 200,
  waitingFlow: 750,
  /** An ended flow, excluding its encoded row. */
  endedFlow: 100,
  /** A cancelled flow, in each partition that refuses its jobs. */
  cancelledFlow: 600,
  flowCondition: 200,
  /** The records of one job or call for one partition, in an outbox. */
  outboxItem: 400,
  /** A client of `appendAll`, and each of its calls that a partition remembers. */
  caller: 500,
  call: 250,
  /** A consumer group, in each partition of its topic. */
  group: 2_000,
  /** Extra bytes on the leader while the consumer group has members. */
  activeGroup: 10_500,
  /** A consumer group member, in each partition that it has joined. */
  member: 1_050,
  handOut: 500,
  heldRecord: 100,
  /** A record that is parked or waits for another attempt. */
  listedRecord: 300,
  /** A range of records that a consumer group has cancelled, dropped or lost to retention. */
  outcomeRange: 60,
  stream: 800,
  lease: 400,
  /** An erased key, until its tombstone expires. */
  erasure: 450,
} as const
