/**
 * The highest feature level that this version supports. Logs, states and snapshots of a cluster contain only what every
 * version of the cluster's level can read. The level rises when all nodes support the next one
 * (docs/operate/upgrade.md).
 *
 * 1: the first release. 2: entries whose time goes back, event ids that contain the id of their topic, and consumer
 * groups. 3: topics that change, racks, and nodes that are drained. 4: identities. 5: permissions for single consumer
 * groups, tokens that end, how many deaths a group allows, when a record was parked, and event ids with a limit. 6:
 * records that come later, and ids of records. 7: what Kafka's clients append and commit. 8: parts of a partition that
 * end where an entry contradicts them, and ids that are found after partitions were added. 9: the
 * compression with which a batch of a Kafka client came, consumer groups without a position, and waits for another
 * attempt that are ended early. 10: the settings `keys` and `cleanupPolicy` of topics, and calls by key. 11: streams, and
 * identities that may use them or sign tokens for them. 12: results that count with their job, appends to several
 * partitions, and flows. 13: revoked accounts of OpenID providers. 14: deadlines of hand-outs, and the last use of groups
 * that only Kafka clients have used. 15: timelines, which a restore or recovery begins. 16: jobs that end when their
 * results have arrived, and flows that store their counts. 17: streams with wide ids or leases, and scheduled records that name
 * their partition. 18: the journal of a node. 19: compaction. 20: erasures, and gaps that consumer groups cancel as
 * ranges.
 */
export const FEATURE_LEVEL = 20

/** The level of the first release: every version reads what it allows. */
export const FIRST_FEATURE_LEVEL = 1
