/**
 * The highest feature level that this version supports. A cluster's logs, states and snapshots contain only formats
 * that every version at the cluster's level can read. The level rises when all nodes support the next one
 * (docs/operate/upgrade.md).
 *
 * 1: the first release. 2: decreasing entry timestamps, event ids that contain their topic's id, and consumer groups.
 * 3: altering topics, racks, and draining nodes. 4: identities. 5: permissions per consumer group, expiring tokens, the
 * setting `deathsMax`, the time at which a record was parked, and event ids with a limit. 6: scheduled records, and
 * record ids. 7: appends and offset commits of Kafka clients. 8: components of a partition's state that stop when an
 * entry contradicts them, and record id lookup after partitions were added. 9: the original compression of Kafka
 * batches, consumer groups without a position, and ending a retry backoff early. 10: the topic settings `keys` and
 * `cleanupPolicy`, and calls by key. 11: streams, and identities that may use them or sign tokens for them. 12: results
 * that commit with their job, appends to several partitions, and flows. 13: revoked accounts of OpenID providers. 14:
 * hand-out deadlines, and the last use of Kafka-only consumer groups. 15: timelines, which a restore or recovery
 * starts. 16: jobs that end when their results are delivered, and flows that store their counts. 17: streams with wide
 * ids or leases, and scheduled records that name their partition. 18: the node's journal. 19: compaction. 20: erasures,
 * and gaps that consumer groups cancel as ranges.
 */
export const FEATURE_LEVEL = 20

/** The feature level of the first release, whose formats every version can read. */
export const FIRST_FEATURE_LEVEL = 1
